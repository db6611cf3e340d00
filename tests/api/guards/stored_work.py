"""Work that is stored at level 9, and what the changelog says of it after the raise to level 10.

Each `check_` method stores its work and asserts the old rule, yields, and then asserts the new one.
"""

import json
import unittest
from collections.abc import Iterator
from typing import Any

import grpc

from tests.api.contract.calls import HOUR, Caller
from tests.api.contract.nodes import Node
from tests.api.contract.stubs import v1
from tests.harness.process import run
from tests.harness.wait import PATIENCE_S, wait_until

Check = Iterator[None]
MOMENT = {"nanos": 1_000_000}
READY, DELAYED, BURIED = v1.JOB_STATE_READY, v1.JOB_STATE_DELAYED, v1.JOB_STATE_BURIED


class StoredWork(unittest.TestCase):
    """All calls go to `node`. Commands run with `old`, the command line of 0.5.0."""

    def __init__(self, node: Node, old: str) -> None:
        super().__init__()
        self.node, self.old = node, old

    def begin(self, prefix: str) -> dict[str, Check]:
        """Runs the first half of each check, in a queue whose name is its key in the result."""
        checks = {f"{prefix}.{name}": getattr(self, name)(f"{prefix}.{name}")
                  for name in dir(self) if name.startswith("check_")}
        for check in checks.values():
            next(check)
        return checks

    @property
    def hf(self) -> Caller:
        return Caller([self.node])

    def cli(self, *words: object, **options: Any) -> Any:
        return run(self.old, "--endpoint", self.node.address, *words, **options)

    def refusal(self, method: str, **fields: Any) -> str:
        """The error of the call or of its first item. Empty if it succeeds."""
        try:
            response = getattr(self.node.stubs[0], method)(
                getattr(v1, method + "Request")(**fields), timeout=PATIENCE_S)
        except grpc.RpcError as error:
            return str(error.details())
        return str(response.results[0].error.message)

    def ids(self, queue: str, state: int) -> list[int]:
        return [job.id for job in self.hf.jobs(queue, state)]

    def reserve(self, queue: str) -> list[int]:
        return [job.id for job in self.hf.call("Reserve", queues=[queue], lease=HOUR).jobs]

    def cancel(self, *jobs: int) -> None:
        self.hf.call("DeleteJobs", job_ids=jobs, cancel_reserved=True)

    def end_lease(self, lease: Any) -> None:
        self.hf.call("Touch", leases=[lease], lease=MOMENT)
        wait_until(lambda: self.hf.peek(lease.job_id).state != v1.JOB_STATE_RESERVED)

    def check_keys_of_cancelled_jobs(self, q: str) -> Check:
        self.cli("queue", "set", q, "--dedup-window=1h")
        running = self.hf.lease(q, dedup_key="running").job_id
        early, waiting = (self.hf.add(q, dedup_key=key) for key in ("early", "waiting"))
        window = {"dedup_key": "window", "dedup_scope": v1.DEDUP_SCOPE_WINDOW}
        scoped = self.hf.add(q, **window)
        self.cancel(early)
        self.assertEqual(self.hf.add(q, dedup_key="early"), early)
        yield
        self.assertEqual(self.hf.add(q, dedup_key="waiting"), waiting)
        self.cancel(running, waiting, scoped)
        self.assertEqual((self.hf.add(q, dedup_key="early"), self.hf.add(q, **window)),
                         (early, scoped))
        self.assertGreater(self.hf.add(q, dedup_key="waiting"), scoped)
        self.assertIn("duplicate_of_cancelled_job",
                      self.refusal("Enqueue", queue=q, jobs=[{"dedup_key": "running"}]))

    def check_kick_leaves_a_double(self, q: str) -> Check:
        self.cli("queue", "set", q, "--dedup-window=1ms")
        lease = self.hf.lease(q, dedup_key="buried")
        self.hf.call("Bury", leases=[lease])
        wait_until(lambda: self.hf.add(q, dedup_key="buried") != lease.job_id)
        yield
        self.assertIn("kick_doubles_job", self.refusal("KickJobs", job_ids=[lease.job_id]))

    def check_follow_up_gets_key_and_group(self, q: str) -> Check:
        self.cli("queue", "set", q, "--group-ordered", "--dedup-window=1h")
        lease = self.hf.lease(q, dedup_key="k", group="g")
        yield
        self.hf.call("Complete", lease=lease,
                     follow_ups=[{"queue": q, "job": {"dedup_key": "k", "body": b"next"}}])
        job = self.hf.take(q)
        self.assertEqual((job.body, job.dedup_key, job.group), (b"next", "k", "g"))

    def check_running_batch_keeps_its_rules(self, q: str) -> Check:
        outside = self.hf.add(q, dedup_key="k", dedup_window=HOUR, delay=HOUR)
        self.hf.call("Enqueue", queue=q, jobs=[{}],
                     batch={"name": "b", "on_success": {"queue": f"{q}.end", "job": {}}})
        lease = self.hf.take(q).lease
        yield
        self.hf.call("Enqueue", queue=q, jobs=[{"dedup_key": "k"}],
                     batch={"name": "b", "close": True})
        self.hf.call("Delete", leases=[lease])
        batch = self.hf.take(f"{q}.end").ended_batch
        self.assertEqual((batch.total, batch.strict, self.ids(q, DELAYED)), (1, False, [outside]))

    def check_ttl(self, q: str) -> Check:
        self.cli("queue", "set", q, "--ttl=1h")
        job = self.hf.peek(self.hf.add(q, delay={"seconds": 7200}))
        self.cli("queue", "set", q, "--ttl=90m")
        self.assertEqual(self.hf.peek(job.id).expire_time, job.expire_time)
        yield
        self.assertIn("delay_beyond_ttl",
                      self.refusal("Enqueue", queue=q, jobs=[{"delay": {"seconds": 7200}}]))
        for ttl in "3h", "1h":
            self.cli("queue", "set", q, "--ttl", ttl)
            wait_until(lambda: self.hf.peek(job.id).expire_time.seconds
                       == job.create_time.seconds + 3 * 3600)

    def check_cancel_keeps_the_order(self, q: str) -> Check:
        self.cli("queue", "set", q, "--group-ordered", "--cancel=now")
        self.cancel(self.hf.lease(q, group="g").job_id)
        running = self.hf.lease(q, group="g")
        following = self.hf.add(q, group="g")
        yield
        self.cancel(running.job_id)
        self.assertEqual(self.reserve(q), [])
        self.refusal("Release", leases=[running])
        self.assertEqual(self.reserve(q), [following])

    def check_stop_beats_the_dead_letter_queue(self, q: str) -> Check:
        self.cli("queue", "set", q, "--group-max-reserved=1", "--group-failure=stop",
                 "--max-attempts=1", f"--dead-letter-queue={q}.dead")
        self.hf.call("Release", leases=[self.hf.lease(q, group="g")], mode=v1.RELEASE_MODE_FAIL)
        self.hf.take(f"{q}.dead")
        running, alone = self.hf.lease(q, group="g"), self.hf.lease(q)
        self.hf.add(q, group="g")
        yield
        self.hf.call("Release", leases=[running], mode=v1.RELEASE_MODE_FAIL)
        self.hf.call("Bury", leases=[alone], attempts_exhausted=True)
        self.assertEqual(self.hf.take(f"{q}.dead").origin.job_id, alone.job_id)
        self.assertEqual((self.ids(q, BURIED), self.reserve(q)), ([running.job_id], []))

    def check_late_delete(self, q: str) -> Check:
        running, ended = self.hf.lease(q), self.hf.lease(q)
        self.end_lease(ended)
        self.assertIn("lease", self.refusal("Delete", leases=[ended]))
        yield
        self.end_lease(running)
        self.assertEqual(self.refusal("Delete", leases=[running]), "")
        self.assertIn("lease", self.refusal("Delete", leases=[ended]))

    def check_plain_release_backs_off(self, q: str) -> Check:
        self.cli("queue", "set", q, "--backoff-min=1h")
        job = self.hf.add(q)
        for _ in range(3):
            self.hf.call("Release", leases=[self.hf.take(q).lease])
        self.assertEqual(self.ids(q, READY), [job])
        yield
        self.hf.call("Release", leases=[self.hf.take(q).lease])
        self.assertEqual((self.ids(q, DELAYED), self.hf.peek(job).failures), ([job], 0))

    def check_guarded_setup_can_be_repeated(self, q: str) -> Check:
        schedule = ("schedule", "set", "--queue", q)
        setup = [("queue", "set", q, "--group-ordered"),
                 ("queue", "group", "set", q, "g", "--max-reserved=2"),
                 (*schedule, "either", "--cron=0 0 9 1-7 * MON"),
                 (*schedule, "twin", "--cron=0 0 9 1-7 * MON"),
                 (*schedule, "quartz", "--cron=0 0 9 ? * 2-6"),
                 (*schedule, "doomed", "--every=1s", "--delay=2h", "--ttl=1h"),
                 ("push", "subscribe", f"{q}.topic", f"queue:{q}.fifo", "--match=type=order.*")]
        for command in setup:
            self.cli(*command)
        self.cli("schedule", "pause", q, "doomed")
        yield
        for command in setup:
            self.cli(*command)
        self.assertIn("cron_either_day",
                      self.cli(*schedule, "new", "x", "--cron=0 0 9 1-7 * MON", codes=[1]).stderr)
        self.assertIn("filter_removed", self.cli(*setup[-1][:-1], codes=[1]).stderr)
        self.cli("schedule", "resume", q, "doomed")
        wait_until(lambda: self.ids(q, BURIED))
        self.cli("schedule", "pause", q, "doomed")

    def check_settings_keep_their_values(self, q: str) -> Check:
        def settings() -> tuple[object, ...]:
            queue = self.hf.call("GetQueue", name=q)
            push = json.loads(self.cli("push", "show", q, "--format=json").stdout)["push"]
            return queue.retry_policy.backoff_min.seconds, queue.group_failure, push["timeout"]

        self.cli("queue", "set", q, "--max-attempts=3", "--backoff-min=0", "--group-runs",
                 f"--push=queue:{q}.copies")
        before = settings()
        self.cli("apply", "-f", "-", stdin=f"queues: {{{q}.file: {{max-jobs: 5}}}}")
        yield
        self.assertEqual(settings(), before)
        done = self.node.cli("apply", "-f", "-", stdin=f"queues: {{{q}.file: {{}}}}", codes=[1])
        self.assertIn("omitted_setting_reset", done.stderr)
