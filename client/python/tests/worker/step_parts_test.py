"""The parts of a replay that need no node: rebuilt errors, and the cache of rows."""

from __future__ import annotations

import dataclasses
import json
import subprocess
import sys
import traceback
import unittest
import uuid
from types import SimpleNamespace
from typing import Any, NoReturn
from unittest import mock

from holdfast_queue import HoldfastError, Retry, StepFailed
from holdfast_queue._job._run import text_row
from holdfast_queue._job._step_errors import describe, parse, rebuild
from holdfast_queue._job._step_history import History
from holdfast_queue._job._step_rows import ERROR, VALUE
from holdfast_queue._worker import _history_cache


@dataclasses.dataclass(frozen=True)
class Frozen(Exception):
    code: int


class Read(Exception):
    pass


class Printed(Exception):
    """As the errors of aiohttp."""

    def __str__(self) -> str:
        return f"{self.status} from {self.request.url}"


def on_read(path: str) -> NoReturn:
    raise Read(path)


def rebuilt(facts: object) -> tuple[Any, bool]:
    return rebuild(parse(text_row(ERROR, "s", json.dumps(facts))), on_read)


def rows(*times: int) -> list[Any]:
    return [text_row(VALUE, str(i), "", log_micros=time) for i, time in enumerate(times)]


class ErrorsTest(unittest.TestCase):
    def test_errors_with_scalar_fields_come_back_whole(self) -> None:
        class Local(Exception):
            pass

        for error in (
            ValueError(),
            ValueError("\ud800" + "x" * 1000),
            KeyError("k"),
            FileNotFoundError(2, "No such file", "a.txt"),
            subprocess.CalledProcessError(3, "make"),
            json.JSONDecodeError("bad", "{", 1),
            Retry("later", delay=7),
            Frozen(4),
            Local(1, 2),
        ):
            copy, is_exact = rebuilt(describe(error))
            old, new = ((type(one), str(one), one.args, vars(one)) for one in (error, copy))
            self.assertEqual((new, is_exact), (old, True))
        self.assertEqual(rebuilt(describe(HoldfastError("no", reason="X")))[0].reason, "X")

    def test_secrets_and_large_values_are_left_out(self) -> None:
        error = ValueError("x" * 9000)
        vars(error).update(headers="s3", api_key="s3", body="s3" * 200, more=["s3"], status=402)
        vars(error).update({f"field{i}": i for i in range(100)})
        facts = describe(error)
        self.assertNotIn("s3", json.dumps(facts))
        copy, is_exact = rebuilt(facts)
        found = copy.status, len(facts["fields"]), len(str(copy)), is_exact
        self.assertEqual(found, (402, 32, 2000, False))

    def test_a_response_keeps_its_status_and_reports_other_reads(self) -> None:
        error = OSError("402")
        error.response = SimpleNamespace(status_code=402, text="s3", headers={"a": "s3"})
        error.__cause__ = KeyError("k")
        self.assertNotIn("s3", json.dumps(describe(error)))
        copy, is_exact = rebuilt(describe(error))
        found = copy.response.status_code, bool(copy.response), repr(copy.__cause__), is_exact
        self.assertEqual(found, (402, True, "KeyError('k')", False))
        self.assertEqual(describe(copy)["missing"], describe(error)["missing"])
        self.assertFalse(hasattr(copy.response, "status"))
        for read in (str, len, list, lambda one: one.text, lambda one: isinstance(one, dict)):
            self.assertRaises(Read, read, copy.response)

    def test_logging_reads_nothing(self) -> None:
        printed = Printed()
        vars(printed).update(status=402, request=SimpleNamespace(url="/pay"))
        for error in (printed, OSError(object()), ValueError([1], [2])):
            copy = rebuilt(describe(error))[0]
            lines = traceback.format_exception(type(copy), copy, None)
            self.assertIn(f"{type(error).__name__}: {error}", lines[-1])
            self.assertIn(type(error).__name__, f"{copy!r} {vars(copy)}")
            self.assertIsInstance(copy, type(error))

    def test_a_member_of_an_enum_comes_back_as_itself(self) -> None:
        error = OSError()
        error.kind = uuid.SafeUUID.unsafe
        self.assertIs(rebuilt(describe(error))[0].kind, error.kind)

    def test_only_loaded_classes_of_errors_are_used(self) -> None:
        for name in ("wave.Error", "builtins.dict", "builtins.SystemExit", "TypeError", 7):
            copy, is_exact = rebuilt({"type": name, "message": "m", "fields": {"a": 1}})
            found = type(copy), str(copy), copy.fields, is_exact
            self.assertEqual(found, (StepFailed, "m", {"a": 1}, False))
        self.assertNotIn("wave", sys.modules)
        self.assertIsInstance(rebuilt(None)[0], StepFailed)


class CacheTest(unittest.TestCase):
    def test_rows_from_before_a_restore_do_not_match(self) -> None:
        history = History(rows(1, 2, 3))
        self.assertTrue(history.matches(2, rows(1, 2, 3, 4)[2:]))
        self.assertFalse(history.matches(2, rows(1, 2, 9, 10)[2:]))
        self.assertFalse(history.matches(0, rows(1, 2)))
        history.append(text_row(VALUE, "3", "a value that the restore has lost"))
        self.assertFalse(history.matches(0, rows(1, 2, 3, 4)))

    def test_the_oldest_entry_goes_at_either_limit(self) -> None:
        size = History(rows(1, 2, 3, 4)).compact()
        for limit in ({"JOBS_MAX": 2}, {"BYTES_MAX": 2 * size}):
            cache = _history_cache.HistoryCache()
            with mock.patch.multiple(_history_cache, **limit):
                for job_id in (1, 2, 2, 3):
                    cache.put(job_id, History(rows(1, 2, 3, 4)))
            self.assertEqual([one for one in (1, 2, 3, 3) if cache.take(one)], [2, 3])


if __name__ == "__main__":
    unittest.main()
