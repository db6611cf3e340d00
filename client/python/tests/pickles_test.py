"""Pickles of released versions load, and stored classes keep their names.

To record a release, install it and run `pickles_test.py --write VERSION`.
"""

from __future__ import annotations

import inspect
import io
import pathlib
import pickle
import subprocess
import sys
import typing
import unittest
from typing import Any

import holdfast_queue as hq

TESTDATA = pathlib.Path(__file__).parent / "testdata"


def path_of(kind: Any) -> str:
    return f"{kind.__module__}.{kind.__qualname__}"


def exceptions(base: type = BaseException) -> list[type]:
    """Private ones too, because they also appear in failure records."""
    own = [base] if base.__module__.startswith("holdfast_queue") else []
    return own + [one for kind in base.__subclasses__() for one in exceptions(kind)]


def record() -> dict[str, Any]:
    fake = hq.FakeHoldfast(codec=hq.TypedJson())
    policy = hq.RetryPolicy(max_attempts=3)
    fake.update_queue("mail", retry_policy=policy, max_rate=hq.RateLimit(5))
    job_id = fake.enqueue("mail", {"to": "anna"}, group="eu")
    fake.bury(fake.reserve("mail")[0], error="no mailbox")
    named = [getattr(hq, name) for name in hq.__all__] + exceptions()
    return {
        "names": {path_of(one): one for one in named},
        "job": fake.get_job(job_id),
        "queue": fake.get_queue("mail"),
        "group": next(fake.list_groups("mail")),
        "schedule": fake.put_schedule("mail", "daily", {}, every=60),
        "policy": policy,
        "subscriber": hq.Subscriber(queue="audit"),
        "error": hq.QueueFull("full", reason="QUEUE_FULL"),
        "retry": hq.Retry("later", delay=7),
    }


class Unpickler(pickle.Unpickler):
    """The files name every class of their release, also the one that no manual has taught."""

    def find_class(self, module: str, name: str) -> Any:
        return None if name == "Return" else super().find_class(module, name)


class Pickles(unittest.TestCase):
    def setUp(self) -> None:
        self.files = sorted(TESTDATA.glob("*.pickle"))
        self.assertGreaterEqual(len(self.files), 2)
        self.releases = [Unpickler(io.BytesIO(file.read_bytes())).load() for file in self.files]

    def test_released_values_load(self) -> None:
        for old in self.releases:
            self.assertIsInstance(old["job"], hq.JobInfo)
            self.assertEqual(old["job"].data, {"to": "anna"})
            self.assertEqual(old["job"].failure_records[0].message, "no mailbox")
            self.assertEqual(old["queue"].counts.buried, 1)
            self.assertEqual(old["queue"].max_rate.jobs, 5)
            self.assertEqual((old["group"].name, old["schedule"].every), ("eu", 60))
            self.assertEqual(old["policy"], hq.RetryPolicy(max_attempts=3))
            self.assertEqual(old["subscriber"].queue, "audit")
            self.assertIsInstance(old["error"], hq.QueueFull)
            self.assertEqual((str(old["error"]), old["retry"].delay), ("full (QUEUE_FULL)", 7))

    def test_a_pickle_imports_the_library_by_itself(self) -> None:
        code = "import pickle, sys; pickle.load(sys.stdin.buffer)"
        pickled = pickle.dumps(self.releases[0])
        subprocess.run([sys.executable, "-c", code], input=pickled, check=True)

    def test_a_producer_loads_no_layer_that_it_does_not_need(self) -> None:
        code = "import sys, holdfast_queue as hq; print(*sys.modules, *dir(hq))"
        names = set(subprocess.check_output([sys.executable, "-c", code], text=True).split())
        self.assertFalse(names & {"holdfast_queue._worker", "holdfast_queue._testing", "h2"})
        self.assertNotIn("holdfast_queue._job._step_runner", names)
        self.assertLess(set(hq.__all__), names)

    def test_a_worker_loads_the_parts_of_workflows_before_its_first_job(self) -> None:
        code = "import sys; from holdfast_queue import Worker; print(*sys.modules)"
        names = subprocess.check_output([sys.executable, "-c", code], text=True).split()
        self.assertIn("holdfast_queue._job._flow_parts", names)

    def test_stored_classes_keep_their_released_names(self) -> None:
        moved = {hq.Client, hq.Job, hq.Worker, hq.trace_jobs}  # in 0.4.0
        for file, old in zip(self.files, self.releases):
            renamed = {one for path, one in old["names"].items() if one and path_of(one) != path}
            self.assertEqual(renamed, moved if file.stem in ("0.2.0", "0.3.0") else set(), file)

    def test_tools_find_the_source_and_the_types_of_each_class(self) -> None:
        for kind in filter(inspect.isclass, (getattr(hq, name) for name in hq.__all__)):
            self.assertIn(f"class {kind.__name__}", inspect.getsource(kind))
        self.assertIs(typing.get_type_hints(hq.Subscription)["secrets"].__args__[0], hq.PushSecret)


if __name__ == "__main__":
    if sys.argv[1:2] == ["--write"]:
        (TESTDATA / f"{sys.argv[2]}.pickle").write_bytes(pickle.dumps(record(), protocol=4))
    else:
        unittest.main()
