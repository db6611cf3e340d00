"""Endpoints, durations and errors: what users write, and what they get to read."""

from __future__ import annotations

import datetime
import unittest
from unittest import mock

from google.protobuf import any_pb2
from google.rpc import error_details_pb2, status_pb2

from holdfast_queue import Client, FakeHoldfast, LeaseLost, TooLarge, Unavailable
from holdfast_queue._model._durations import describe, seconds
from holdfast_queue._model._errors import from_status
from holdfast_queue._transport._endpoints import parse_endpoints


class EndpointsTest(unittest.TestCase):
    def test_what_people_write(self) -> None:
        for text, expected in (
            ("node-1", ["node-1:7400"]),
            ("a:1, b:2\nc", ["a:1", "b:2", "c:7400"]),
            ("::1", ["[::1]:7400"]),
            ("[fe80::1%eth0]:80", ["[fe80::1%eth0]:80"]),
            ("a:1,a:1", ["a:1"]),
        ):
            self.assertEqual(parse_endpoints(text), expected, text)

    def test_errors_say_what_to_write(self) -> None:
        for text, message in (
            ("", "HOST:PORT"),
            ("http://a:1", "without http://"),
            ("https://a:1", "without https://, and pass tls=True"),
            ("grpcs://a:1", "without grpcs://, and pass tls=True"),
            ("a:0", "1 to 65535"),
            (":7400", "host is missing"),
            ("redis://u:secret,x@a", "^the endpoint is not shown(?!.*secret)"),
            ("a/b", "nothing else"),
            ("::1:7400", r"\[::1\]:7400"),
        ):
            with self.assertRaisesRegex(ValueError, message):
                parse_endpoints(text)


class PlainTokenTest(unittest.TestCase):
    """A client connects at its first call, so these send nothing."""

    def warnings(self, endpoints: str, kind: type[Client] = Client, **options: object) -> list[str]:
        with mock.patch("holdfast_queue._client._client.log") as log:
            kind(endpoints, **options).close()
        return [call.args[0] % call.args[1:] for call in log.warning.call_args_list]

    def test_a_token_without_tls_causes_one_warning(self) -> None:
        for token in ("secret", lambda: "secret"):
            (warning,) = self.warnings("127.0.0.1,a.invalid,localhost.invalid", token=token)
            self.assertIn("plain text to a.invalid:7400, localhost.invalid:7400;", warning)
            self.assertNotIn("secret", warning)

    def test_loopback_tls_and_the_fake_cause_none(self) -> None:
        loopback = "127.0.0.1,127.8.0.1:1,LocalHost,::1,[::ffff:127.0.0.1]"
        self.assertEqual(self.warnings(loopback, token="secret"), [])
        self.assertEqual(self.warnings("a.invalid"), [])
        self.assertEqual(self.warnings("a.invalid", FakeHoldfast, token="secret"), [])
        for tls in (True, {}):
            self.assertEqual(self.warnings("a.invalid", token="secret", tls=tls), [])

    def test_a_half_filled_tls_option_is_an_error(self) -> None:
        for tls in ({"ca": None}, {"ca": ""}, {"cert": "-----BEGIN "}, {"key": None}, "true"):
            with self.assertRaisesRegex((TypeError, ValueError), "tls"):
                Client(tls=tls, token="secret")


class DurationTest(unittest.TestCase):
    def test_forms(self) -> None:
        for value, expected in (
            (5, 5),
            ("250ms", 0.25),
            ("1h30m", 5400),
            ("1.5d", 129600),
            (datetime.timedelta(minutes=2), 120),
        ):
            self.assertEqual(seconds(value), expected)
        for wrong in ("5", "5 s", "", -1, float("nan"), "s"):
            with self.assertRaises(ValueError):
                seconds(wrong)
        self.assertEqual([describe(t) for t in (3600, 90, 0.5)], ["1 h", "90 s", "0.5 s"])


class ErrorsTest(unittest.TestCase):
    def error(self, code: int, reason: str = "", field: str = "") -> Exception:
        status = status_pb2.Status(code=code, message="said")
        details = [error_details_pb2.ErrorInfo(reason=reason, domain="holdfast")] if reason else []
        if field:
            violation = error_details_pb2.BadRequest.FieldViolation(field=field)
            details.append(error_details_pb2.BadRequest(field_violations=[violation]))
        for detail in details:
            packed = any_pb2.Any()
            packed.Pack(detail)
            status.details.append(packed)
        return from_status(status)

    def test_only_holdfast_says_that_nothing_was_done(self) -> None:
        ours = self.error(14, "NODE_UNAVAILABLE")
        self.assertIsInstance(ours, Unavailable)
        self.assertTrue(ours.outcome_known and ours.retryable)
        others = self.error(14)
        self.assertFalse(others.outcome_known)
        self.assertTrue(others.retryable)
        self.assertEqual(others.reason, "OUTCOME_UNKNOWN")

    def test_classes_for_what_callers_handle(self) -> None:
        self.assertIsInstance(self.error(9, "LEASE_INVALID"), LeaseLost)
        self.assertIsInstance(self.error(3, "INVALID_FIELD", "jobs[0].body"), TooLarge)
        self.assertEqual(str(self.error(5, "JOB_NOT_FOUND")), "said (JOB_NOT_FOUND)")

    def test_a_token_is_not_shown(self) -> None:
        self.assertNotIn("secret", repr(Client(token="secret")._options))


if __name__ == "__main__":
    unittest.main()
