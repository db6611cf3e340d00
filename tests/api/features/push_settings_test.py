"""Push settings through JSON and the command line. No job is sent anywhere."""

import base64
import datetime
import json
import time
import unittest
from typing import Any

from tests.api.features.feature_node import FeatureNode
from tests.api.http.http_node import JSON
from tests.harness.ports import reserve_address

HOST = reserve_address()  # nobody listens there
URL = f"http://{HOST}/jobs"
PRIVATE_URL = f"http://user:private@{HOST}/jobs?key=private"


def secret_of(key: bytes) -> str:
    return "whsec_" + base64.b64encode(key).decode()


SECRETS = [secret_of(bytes([number]) * 24) for number in range(1, 7)]


class PushNode(FeatureNode):
    def push(self, method: str, status: int = 200, **fields: Any) -> Any:
        answer = self.request("POST", f"/v1/Push/{method}", json.dumps(fields).encode(), JSON)
        self._test.assertEqual(answer[0], status, answer[1])
        return json.loads(answer[1])

    def shown(self, queue: str) -> Any:
        return self.answer(f"push show {queue} --secrets").get("push")


class Service(unittest.TestCase):
    def setUp(self) -> None:
        self.node = PushNode(self).wait_ready()

    def test_updates_set_what_they_name_and_repeats_change_nothing(self) -> None:
        node = self.node
        subscribers = [{"url": PRIVATE_URL, "headers": {"B": "private", "A": "private"}},
                       {"url": f" {URL}\n"}, {"queue": "copies"}, {"name": "n", "url": URL}]
        first = node.push("UpdatePush", queue="q", settings={"subscribers": subscribers})
        settings = first["settings"]
        self.assertEqual([(each["name"], each.get("url", "")) for each in settings["subscribers"]],
                         [(URL, PRIVATE_URL), (URL + "#2", URL), ("copies", ""), ("n", URL)])
        self.assertEqual((settings["mode"], settings["timeout"], settings["concurrency"]),
                         ("PUSH_MODE_MULTICAST", "30s", 32))
        self.assertEqual(len(base64.b64decode(settings["secrets"][0]["secret"][6:])), 32)
        self.assertEqual(node.push("UpdatePush", queue="q", settings={"subscribers": subscribers}),
                         first)
        self.assertEqual(node.push("GetPush", queue="q", show_secrets=True),
                         {"settings": settings, "version": first["version"], "activities": []})
        hidden = json.dumps(node.push("GetPush", queue="q"))
        self.assertNotRegex(hidden, "private|whsec|user")
        self.assertIn('"A"', hidden)

        changes = {"mode": "PUSH_MODE_UNICAST", "ack_later": True, "ack_time": "5s",
                   "timeout": "0.010s", "concurrency": 1000}
        second = node.push("UpdatePush", queue="q", settings={**changes, "error_queue": "ignored"},
                           expected_version=first["version"])
        self.assertEqual(second["settings"], settings | changes)
        self.assertGreater(int(second["version"]), int(first["version"]))
        for version in (first["version"], str(2**64 - 1)):
            refusal = node.push("UpdatePush", 409, queue="q", expected_version=version)
            self.assertIn(f"have version {second['version']}, not", refusal["message"])
        third = node.push("UpdatePush", queue="q", settings={"concurrency": 7},
                          update_mask="timeout")
        self.assertEqual(third["settings"], second["settings"] | {"timeout": "30s"})
        reset = node.push("UpdatePush", queue="q", settings={"subscribers": subscribers},
                          update_mask="*")
        self.assertEqual(reset["settings"], settings)

        # Only the server sets Queue.pushes, and options leave the push settings alone.
        queue = node.call("UpdateQueue", queue={"name": "q", "pushes": False}, update_mask="*")
        self.assertTrue(queue["pushes"])
        queue = node.call("UpdateQueue", queue={"name": "p", "pushes": True})
        self.assertFalse(queue.get("pushes"))
        body = json.dumps({"queue": {"name": "q"}, "update_mask": "pushes"}).encode()
        self.assertEqual(node.request("POST", "/v1/Holdfast/UpdateQueue", body, JSON)[0], 400)
        node.restart().wait_ready()
        del reset["warnings"]
        self.assertEqual(node.push("GetPush", queue="q", show_secrets=True),
                         reset | {"activities": []})

        for _ in range(2):
            node.push("DeletePush", queue="q")
        self.assertNotIn("settings", node.push("GetPush", queue="q"))
        again = node.push("UpdatePush", queue="q")
        self.assertNotEqual(again["settings"]["secrets"], settings["secrets"])
        node.call("DeleteQueue", name="q")
        for method in ("GetPush", "DeletePush", "RotatePushSecret"):
            node.push(method, 404, queue="q")

    def test_refusals_name_the_field_but_no_secret(self) -> None:
        def one(**subscriber: Any) -> Any:
            return {"settings": {"subscribers": [subscriber]}}

        def many(count: int, **subscriber: Any) -> Any:
            return {"settings": {"subscribers": [{"name": str(number), "url": URL, **subscriber}
                                                 for number in range(count)]}}

        def headers(count: int) -> Any:
            return {f"H{number}": "private" for number in range(count)}

        first = "settings.subscribers[0]."
        for request, start in (
                (one(), first + "url: set either"),
                (one(url=URL, queue="a"), first + "url: set either"),
                (one(url=PRIVATE_URL.removeprefix("http://")), first + "url: must begin with"),
                (one(url=PRIVATE_URL + "\r\nX: y"), first + "url: has a control character"),
                (one(url=PRIVATE_URL.ljust(2049, "x")), first + "url: has more than 2048"),
                (one(queue="q"), first + "queue: must name another"),
                (one(queue=PRIVATE_URL), first + "queue: must be a queue's name"),
                (one(queue="a b"), first + "queue: "),
                (one(queue="a", headers=headers(1)), first + "headers: work only"),
                (one(url=URL, name="é"), first + "name: "),
                (one(url=URL, name="n" * 201), first + "name: "),
                (one(url=URL, headers={"A": "private\r\nB: c"}), first + "headers: the header 'A'"),
                (one(url=URL, headers={"A: private": ""}), first + "headers: a header's name"),
                (one(url=URL, headers={"Webhook-Id": "private"}), first + "headers: the header"),
                (one(url=URL, headers={"a": "private", "A": "b"}), first + "headers: has the"),
                (one(url=URL, headers=headers(33)), first + "headers: has 33"),
                (many(101), "settings.subscribers: has 101"),
                (many(9, headers={"A": "private" * 1100}), "settings.subscribers: make the"),
                ({"settings": {"subscribers": [{"url": PRIVATE_URL}] * 2}},
                 "settings.subscribers[1]: is the same"),
                ({"settings": {"subscribers": [{"name": "a", "queue": name} for name in "ab"]}},
                 "settings.subscribers[1].name: is also"),
                ({"settings": {"timeout": "0.009s"}}, "settings.timeout: must be from 10ms to 1h,"),
                ({"settings": {"timeout": "3601s"}}, "settings.timeout: "),
                ({"settings": {"ack_time": "0.5s"}}, "settings.ack_time: must be from 1s to 30d,"),
                ({"settings": {"concurrency": 1001}}, "settings.concurrency: "),
                ({"update_mask": "secrets"}, "update_mask.paths[0]: "),
                ({"secret": "private" * 6}, "secret: must be whsec_"),
                ({"secret": SECRETS[0] + " private1"}, "secret: is not valid base64"),
                ({"secret": secret_of(b"k" * 23)}, "secret: has a key of 23 bytes"),
                ({"secret": secret_of(b"k" * 65)}, "secret: has a key of 65 bytes")):
            message = self.node.push("UpdatePush", 400, queue="q", **request)["message"]
            self.assertTrue(message.startswith(start), message)
            self.assertNotIn("private", message)
        self.node.push("GetPush", 404, queue="q")
        self.node.push("UpdatePush", queue="q", **many(100, headers=headers(32)),
                       secret=secret_of(b"k" * 64))

    def test_a_rotation_ends_the_earlier_secrets(self) -> None:
        def rotate(**fields: Any) -> list[tuple[str, int | None]]:
            """Returns each secret with the hours that it has left."""
            return [(each["secret"], hours_until(each.get("expire_time"))) for each in
                    self.node.push("RotatePushSecret", queue="q", **fields)["secrets"]]

        def hours_until(end: str | None) -> int | None:
            if end is None:
                return None
            return round((datetime.datetime.fromisoformat(end).timestamp() - time.time()) / 3600)

        a, b, c, d, e, _ = SECRETS
        self.node.call("UpdateQueue", queue={"name": "q", "max_jobs": 1})
        refusal = self.node.push("RotatePushSecret", 400, queue="q")
        self.assertIn("does not push", refusal["message"])
        self.node.push("UpdatePush", queue="q", secret=a)
        for _ in range(2):
            self.assertEqual(rotate(secret=b), [(b, None), (a, 24)])
        self.assertEqual(rotate(secret=c, keep_old="360000s"), [(c, None), (b, 100), (a, 24)])
        rotate(secret=d, keep_old="180000s")
        self.assertEqual(rotate(secret=e, keep_old="360000s"),
                         [(e, None), (d, 100), (c, 50), (b, 50)])
        (random, _), = rotate(keep_old="0s")
        self.assertNotIn(random, SECRETS)
        self.node.push("RotatePushSecret", 400, queue="q", keep_old=f"{30 * 86400 + 1}s")


class CommandLine(unittest.TestCase):
    def test_queue_set_changes_only_what_it_names(self) -> None:
        node = PushNode(self).wait_ready()
        text = node.text(f"queue set q --push '{PRIVATE_URL}' --push queue:copies --max-reserved 3 "
                         "--push-header 'X-Key: private' --push-header B=b --push-ack-later")
        secret = node.shown("q")["secrets"][0]["secret"]
        self.assertIn("max reserved: 3\n", text)
        self.assertIn(f"push: multicast\nsubscriber: {URL}\n  header: B\n  header: X-Key\n"
                      "subscriber: queue:copies\npush timeout: 30s\npush concurrency: 32\n"
                      f"push ack later: within the job's lease\nsecret: {secret}\n", text)
        for line in ("queue set q --push-timeout 2s --push-mode unicast --no-push-ack-later",
                     "queue set q --push-concurrency 4 --push-ack-time 1m --push-header b:",
                     "queue get q", "push show q", "--format json queue show q"):
            text = node.text(line)
            self.assertIn("X-Key", text)
            self.assertNotRegex(text, "private|whsec")
        self.assertIn("push: on\n", node.text("queue get q --stale"))
        self.assertIn("pushes", node.text("queue list"))
        private = {"name": URL, "url": PRIVATE_URL, "headers": {"X-Key": "private"}}
        self.assertEqual(node.shown("q"), {
            "subscribers": [private, {"name": "copies", "queue": "copies"}], "mode": "unicast",
            "ack_later": False, "ack_time": "1m", "timeout": "2s", "concurrency": 4,
            "secrets": [{"secret": secret}]})
        node.text(f"queue set q --push {URL}/new --push '{PRIVATE_URL}' --yes")
        self.assertEqual(node.shown("q")["subscribers"],
                         [{"name": URL + "/new", "url": URL + "/new"}, private])

        new, old = node.answer("push rotate q --keep-old 1h")["secrets"]
        self.assertEqual(list(old), ["expire_time"])
        self.assertEqual(node.shown("q")["secrets"], [new, old | {"secret": secret}])

        node.text("pause q")
        job = node.answer("enqueue q body")[0]["id"]
        statuses = node.answer(f"push status {job}")["statuses"]
        self.assertEqual([(each["subscriber"], each["state"], each["tries"]) for each in statuses],
                         [(URL + "/new", "pending", 0), (URL, "pending", 0)])
        # The activity appears once the leader has begun to push.
        shown = node.answer(f"jobs show {job}")["push_statuses"]
        self.assertEqual([each | {"activity": None} for each in shown],
                         [each | {"activity": None} for each in statuses])
        self.assertIn(f"subscriber: {URL}\n  state: pending\n", node.text(f"jobs show {job}"))
        self.assertIn("32 hexadecimal digits", node.text("push ack 17", code=1))
        self.assertIn("JOB_NOT_FOUND", node.text(f"push status {job + 2}", code=1))
        for line in ("queue set q --push none", "push off q"):
            self.assertFalse(node.answer(line).get("pushes"))
        self.assertIsNone(node.shown("q"))
        self.assertNotIn("push_statuses", node.answer(f"jobs show {job}"))

    def test_files_are_read_as_saved_and_mistakes_change_nothing(self) -> None:
        node = PushNode(self).wait_ready()
        file = node.folder / "secret"
        forms = (("{}", "utf-8"), ("\n  {} \r\n\r\n", "utf-8"), ("{}\n", "utf-8-sig"),
                 ("{}\r\n", "utf-16"))
        for secret, (form, encoding) in zip(SECRETS, forms, strict=False):
            file.write_bytes(form.format(secret).encode(encoding))
            text = node.text(f"queue set a --push {URL} --push-secret-file {file}")
            self.assertNotIn("whsec", text)
            self.assertEqual(node.shown("a")["secrets"], [{"secret": secret}])
        node.cli("push", "rotate", "a", "--secret-file", "-", "--keep-old", "0", stdin=SECRETS[5])
        file.write_bytes("A: 1\r\n\r\nB: x=2:3\r\n".encode("utf-16"))
        node.text(f"queue set a --push-header @{file}")
        self.assertEqual((node.shown("a")["secrets"], node.shown("a")["subscribers"][0]["headers"]),
                         ([{"secret": SECRETS[5]}], {"A": "1", "B": "x=2:3"}))

        file.write_text(f"{SECRETS[0]}\n{SECRETS[1]}\n")
        for flags, code, cause in (
                (f"--push {HOST}/jobs", 2, "must begin with http:// or https://"),
                ("--push copies", 2, "write queue:NAME"),
                ("--push ''", 2, "--push: is empty"),
                ("--push ' '", 2, "--push: is empty"),
                ("--push queue:q", 2, "cannot subscribe to itself"),
                ("--push queue://audit", 2, "without //"),
                ("--push queue:", 2, "followed by the name"),
                (f"--push {URL},{URL}", 2, "takes one URL"),
                (f"--push {URL} --push none", 2, "no other push options"),
                ("--push-timeout 1s", 2, "does not push yet"),
                ("--push queue:a --push-header A:private", 2, "needs a subscriber with a URL"),
                (f"--push {URL} --push-header private", 2, "write 'NAME: VALUE'"),
                (f"--push {URL} --push-header Host:private", 2, "is reserved"),
                (f"--push {URL} --push-secret-file {SECRETS[0]}", 2, "not the secret"),
                (f"--push {URL} --push-secret-file {file}", 2, "must have one line"),
                (f"--push {URL} --push-secret-file {file}.missing", 2, "secret.missing"),
                (f"--push {URL} --push-secret-file -", 2, "standard input is empty"),
                (f"--push {URL} --push {URL}", 1, "the same as an earlier"),
                (f"--push {URL} --push-timeout 2h", 1, "settings.timeout"),
                (f"--push {URL} --dead-letter-queue q", 1, "dead_letter_queue")):
            error = node.text(f"queue set q --max-jobs 5 {flags}", code)
            self.assertIn(cause, error)
            self.assertNotRegex(error, "private|AQEB")
        node.push("GetPush", 404, queue="q")


if __name__ == "__main__":
    unittest.main()
