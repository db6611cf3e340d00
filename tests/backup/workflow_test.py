"""Backups, restores and a forced recovery amid workflows.

    workflow_test.py HOLDFAST
"""

import os
import sys
import unittest
from typing import Any

from tests.api.contract.stubs import v1
from tests.backup.lab import Lab, Server
from tests.harness.wait import wait_until

BINARY = os.path.abspath(sys.argv.pop(1))
HOUR = {"seconds": 3600}


def text(value: str) -> dict[str, Any]:
    return {"value": value.encode(), "format": v1.RESULT_FORMAT_TEXT}


def child(step: str, queue: str, **fields: Any) -> dict[str, Any]:
    return {"step": step, "queue": queue, "job": {"body": step.encode(), "lease": HOUR}, **fields}


def take(server: Server, queue: str) -> Any:
    """Waits for the queue's next job."""
    return wait_until(lambda: server.reserve(queue, 1), f"a job in {queue}")[0]


def peek(server: Server, job: int) -> Any:
    return server.call("Peek", job_id=job, with_finished=True).job


def steps(server: Server, job: int) -> list[Any]:
    return list(server.call("ListSteps", job_id=job).steps)


def ends(server: Server, job: int) -> list[tuple[str, bytes]]:
    return sorted((step.name, step.result.value) for step in steps(server, job)
                  if step.kind == v1.STEP_KIND_END)


def bodies(server: Server, queue: str, state: int = v1.JOB_STATE_READY) -> list[bytes]:
    return [job.body for job in server.jobs(queue, state)]


class Workflows(unittest.TestCase):
    def setUp(self) -> None:
        self.lab = self.enterContext(Lab(BINARY))

    def complete(self, server: Server, job: Any, **fields: Any) -> None:
        result = server.call("Complete", lease=job.lease, **fields).results[0]
        self.assertFalse(result.HasField("error"), result)

    def suspend(self, server: Server, job: Any, *children: dict[str, Any]) -> None:
        self.complete(server, job, mode=v1.COMPLETE_MODE_SUSPEND, children=children,
                      seen_steps=len(steps(server, job.id)))

    def begin(self, server: Server, name: str, **fields: Any) -> Any:
        """Returns a reserved root that has one step."""
        server.enqueue("roots", {"body": name.encode(), "lease": HOUR, **fields})
        job = take(server, "roots")
        server.call("AddSteps", lease=job.lease,
                    steps=[{"kind": v1.STEP_KIND_VALUE, "name": "probe", "result": text(name)}])
        self.assertEqual(peek(server, job.id).step_count, 1)
        return job

    def source(self) -> tuple[Server, int, int]:
        """Backs up a record, a buried root and a suspended one. Returns the first and the last."""
        old = self.lab.start("old", "--shards", "3").wait_ready()
        old.call("UpdateQueue", queue={"name": "roots", "group_failure": v1.GROUP_FAILURE_WAIT})
        record = self.begin(old, "record", keep_finished=HOUR)
        self.complete(old, record, mode=v1.COMPLETE_MODE_DELETE)
        self.complete(old, self.begin(old, "buried"), mode=v1.COMPLETE_MODE_BURY)
        root = self.begin(old, "suspended", group="tenant")
        self.suspend(old, root, child("done", "quick"), child("runs", "slow"),
                     child("stuck", "broken", wait_on_failure=True), child("asks", "approvals"))
        self.complete(old, take(old, "quick"), mode=v1.COMPLETE_MODE_DELETE, result=text("1"))
        self.complete(old, take(old, "broken"), mode=v1.COMPLETE_MODE_BURY)
        take(old, "slow")
        old.enqueue("roots", {"body": b"plain", "group": "tenant"})
        old.call("UpdateQueue", queue={"name": "approvals", "max_jobs": 10})
        wait_until(lambda: ends(old, root.id) and bodies(old, "approvals"))
        self.lab.back_up(old, "backup")
        return old, record.id, root.id

    def restore(self, server: Server, *flags: str) -> Any:
        return self.lab.ask("backup", "restore", "backup", "--endpoint", server.address,
                            "--queue", "roots,slow,broken,approvals", *flags)

    def test_keys_and_unread_messages_survive_a_whole_restore(self) -> None:
        def send(server: Server, key: str, word: str) -> int:
            return int(server.call("SendMessage", key={"queue": "roots", "dedup_key": key},
                                   name="m", message_id=word, or_enqueue={"body": b"data"}).job_id)

        old = self.lab.start("old").wait_ready()
        ids = {}
        for key in "kept", "displaced":
            job = self.begin(old, key, dedup_key=key, dedup_scope=v1.DEDUP_SCOPE_DONE)
            self.complete(old, job, mode=v1.COMPLETE_MODE_BURY)
            ids[key] = send(old, key, "a")
        old.enqueue("roots", {"dedup_key": "displaced", "dedup_scope": v1.DEDUP_SCOPE_DONE,
                              "delay": HOUR})
        self.lab.back_up(old, "backup")

        new = self.lab.restore("backup", "new").crash()
        self.assertEqual(send(new, "kept", "b"), ids["kept"])
        newer = send(new, "displaced", "b")
        self.assertNotEqual(newer, ids["displaced"])
        new.call("DeleteJobs", job_ids=[newer])
        new.call("KickJobs", job_ids=list(ids.values()))
        self.assertEqual(send(new, "displaced", "c"), ids["displaced"])
        self.complete(new, take(new, "roots"), seen_steps=3, unread_rows=[1])
        successor = send(new, "kept", "c")
        self.assertEqual(peek(new, successor).body, b"data")
        self.assertEqual([row.message_id for row in steps(new, successor)], ["", "a", "c"])

    def test_workflow_finishes_after_a_whole_restore(self) -> None:
        old, record, root = self.source()
        shown = self.lab.ask("backup", "show", "backup", "--queues")["queues"]
        self.assertEqual({one["name"]: one["suspended"] for one in shown if "suspended" in one},
                         {"roots": 1})
        self.assertLessEqual({one["name"] for one in shown},
                             {"roots", "quick", "slow", "broken", "approvals"})
        new = self.lab.restore("backup", "new").crash()
        for job, count in (record, 1), (root, 6):
            self.assertEqual(steps(new, job), steps(old, job))
            self.assertEqual(len(steps(new, job)), count)
        self.assertEqual(peek(new, root).suspend_time, peek(old, root).suspend_time)
        self.assertEqual(new.call("GetQueue", name="roots").counts.suspended, 1)

        stuck = new.call("Peek", key={"queue": "broken", "parent_id": root, "step": "stuck"}).job
        self.assertEqual((stuck.state, stuck.parent_id), (v1.JOB_STATE_BURIED, root))
        new.call("KickJobs", job_ids=[stuck.id])
        for queue in "slow", "broken":
            self.complete(new, take(new, queue), mode=v1.COMPLETE_MODE_DELETE, result=text(queue))
        wait_until(lambda: peek(new, root).open_children == 1)
        self.assertEqual(new.reserve("roots", 1), [])
        new.call("FinishJob", key={"queue": "approvals", "parent_id": root, "step": "asks"},
                 result=text("yes"))
        resumed = take(new, "roots")
        self.assertEqual((resumed.id, ends(new, root)), (root, [
            ("asks", b"yes"), ("done", b"1"), ("runs", b"slow"), ("stuck", b"broken")]))
        self.complete(new, resumed, mode=v1.COMPLETE_MODE_DELETE)
        self.assertEqual(take(new, "roots").body, b"plain")
        self.lab.back_up(new, "again")  # its audit would find steps that are left over

    def test_restore_by_queue_skips_workflows_or_restarts_their_roots(self) -> None:
        old = self.source()[0]
        self.assertEqual(self.restore(old, "--restart-workflows")["still_there"], 6)
        new = self.lab.start("new", "--shards", "2").wait_ready()
        counts = self.restore(new)
        self.assertEqual([counts[key] for key in
                          ("restored", "skipped_workflows", "skipped_children")], [1, 2, 3])
        # The skipped root held this job's group, and must not delay it for 20 years.
        self.assertEqual(bodies(new, "roots"), [b"plain"])
        warnings = self.lab.run("backup", "restore", "backup", "--endpoint", new.address,
                                "--queue", "roots")[1]
        self.assertRegex(warnings, r"--restart-workflows .*\(workflows: 2\)")

        counts = self.restore(new, "--restart-workflows")
        self.assertEqual([counts.get(key) for key in (
            "restored", "restarted_workflows", "skipped_workflows", "skipped_children")],
            [2, 2, None, 3])
        self.assertEqual(sorted((job.body, job.step_count) for job in new.jobs("roots")),
                         [(b"plain", 0), (b"suspended", 0)])
        self.assertEqual(bodies(new, "roots", v1.JOB_STATE_BURIED), [b"buried"])
        self.assertEqual(bodies(new, "approvals"), [])
        self.lab.run("backup", "restore", "backup", "--data-dir", "whole", "--restart-workflows",
                     code=2)

    def test_kick_finishes_a_workflow_after_a_forced_recovery(self) -> None:
        lab = self.lab
        survivor, lost = lab.cluster(2, "--shards", "3")
        root = self.begin(survivor, "root")
        self.suspend(survivor, root, child("runs", "slow"))
        running = take(survivor, "slow")
        lost.kill()
        survivor.kill()
        output = lab.run("cluster", "recover", "--unsafe", "--data-dir", survivor.data)[0]
        self.assertIn("run holdfast problems", output.decode())

        alone = lab.start("node1").wait_ready()
        self.assertEqual(alone.call("GetQueue", name="roots").counts.suspended, 1)
        lab.run("jobs", "retry", "--queue", "roots", "--state", "suspended", "--yes",
                "--endpoint", alone.address)
        self.suspend(alone, take(alone, "roots"), child("runs", "slow", resend=True),
                     child("later", "slow"))
        # A lane keeps its order, so the repeat has been delivered once the later child is there.
        wait_until(lambda: b"later" in bodies(alone, "slow"))
        first, second = alone.reserve("slow", 10)
        self.assertEqual(first.id, running.id)
        self.assertGreater(second.id, 2**32)
        for job in first, second:
            self.complete(alone, job, mode=v1.COMPLETE_MODE_DELETE, result=text("ok"))
        self.assertEqual(take(alone, "roots").id, root.id)
        self.assertEqual(ends(alone, root.id), [("later", b"ok"), ("runs", b"ok")])


if __name__ == "__main__":
    unittest.main()
