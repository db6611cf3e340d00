"""Dedup keys, guards and the state of feature level 10 in restores: keys_test.py HOLDFAST"""

import json
import os
import sys
import unittest
from typing import Any

from tests.api.contract.stubs import v1
from tests.backup.lab import Lab, Server
from tests.harness import overlap
from tests.harness.wait import PATIENCE_S, wait_until

BINARY = os.path.abspath(sys.argv.pop(1))
OLD_BACKUP = os.path.abspath("server/services/backup/testdata/corpus/format1.hfb")
HOUR = {"seconds": 3600}
BRIEF = {"nanos": 1000}
DONE = v1.DEDUP_SCOPE_DONE
STATES = (v1.JOB_STATE_READY, v1.JOB_STATE_DELAYED, v1.JOB_STATE_BURIED)


def bodies(server: Server, queue: str = "q") -> list[bytes]:
    return [job.body for state in STATES for job in server.jobs(queue, state)]


def cancel(server: Server, key: str) -> None:
    server.cli("jobs", "delete", "--queue", "q", "--dedup-key", key)


def is_duplicate(server: Server, **job: Any) -> bool:
    return bool(server.call("Enqueue", queue="q", jobs=[job]).results[0].deduplicated)


class Keys(unittest.TestCase):
    def setUp(self) -> None:
        self.lab = self.enterContext(Lab(BINARY))
        self.node = self.lab.start("node", "--shards", "1").wait_ready()

    def restore(self, *flags: object, backup: str = "backup", into: Server | None = None) -> Any:
        return self.lab.ask("backup", "restore", backup, "--timeout", PATIENCE_S, "--endpoint",
                            (into or self.node).address, "--queue", "q", *flags)

    def lose_queue(self, backup: str = "backup") -> None:
        self.lab.back_up(self.node, backup)
        self.node.call("DeleteQueue", name="q")

    def test_restored_job_keeps_its_key(self) -> None:
        """The restore's own key replaced it, so a cancel by key missed the job."""
        keys = {"plain": {}, "unique": {"dedup_scope": DONE}, "ended": {"dedup_window": BRIEF},
                "window": {"dedup_scope": v1.DEDUP_SCOPE_WINDOW},
                "waiting": {"dedup_scope": v1.DEDUP_SCOPE_WAITING}}
        jobs = [{"body": key.encode(), "dedup_key": key, **more} for key, more in keys.items()]
        self.node.enqueue("q", *jobs, {"body": b"keyless"})
        self.lose_queue()
        self.assertEqual(self.restore()["restored"], 6)
        self.node.crash()
        self.assertEqual([job.dedup_key for job in self.node.jobs("q")], [*keys, ""])
        self.assertEqual([is_duplicate(self.node, **job) for job in jobs],
                         [key != "ended" for key in keys])
        for key in *keys, "ended":
            cancel(self.node, key)
        self.assertEqual(self.restore()["restored_before"], 6)
        self.assertEqual(bodies(self.node), [b"keyless"])
        self.assertEqual(self.restore("--round", 2)["restored"], 5)
        self.lose_queue("copies")
        self.restore(backup="copies")
        self.assertEqual(self.restore("--round", 3)["restored"], 0)
        self.assertEqual(len(bodies(self.node)), 6)

    def test_keys_of_jobs_on_disk_are_saved_restored_and_found(self) -> None:
        scopes = v1.DEDUP_SCOPE_UNSPECIFIED, DONE, v1.DEDUP_SCOPE_WINDOW, v1.DEDUP_SCOPE_WAITING
        jobs = [{"body": b"%d" % number, "dedup_key": f"key{number}",
                 "dedup_scope": scopes[number % 4]} for number in range(3000)]
        calls = [jobs[start:start + 1000] for start in range(0, len(jobs), 1000)]
        node = self.node = self.lab.start("cold", "--shards=1", "--max-hot-jobs=1000").wait_ready()
        for call in calls:
            node.enqueue("q", *call)
        node.restart().wait_ready()
        self.lose_queue()
        self.assertEqual(self.restore()["restored"], 3000)
        node.restart().wait_ready()
        restored = node.jobs("q")
        self.assertEqual([(job.body, job.dedup_key) for job in restored],
                         [(job["body"], job["dedup_key"]) for job in jobs])
        self.assertEqual([job for call in calls for job in node.enqueue("q", *call)],
                         [job.id for job in restored])

        node.restart().wait_ready()
        for job in jobs[-4:]:
            cancel(node, str(job["dedup_key"]))
        self.assertEqual(self.restore()["restored_before"], 3000)
        self.assertEqual(bodies(node), [job["body"] for job in jobs[:-4]])
        node.restart().wait_ready()
        second = self.restore("--round", 2)
        self.assertEqual((second["restored"], second["still_there"]), (4, 2996))
        self.assertTrue(all(is_duplicate(node, **job) for job in jobs[-4:]))

    def test_key_that_is_taken_drops_and_replaces_nothing(self) -> None:
        self.node.enqueue("q", {"body": b"first", "dedup_key": "twice", "dedup_window": BRIEF})
        self.node.enqueue("q", {"body": b"second", "dedup_key": "twice"},
                          {"body": b"started", "dedup_key": "started", "priority": 0},
                          {"body": b"old", "dedup_key": "unique", "dedup_scope": DONE})
        self.lab.back_up(self.node, "backup")
        self.node.reserve("q", 1)
        self.node.call("PurgeQueue", queue="q")
        self.node.enqueue("q", {"body": b"new", "dedup_key": "unique", "dedup_scope": DONE})
        self.assertEqual(self.restore()["restored"], 4)
        for key in "twice", "twice", "started", "unique":
            cancel(self.node, key)
        self.assertEqual(bodies(self.node), [b"old"])

    def test_guards_do_not_stop_or_change_a_restore(self) -> None:
        for command in ("queue set q --group-ordered --cancel now --max-attempts 3 --backoff-min 0",
                        "queue group set q g --max-reserved 2", "enqueue q x --delay 2h --ttl 1h"):
            self.node.cli(*command.split(), "--accept", "group_limit_breaks_order,delay_beyond_ttl")
        saved = self.node.cli("export").stdout
        self.lose_queue()
        self.restore()
        self.assertEqual(self.node.cli("export").stdout, saved)
        self.assertEqual(len(self.node.jobs("q", v1.JOB_STATE_DELAYED)), 1)

    def test_cancel_of_a_restored_batch_spares_what_the_original_would(self) -> None:
        for name in "running", "cancelled":
            adopted = {"body": b"adopted", "dedup_key": name}
            self.node.enqueue("q", adopted)
            self.node.call("Enqueue", queue="q", batch={"name": name},
                           jobs=[adopted, {"body": b"own"}, {"body": b"buried", "buried": True}])
        self.node.call("CancelBatch", queue="q", name="cancelled")
        self.lose_queue()
        for _ in range(2):
            self.restore()
        self.assertEqual(self.node.call("GetBatch", queue="q", name="running").total, 3)
        self.node.call("CancelBatch", queue="q", name="running")
        wait_until(lambda: b"own" not in bodies(self.node))
        self.assertEqual(bodies(self.node), [b"adopted", b"adopted", b"buried", b"buried"])

    def test_whole_restore_keeps_notes_of_keys_and_ends_lapsed_leases(self) -> None:
        self.node.enqueue("q", {"dedup_key": "cancelled"},
                          {"body": b"buried", "dedup_key": "unique", "dedup_scope": DONE})
        cancelled, buried = self.node.reserve("q", 2)
        self.node.call("DeleteJobs", job_ids=[cancelled.id], cancel_reserved=True)
        self.node.call("Bury", leases=[buried.lease])
        self.node.enqueue("q", {"body": b"lapsed", "lease": {"nanos": 1_000_000}})
        (lapsed,) = self.node.reserve("q", 1)
        wait_until(lambda: b"lapsed" in bodies(self.node))
        self.assertEqual(self.lab.back_up(self.node, "backup"),
                         self.lab.ask("backup", "verify", "backup"))
        new = self.lab.restore("backup", "new").crash()
        self.assertIn("duplicate_of_cancelled_job",
                      new.cli("enqueue", "q", "x", "--dedup-key", "cancelled", codes=[1]).stderr)
        new.call("Delete", leases=[lapsed.lease])
        cancel(new, "unique")
        self.assertEqual(bodies(new), [b"lapsed"])
        self.node.call("DeleteQueue", name="q")
        self.restore()
        cancel(self.node, "unique")
        self.assertEqual(bodies(self.node), [b"lapsed"])

    def test_restore_that_began_below_level_10_doubles_nothing_after_the_raise(self) -> None:
        self.node.enqueue("q", {"body": b"job", "dedup_key": "key"})
        self.lab.back_up(self.node, "backup")
        old = self.lab.restore(OLD_BACKUP, "old")
        printed, warnings = self.lab.run(
            "backup", "restore", "backup", "--timeout", PATIENCE_S, "--endpoint", old.address,
            "--queue", "q", "--format", "json")
        self.assertEqual(json.loads(printed)["restored"], 1)
        self.assertRegex(warnings, r"\(keys: 1\)\n.*by key.*\(jobs: 1\)")
        old.cli("cluster", "upgrade")
        self.assertEqual(self.restore(into=old)["restored_before"], 1)
        self.assertEqual(self.restore("--round", 2, into=old)["still_there"], 1)
        self.assertEqual(bodies(old), [b"job"])


if __name__ == "__main__":
    overlap.main()
