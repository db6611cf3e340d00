"""State and traffic that a fault must not disturb."""

import concurrent.futures
import contextlib
import datetime
import threading
import time
import unittest
from collections.abc import Iterator
from typing import Any

from tests.api.contract.calls import DAY_S, HOUR, REPLACING, Caller
from tests.api.contract.stubs import v1
from tests.harness.wait import wait_until

# Far less than any step of a clock, and more than a test takes.
SLACK_S = 1800


def seconds(timestamp: Any) -> float:
    if isinstance(timestamp, str):
        return datetime.datetime.fromisoformat(timestamp).timestamp()
    return float(timestamp.ToMicroseconds()) / 1e6


def times_of(job: Any) -> tuple[int, int]:
    """Its delay, and the fraction of its ready time: a wall clock shifts only whole seconds."""
    return job.ready_time.ToMicroseconds() - job.create_time.ToMicroseconds(), job.ready_time.nanos


class Scene:
    """A cancelled job and its copy, and jobs and schedules that are due soon or in a day.

    It is set up before a fault and checked once after it. Its queues begin with `name`.
    """

    def __init__(self, test: unittest.TestCase, caller: Caller, name: str) -> None:
        self.test, self.caller, self.name = test, caller, name
        caller.add(name, body=b"again")
        self.reserve = {"queues": [name], "lease": HOUR, "request_id": f"reserve {name}"}
        (job,) = caller.call("Reserve", **self.reserve).jobs
        self.lease = job.lease
        self.cancel = {"job_ids": [job.id], "cancel_reserved": True, "keep_finished": HOUR,
                       "request_id": f"cancel {name}"}
        caller.call("DeleteJobs", **self.cancel)
        self.rerun = {"job_id": job.id, "request_id": f"rerun {name}"}
        self.copy = caller.call("RerunJob", **self.rerun).job_id

        self.tomorrow = int(time.time()) + DAY_S
        self.debounced = {"delay": {"seconds": 2 * DAY_S}, "max_delay": {"seconds": DAY_S},
                          **REPLACING}
        self.later = [caller.peek(caller.add(f"{name}.later", **spec))
                      for spec in ({"run_at": {"seconds": self.tomorrow}}, self.debounced)]
        self._schedule("later", self.tomorrow)

        # A start that has passed when the schedule is saved does not run.
        wait_until(lambda: self._schedule("tick", int(time.time()) + 2))
        caller.add(f"{name}.run_at", run_at={"seconds": int(time.time()) + 2})
        caller.add(f"{name}.max_delay", delay=HOUR, max_delay={"seconds": 1}, **REPLACING)

    def check(self, caller: Caller) -> None:
        self.caller = caller
        self._check_cancel_and_rerun()
        self._check_later()
        for kind in ("run_at", "max_delay", "tick"):
            queue = f"{self.name}.{kind}"
            job = caller.take(queue)
            self.test.assertEqual(caller.call("GetQueue", name=queue).counts.total_enqueued, 1)
            if kind == "max_delay":
                waited_s = seconds(job.lease_expire_time) - 3600 - seconds(job.create_time)
                self.test.assertGreater(waited_s, 0.999)

    def check_repeated_reserve(self) -> None:
        """Does not hold after a restore, which forgets hand-outs."""
        again = self.caller.call("Reserve", **self.reserve)
        self.test.assertEqual((again.replayed, list(again.jobs)), (True, []))

    def _schedule(self, kind: str, start: int) -> bool:
        """Returns whether its first tick is at `start`."""
        text = datetime.datetime.fromtimestamp(start, datetime.UTC).isoformat()
        saved = self.caller.ask("schedule", "set", kind, "--queue", f"{self.name}.{kind}",
                                "--every", "7d", "--start", text)
        return bool(saved["run_count"]) or seconds(saved["next_time"]) < start + SLACK_S

    def _check_cancel_and_rerun(self) -> None:
        call, equal = self.caller.call, self.test.assertEqual
        equal(call("DeleteJobs", **self.cancel).replayed, True)
        again = call("RerunJob", **self.rerun)
        equal((again.replayed, again.job_id), (True, self.copy))
        second = call("RerunJob", job_id=self.lease.job_id).job_id
        self.test.assertGreater(second, self.copy)
        equal([(job.id, job.body) for job in self.caller.jobs(self.name, v1.JOB_STATE_READY)],
              [(self.copy, b"again"), (second, b"again")])
        equal([(job.id, job.end.outcome)
               for job in self.caller.jobs(self.name, v1.JOB_STATE_FINISHED)],
              [(self.lease.job_id, v1.JOB_OUTCOME_CANCELLED)])

    def _check_later(self) -> None:
        caller, queue = self.caller, f"{self.name}.later"
        replacement = caller.add(queue, **self.debounced)
        jobs = caller.jobs(queue, v1.JOB_STATE_DELAYED)
        # The longest wait still counts from the first enqueue.
        self.test.assertEqual({job.id: times_of(job) for job in jobs},
                              {self.later[0].id: times_of(self.later[0]),
                               replacement: times_of(self.later[1])})
        schedule = caller.ask("schedule", "get", "later", "--queue", queue)
        self.test.assertEqual(schedule["run_count"], 0)
        for shown in (schedule["next_time"], *(job.ready_time for job in jobs)):
            self.test.assertAlmostEqual(seconds(shown), self.tomorrow, delta=SLACK_S)


@contextlib.contextmanager
def traffic(test: unittest.TestCase, caller: Caller, queue: str) -> Iterator[None]:
    """Keeps results, reruns and cancels in flight during the block. Each must happen once."""
    expected: dict[int, tuple[int, bytes]] = {}
    ended = threading.Event()

    def cycle() -> None:
        lease = caller.lease(queue, keep_finished=HOUR)
        result = b"result of %d" % lease.job_id
        caller.call("Touch", leases=[lease], progress={"fraction": 0.5})
        caller.call("Delete", leases=[lease], results=[{"value": result}])
        copy = caller.call("RerunJob", job_id=lease.job_id).job_id
        caller.call("DeleteJobs", job_ids=[copy])
        expected.update({lease.job_id: (v1.JOB_OUTCOME_DONE, result),
                         copy: (v1.JOB_OUTCOME_CANCELLED, b"")})

    def run() -> None:
        while not ended.is_set():
            cycle()

    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        running = pool.submit(run)
        try:
            wait_until(lambda: bool(expected) or running.done())
            yield
        finally:
            ended.set()
        running.result()
    test.assertEqual({job.id: (job.end.outcome, job.end.result.value)
                      for job in caller.jobs(queue, v1.JOB_STATE_FINISHED)}, expected)
    test.assertEqual(caller.call("GetQueue", name=queue).counts.total_enqueued, len(expected))
