"""A key without a scope stands for work that will run or has run."""

import os
import pathlib
import unittest
from collections.abc import Callable
from typing import Any

from tests.api.warnings.warning_case import WarningCase
from tests.harness.process import temporary_folder

CODE = "duplicate_of_cancelled_job"


class RemovalsTest(WarningCase):
    def setUp(self) -> None:
        self.start()

    def check_removal(self, remove: Callable[[], object]) -> None:
        jobs = [{"dedup_key": key} for key in ("done", "started", "waiting")]
        results = self.quiet("Enqueue", queue="q", jobs=jobs, batch={"name": "b"})["results"]
        done, started, waiting = (result["job_id"] for result in results)
        for method in "Delete", "Release":
            self.quiet(method, leases=[self.node.reserve("q")[0]["lease"]])
        remove()
        self.node.wait_until(lambda: not self.jobs_by_state())
        self.assertEqual(self.enqueue(dedup_key="done"), done)
        self.assertNotEqual(self.enqueue(dedup_key="waiting"), waiting)
        self.assertIn(CODE, self.failed(409, "WARNING_REJECTED", "Enqueue", queue="q", jobs=jobs))
        self.assertIn(f"Job {started} had this key.", self.failed(
            409, "WARNING_REJECTED", "Enqueue", queue="q", jobs=jobs[1:2], per_job_results=True))
        self.assertEqual(self.jobs_by_state(), {"ready": 1})
        self.enqueue(dedup_key="started", on_repeat="ON_REPEAT_REPLACE")
        self.assertEqual(self.jobs_by_state(), {"ready": 2})

    def test_bulk_delete(self) -> None:
        self.check_removal(lambda: self.node.text("jobs delete --queue q --state ready --yes"))

    def test_purge(self) -> None:
        self.check_removal(lambda: self.quiet("PurgeQueue", queue="q"))

    def test_cancelled_batch(self) -> None:
        self.check_removal(lambda: self.quiet("CancelBatch", queue="q", name="b"))

    def test_follow_up_with_the_key_of_a_cancelled_job_arrives_buried(self) -> None:
        started = self.enqueue(dedup_key="k")
        self.enqueue()
        _, other = self.node.reserve("q", jobs=2)
        self.node.call("DeleteJobs", job_ids=[started], cancel_reserved=True)
        self.node.call("Complete", lease=other["lease"],
                       follow_ups=[{"queue": "q", "job": {"dedup_key": "k"}}])
        self.node.wait_until(self.jobs_by_state)
        self.assertEqual(self.jobs_by_state(), {"buried": 1})


class WindowTest(WarningCase):
    def test_waiting_job_stops_only_an_equal_one_after_the_default_window(self) -> None:
        def add(key: str, **fields: Any) -> Any:
            job = {"text": "a", "dedup_key": key, "delay": "1h", **fields}
            return self.node.call("Enqueue", queue="q", jobs=[job])["results"][0]["job_id"]

        folder = pathlib.Path(self.enterContext(temporary_folder()))
        os.mkfifo(folder / "in")
        clock = self.enterContext((folder / "in").open("r+b", buffering=0))
        self.start(test_clock="yes", prefix=("sh", "-c", 'exec "$@" <"$0/in" >"$0/out"', folder))
        changes: dict[str, Any] = {
            "equal": {}, "body": {"text": "b"}, "attributes": {"attributes": {"a": "b"}},
            "group": {"group": "g"}, "earlier": {"delay": "1m"}}
        first = {key: add(key) for key in changes}
        own = add("own", dedup_window="1m")
        clock.write(b"advance 360000000\n")
        self.node.wait_until(lambda: "ok " in (folder / "out").read_text())
        self.assertEqual([key for key in changes if add(key, **changes[key]) == first[key]],
                         ["equal"])
        self.assertNotEqual(add("own", dedup_window="1m"), own)


if __name__ == "__main__":
    unittest.main()
