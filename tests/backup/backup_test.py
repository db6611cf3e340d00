"""`holdfast backup` as an operator uses it.

    backup_test.py HOLDFAST [CLASS]
"""

import concurrent.futures
import glob
import os
import pathlib
import random
import re
import shutil
import sys
import time
import unittest
from typing import Any

import grpc

from tests.api.contract.stubs import v1
from tests.backup.flips import run_flips
from tests.backup.frames import join, split
from tests.backup.lab import Lab, Server, add_samples
from tests.backup.twins import run_twins
from tests.harness.cluster import member_settings
from tests.harness.ports import reserve_address
from tests.harness.process import Process, ProcessFailed, run, temporary_folder
from tests.harness.wait import PATIENCE_S, wait_until

BINARY = os.path.abspath(sys.argv.pop(1))
SEED = int(os.environ.get("HOLDFAST_SEED", random.randrange(1 << 32)))
# Has the queue "mail" of add_samples, with the urgent job reserved. The queues "buries" and
# "deletes" are named for their expiry action, and each has a job whose ttl has ended since.
RECORDED = pathlib.Path("server/services/backup/testdata/corpus/format1.hfb").absolute()
READY_BODIES = [b"urgent", b"first", b"\x00\xff", b""]


def with_header_field(stream: bytes, number: int, value: int) -> bytes:
    """Rewrites the first frame as FORMAT.md describes it. Of two equal fields, the last counts."""
    header, *rest = split(stream)
    return join([header.with_body(header.body + bytes([number << 3, value])), *rest])


class Case(unittest.TestCase):
    def setUp(self) -> None:
        self.lab = self.enterContext(Lab(BINARY))

    def source(self) -> Server:
        server = self.lab.start("source", "--shards", "2").wait_ready()
        add_samples(server, "mail")
        return server

    def refused(self, text: str, *words: object, code: int = 1, stdin: bytes = b"") -> None:
        self.assertIn(text, self.lab.run("backup", *words, code=code, stdin=stdin)[1])


class Clusters(Case):
    def test_restored_cluster_has_the_same_contents_and_grows(self) -> None:
        old = self.source()
        add_samples(old, "paused")
        old.call("PauseQueue", queue="paused")
        old.enqueue("large", {"body": b"0123456789" * 100_000})
        failed = old.reserve("mail", 1)[0].lease
        old.call("Release", leases=[failed], mode=v1.RELEASE_MODE_FAIL)
        old.call("UpdateQueueDefaults", retry_policy={"max_attempts": 9})
        backup = self.lab.back_up(old, "backup")
        self.assertEqual((backup["ready"], backup["delayed"], backup["buried"]), (9, 2, 2))
        for command in ("show", "verify"):
            self.assertEqual(self.lab.ask("backup", command, "backup"), backup)

        new = self.lab.restore("backup", "new").crash()
        self.assertTrue(list(new.contents()) == list(old.contents()))
        repeated = new.call("Enqueue", queue="mail", jobs=[{"dedup_key": "once"}])
        self.assertTrue(repeated.results[0].deduplicated)

        address = reserve_address()
        self.lab.run("cluster", "add", 2, address, "--endpoint", new.address)
        second = self.lab.start("second", node_id=2, join=new.address, listen=address).wait_ready()
        again = self.lab.back_up(second, "again")
        self.assertEqual(again["digest"], backup["digest"])
        self.assertNotEqual(again["cluster_id"], backup["cluster_id"])

    def test_restored_cluster_keeps_an_edit_and_its_key_and_can_edit(self) -> None:
        old = self.lab.start("old", "--shards", "1").wait_ready()
        keyed = {"dedup_key": "k", "dedup_scope": v1.DEDUP_SCOPE_DONE}
        first, second = old.enqueue("mail", {"keep_finished": {"seconds": 3600}, **keyed},
                                    {"body": b"typo", "buried": True})
        old.call("Release", leases=[old.reserve("mail", 1)[0].lease], mode=v1.RELEASE_MODE_FAIL,
                 delay={"seconds": 3600})
        copy = old.call("EditJob", queue="mail", job_id=first, body=b"before").job_id
        self.lab.back_up(old, "backup")

        new = self.lab.restore("backup", "new")
        self.assertTrue(list(new.contents()) == list(old.contents()))
        end = new.call("Peek", job_id=first, with_finished=True).job.end
        self.assertEqual((end.outcome, end.successor_job_id), (v1.JOB_OUTCOME_REPLACED, copy))
        self.assertEqual(new.enqueue("mail", keyed), [copy])
        later = new.call("EditJob", queue="mail", job_id=second, body=b"after").job_id
        self.assertEqual([(job.id, job.body) for job in new.reserve("mail", 9)],
                         [(copy, b"before"), (later, b"after")])
        self.assertEqual(new.jobs("mail", v1.JOB_STATE_BURIED), [])

    def test_restore_prints_a_complete_start_or_none(self) -> None:
        folder = pathlib.Path(self.enterContext(temporary_folder()))
        self.lab.back_up(self.source(), str(folder / "backup"))
        restore = (BINARY, "backup", "restore", "--data-dir")
        (start,) = re.findall(r"Start it: (.*)",
                              run(*restore, folder / "it's $new", folder / "backup").stdout)
        (folder / "holdfast").symlink_to(BINARY)
        address = reserve_address()
        node = self.enterContext(Process(["sh", "-c", f"exec {start}"], env={
            "PATH": f"{folder}:{os.environ['PATH']}", "HOLDFAST_LISTEN": address,
            "HOLDFAST_LISTEN_HTTP": "none", "HOLDFAST_LISTEN_BEANSTALK": "none"}))
        node.wait_until(lambda: "mail" in run(BINARY, "queue", "list", "--endpoint", address,
                                              codes=range(10)).stdout)

        (folder / "conf").write_text("node-id = 2\n")
        self.assertIn("set --node-id 2", run(*restore, folder / "old", RECORDED, "--config",
                                             folder / "conf", codes=[2]).stderr)
        # An old backup does not say whether its cluster was secured.
        advice = run(*restore, folder / "old", RECORDED).stdout
        self.assertNotIn("holdfast serve", advice)
        for danger in "its own cluster", "revoke them again":
            self.assertIn(danger, advice)

    def test_no_id_or_token_appears_in_both_clusters(self) -> None:
        run_twins(self.lab, 2, SEED)

    def test_backup_without_a_quorum_needs_stale(self) -> None:
        survivor, lost = self.lab.cluster(2, "--shards", "1")
        add_samples(survivor, "mail")
        wait_until(lambda: len(list(survivor.contents(stale=True))) == 7)
        lost.kill()
        create = ("backup", "create", "backup", "--endpoint", f"{lost.address},{survivor.address}")
        self.assertIn(self.lab.spawn(*create, "--timeout", "1s").wait(PATIENCE_S), (1, 4))
        backup = self.lab.ask(*create, "--stale", "--timeout", PATIENCE_S)
        self.assertEqual((backup["jobs"], backup["stale"]), (6, True))


class Files(Case):
    def test_recorded_backup_restores_in_any_generation(self) -> None:
        new = self.lab.restore(RECORDED, "new", "--generation", "2")
        jobs = new.reserve("mail", 10)
        self.assertEqual([job.body for job in jobs], READY_BODIES)
        self.assertGreater(min(job.lease.token for job in jobs), 2**33)

    def test_founders_agree_on_new_tokens_below_the_level_of_floors(self) -> None:
        members = member_settings(2)
        for each in members:
            self.lab.run("backup", "restore", RECORDED, "--data-dir", f"new{each['node_id']}",
                         "--node-id", each["node_id"], "--initial-cluster", each["initial_cluster"])
        first, second = (self.lab.start(f"new{each['node_id']}", **each) for each in members)
        jobs = first.wait_ready().reserve("mail", 10)
        self.assertEqual([job.body for job in jobs], READY_BODIES)
        self.assertGreater(min(job.lease.token for job in jobs), 2**40)
        first.call("Release", leases=[job.lease for job in jobs])
        wait_until(lambda: list(second.contents(stale=True)) == list(first.contents()))

    def test_stream_can_be_piped(self) -> None:
        stream, _ = self.lab.run("backup", "create", "-", "--endpoint", self.source().address)
        shown = self.lab.ask("backup", "show", "-", "--queues", stdin=stream)
        self.assertEqual(shown["queues"],
                         [{"name": "mail", "ready": 4, "delayed": 1, "reserved": 0, "buried": 1}])
        self.refused("ends too early", "verify", "-", stdin=stream[:-1])
        self.refused("has more", "verify", "-", stdin=stream + b"\n")

    def test_flipped_bits_are_located(self) -> None:
        run_flips(self.lab, 20, SEED)

    def test_later_backup_is_refused(self) -> None:
        for field, text in ((6, "has feature level 99"), (1, "has format 99")):
            self.refused(text, "restore", "-", "--data-dir", "new",
                         stdin=with_header_field(RECORDED.read_bytes(), field, 99))
        self.assertFalse((self.lab.folder / "new").exists())

    def test_restored_directory_has_a_gitignore_and_keeps_its_own(self) -> None:
        (self.lab.folder / "own").mkdir()
        (self.lab.folder / "own/.gitignore").write_text("log\n")
        for name, text in {"new": "*\n", "own": "log\n"}.items():
            self.lab.run("backup", "restore", "-", "--data-dir", name, stdin=RECORDED.read_bytes())
            self.assertEqual((self.lab.folder / name / ".gitignore").read_text(), text)

    def test_no_empty_cluster_starts_inside_a_restored_directory(self) -> None:
        # The image's data directory is one level below its volume.
        self.lab.run("backup", "restore", "-", "--data-dir", "volume", stdin=RECORDED.read_bytes())
        _, errors = self.lab.run("serve", "--data-dir", "volume/data/", "--listen", "127.0.0.1:0",
                                 code=1)
        self.assertIn(f"use --data-dir {self.lab.folder.resolve()}/volume.", errors)
        self.assertFalse((self.lab.folder / "volume/data").exists())
        (self.lab.folder / "identity.json").write_text("of another program")
        for name, is_empty in {"volume": False, "new": True}.items():
            server = self.lab.start(name).wait_ready()
            server.stop()
            self.assertEqual(f"new, empty cluster in {server.data}" in server.log.read_text(),
                             is_empty)

    def test_nothing_is_overwritten_or_mixed(self) -> None:
        old = self.source()
        for name in ("one", "two"):
            self.lab.back_up(old, name)
        self.refused("already has a backup", "create", "one", "--endpoint", old.address)
        self.refused("new or empty", "create", "source", "--endpoint", old.address)
        self.refused("never overwrites", "restore", "one", "--data-dir", "source")
        self.refused("needs --data-dir", "restore", "one", code=2)
        self.refused("Write a unit", "create", "x", "--rate", 50, "--endpoint", old.address, code=2)
        shard = self.lab.folder / "one/shard-0001.hfb"
        self.assertEqual(shard.stat().st_mode & 0o777, 0o600)
        shutil.move(shard, self.lab.folder / "two" / shard.name)
        self.refused("shard-0001.hfb is missing", "verify", "one")
        self.refused("from another backup", "verify", "two")

    def test_killed_backup_starts_over(self) -> None:
        old = self.source()
        old.enqueue("large", *[{"body": bytes(1 << 20)}] * 8)
        create = ("create", "backup", "--endpoint", old.address)
        slow = self.lab.spawn("backup", *create, "--rate", "64KiB/s")
        wait_until((self.lab.folder / "backup/shard-0000.hfb").exists)
        self.refused("another backup is writing", *create)
        slow.kill()
        slow.wait()
        self.refused("trailer.hfb is missing", "verify", "backup")
        self.lab.back_up(old, "backup")
        self.assertEqual(self.lab.ask("backup", "verify", "backup")["jobs"], 14)
        # The node still holds the state of the killed backup.
        old.stop()
        self.assertRegex(old.log_tail(), r"stopped\n$")

    def test_killed_restore_cannot_serve_and_starts_over(self) -> None:
        restore = ("backup", "restore", "-", "--data-dir", "new", "--node-id", "7")
        stuck = self.lab.spawn(*restore)
        assert stuck.stdin is not None
        stuck.stdin.write(RECORDED.read_bytes()[:-1])
        stuck.stdin.flush()
        wait_until(lambda: any(self.lab.folder.glob("new/state/*.sst")))
        stuck.kill()
        stuck.wait()
        with self.assertRaisesRegex(ProcessFailed, "run holdfast backup restore again"):
            self.lab.start("new", "--node-id", "7").wait_ready()
        self.lab.run(*restore, stdin=RECORDED.read_bytes())
        new = self.lab.start("new", "--node-id", "7").wait_ready()
        self.assertEqual([job.body for job in new.jobs("mail")], READY_BODIES)


class Queues(Case):
    def restore(self, server: Server, *queues: str) -> Any:
        counts = self.lab.ask("backup", "restore", "backup", "--endpoint", server.address,
                              "--queue", *queues)
        return {name: count for name, count in counts.items() if count}

    def test_chosen_queues_are_added_once(self) -> None:
        old = self.source()
        add_samples(old, "other")
        bodies = [b"%d" % number for number in range(1200)]
        for half in (bodies[:600], bodies[600:]):
            old.enqueue("long", *({"body": body} for body in half))
        old.call("PauseQueue", queue="long")
        old.reserve("mail", 1)
        self.lab.back_up(old, "backup")
        new = self.lab.start("new", "--shards", "3").wait_ready()
        self.refused("no queue 'mial'", "restore", "backup", "--endpoint", new.address,
                     "--queue", "long,mial", code=2)
        self.assertEqual(self.restore(new, "mail", "long"), {"restored": 1206})

        long, mail = new.call("ListQueues").queues
        self.assertTrue(long.paused)
        self.assertEqual([job.body for job in new.jobs("long")], bodies)
        self.assertEqual((mail.max_reserved, mail.retry_policy.max_attempts), (7, 3))
        self.assertEqual((mail.counts.delayed, mail.counts.buried), (1, 1))
        jobs = new.reserve("mail", 10)
        self.assertEqual([job.body for job in jobs], READY_BODIES)
        self.assertEqual([job.HasField("expire_time") for job in jobs], [True, False, False, False])
        self.assertEqual(dict(jobs[1].attributes), {"to": "Zoë"})
        new.call("Delete", leases=[job.lease for job in jobs])
        self.assertEqual(self.restore(new, "mail", "long"), {"restored_before": 1206})

    def test_edited_jobs_are_added_once_and_a_rerun_undoes_no_edit(self) -> None:
        old = self.lab.start("old", "--shards", "1").wait_ready()
        first, _ = old.enqueue("mail", *[{"body": b"typo", "group": "g", "buried": True}] * 2)
        old.call("EditJob", queue="mail", job_id=first, body=b"before", priority=7,
                 set_attributes={"to": "Zoë"})
        self.lab.back_up(old, "backup")
        self.assertEqual(self.restore(old, "mail"), {"still_there": 2})

        new = self.lab.start("new", "--shards", "1").wait_ready()
        self.assertEqual(self.restore(new, "mail"), {"restored": 2})
        (buried,) = new.jobs("mail", v1.JOB_STATE_BURIED)
        new.call("EditJob", queue="mail", job_id=buried.id, body=b"after", priority=8)
        self.assertEqual(self.restore(new, "mail"), {"restored_before": 2})
        self.assertEqual(
            [(job.body, job.group, job.priority, dict(job.attributes)) for job in new.jobs("mail")],
            [(b"before", "g", 7, {"to": "Zoë"}), (b"after", "g", 8, {})])
        self.assertEqual(new.jobs("mail", v1.JOB_STATE_BURIED), [])

    def test_purge_is_undone_without_doubling_the_other_jobs(self) -> None:
        server = self.source()
        self.lab.back_up(server, "backup")
        server.call("PurgeQueue", queue="mail", states=[v1.JOB_STATE_READY])
        server.call("UpdateQueue", queue={"name": "mail", "max_jobs": 3})
        self.refused("QUEUE_FULL_JOBS", "restore", "backup", "--endpoint", server.address,
                     "--queue", "mail")
        server.call("UpdateQueue", queue={"name": "mail", "max_jobs": 100})
        self.assertEqual(self.restore(server, "mail"),
                         {"restored": 3, "restored_before": 1, "still_there": 2})
        self.assertEqual([job.body for job in server.jobs("mail")], READY_BODIES)

    def test_a_higher_round_undoes_another_purge_without_doubling(self) -> None:
        server = self.source()
        self.lab.back_up(server, "backup")
        server.call("PurgeQueue", queue="mail")
        self.assertEqual(self.restore(server, "mail"), {"restored": 6})
        for number in 2, 3:
            server.call("PurgeQueue", queue="mail", states=[v1.JOB_STATE_READY])
            _, said = self.lab.run("backup", "restore", "backup", "--endpoint", server.address,
                                   "--queue", "mail", "--round", str(number - 1))
            self.assertIn(f"repeat this with --round {number} ", said)
            self.assertNotIn("new keys", said)
            self.assertEqual(server.jobs("mail"), [])
            for added in "restored", "restored_before":
                self.assertEqual(self.restore(server, "mail", "--round", str(number)),
                                 {added: 4, "still_there": 2})
            self.assertEqual([job.body for job in server.jobs("mail")], READY_BODIES)

    def test_a_lower_round_does_not_double_the_jobs_of_a_higher_one(self) -> None:
        self.lab.back_up(self.source(), "backup")
        new = self.lab.start("new", "--shards", "1").wait_ready()
        self.assertEqual(self.restore(new, "mail", "--round", "2"), {"restored": 6})
        self.assertEqual(self.restore(new, "mail"), {"still_there": 6})

    def test_backups_from_before_and_after_a_restore_add_a_job_once(self) -> None:
        server = self.lab.start("source", "--shards", "1").wait_ready()
        server.enqueue("mail", {"body": b"once"})
        self.lab.back_up(server, "backup")
        server.call("PurgeQueue", queue="mail")
        self.restore(server, "mail")
        self.lab.back_up(server, "later")
        for number, order in (2, ("later", "backup")), (3, ("backup", "later")):
            server.call("PurgeQueue", queue="mail")
            for name in order:
                self.lab.run("backup", "restore", name, "--endpoint", server.address,
                             "--queue", "mail", "--round", number)
                self.assertEqual([job.body for job in server.jobs("mail")], [b"once"], order)

    def test_job_that_changes_state_during_the_restore_is_not_doubled(self) -> None:
        server = self.lab.start("source", "--shards", "1").wait_ready()
        server.enqueue("mail", {"body": b"lost"}, {"body": b"running"})
        self.lab.back_up(server, "backup")
        lost, running = server.reserve("mail", 2)
        server.call("Delete", leases=[lost.lease])
        channel = self.enterContext(grpc.insecure_channel(server.address))

        def forward(service: str, method: str) -> Any:
            def handle(request: bytes, context: Any) -> Any:
                # The list of ready jobs has been read by now, so no list shows the job.
                if (method == "ListJobs"
                        and v1.ListJobsRequest.FromString(request).state == v1.JOB_STATE_RESERVED):
                    server.call("Release", leases=[running.lease], delay={})
                try:
                    return channel.unary_unary(f"/{service}/{method}")(request)
                except grpc.RpcError as error:
                    context.set_trailing_metadata(error.trailing_metadata())
                    return context.abort(error.code(), error.details())
            return grpc.unary_unary_rpc_method_handler(handle)

        services = {"holdfast.v1.Holdfast": ("GetQueue", "ListJobs", "Peek", "Enqueue"),
                    "holdfast.v1.Admin": ("GetNodeInfo",)}
        proxy = grpc.server(concurrent.futures.ThreadPoolExecutor(), [
            grpc.method_handlers_generic_handler(service,
                                                 {name: forward(service, name) for name in names})
            for service, names in services.items()])
        port = proxy.add_insecure_port("127.0.0.1:0")
        proxy.start()
        self.addCleanup(proxy.stop, None)
        self.lab.run("backup", "restore", "backup", "--queue", "mail", "--timeout", PATIENCE_S,
                     "--endpoint", f"127.0.0.1:{port}")
        self.assertEqual([job.body for job in server.jobs("mail")], [b"running", b"lost"])

    def start_a_day_behind(self) -> Server:
        """The node's clock is right again after its next start."""
        (library,) = glob.glob("/usr/lib/*/faketime/libfaketimeMT.so.1")
        behind = {"LD_PRELOAD": library, "FAKETIME": "-1d", "FAKETIME_DONT_FAKE_MONOTONIC": "1"}
        old = self.lab.start("old", "--shards", "1", env=behind).wait_ready()
        old.env = {}
        return old

    def test_clock_step_after_the_backup_doubles_no_job(self) -> None:
        old = self.start_a_day_behind()
        old.enqueue("mail", {"body": b"kept"})
        self.lab.back_up(old, "backup")
        old.crash()
        self.assertEqual(self.restore(old, "mail"), {"still_there": 1})

    def test_deadlines_survive_a_cluster_time_that_is_a_day_behind(self) -> None:
        old = self.start_a_day_behind()
        old.crash()
        old.enqueue("mail", {"delay": {"seconds": 3600}, "ttl": {"seconds": 7200}})
        self.lab.back_up(old, "backup")
        self.assertEqual(self.restore(old, "mail"), {"still_there": 1})
        other = self.lab.start("other", "--shards", "1").wait_ready()
        self.restore(other, "mail")
        for server in (other, self.lab.restore("backup", "new")):
            (job,) = server.jobs("mail", v1.JOB_STATE_DELAYED)
            self.assertAlmostEqual(job.ready_time.seconds, time.time() + 3600, delta=1800)

    def test_expired_jobs_are_not_handed_out(self) -> None:
        shutil.copy(RECORDED, self.lab.folder / "backup")
        new = self.lab.start("new", "--shards", "1").wait_ready()
        self.assertEqual(self.restore(new, "buries", "deletes"), {"restored": 1, "expired": 1})
        self.assertEqual(len(new.jobs("buries", v1.JOB_STATE_BURIED)), 1)


class Groups(Case):
    COLD = 3000

    def source(self) -> Server:
        """Has three jobs in each group of "mail". Group names say what the first job did."""
        server = self.lab.start("source", "--shards", "2").wait_ready()
        server.call("UpdateQueue", queue={"name": "mail", "default_lease": {"seconds": 3600},
                                          "group_max_reserved": 1,
                                          "group_failure": v1.GROUP_FAILURE_STOP})
        names = ("reserved", "held", "retry", "stopped", "")
        server.enqueue("mail", *({"group": name, "body": body}
                                 for body in (b"1", b"2", b"3") for name in names))
        first = {job.group: [job.lease] for job in server.reserve("mail", len(names))}
        server.call("Release", leases=first["held"], hold_group={"seconds": 3600})
        server.call("Release", leases=first["retry"], mode=v1.RELEASE_MODE_FAIL,
                    delay={"seconds": 3600})
        server.call("Bury", leases=first["stopped"])
        for queue in ("cold", "purged"):
            for begin in range(0, self.COLD, 1000):
                server.enqueue(queue, *({"group": f"{number:04}"}
                                        for number in range(begin, begin + 1000)))
        server.stop()
        server.start().wait_ready()
        server.reserve("purged", 2)
        server.call("PurgeQueue", queue="purged", states=[v1.JOB_STATE_READY])
        self.lab.back_up(server, "backup")
        return server

    def waits(self, server: Server) -> dict[str, int]:
        groups = server.call("ListGroups", queue="mail", only_waiting=True).groups
        return {group.name: group.wait for group in groups}

    def drain(self, server: Server, queue: str) -> list[Any]:
        done = []
        while jobs := server.reserve(queue, 1000):
            server.call("Delete", leases=[job.lease for job in jobs])
            done += jobs
        return done

    def expect_drained(self, server: Server, *groups: str) -> None:
        jobs = sorted(self.drain(server, "mail"), key=lambda job: job.group)
        self.assertEqual([(job.group, job.body) for job in jobs],
                         [(group, body) for group in groups for body in (b"1", b"2", b"3")])

    def expect_other_queues(self, server: Server) -> None:
        for queue, count in (("cold", self.COLD), ("purged", 2)):
            self.assertEqual([job.group for job in self.drain(server, queue)],
                             [f"{number:04}" for number in range(count)])

    def test_whole_restore_keeps_waits_and_order(self) -> None:
        self.source()
        new = self.lab.restore("backup", "new").crash()
        self.assertEqual(self.lab.back_up(new, "again")["digest"],
                         self.lab.ask("backup", "verify", "backup")["digest"])
        self.assertEqual(self.waits(new), {"held": v1.GROUP_WAIT_HOLD, "retry": v1.GROUP_WAIT_RETRY,
                                           "stopped": v1.GROUP_WAIT_BURIED})
        self.expect_drained(new, "", "reserved")
        new.call("ResumeQueue", queue="mail")
        wait_until(lambda: new.call("GetQueue", name="mail").counts.waiting_groups == 2)
        new.call("Kick", queue="mail", max_jobs=1)
        new.call("Kick", queue="mail", max_jobs=1, **{"from": v1.KICK_FROM_DELAYED})
        self.expect_drained(new, "held", "retry", "stopped")
        self.expect_other_queues(new)

    def test_restore_by_queue_keeps_order_and_lets_no_job_pass_a_failed_one(self) -> None:
        self.source()
        new = self.lab.start("new", "--shards", "1").wait_ready()
        self.lab.run("backup", "restore", "backup", "--endpoint", new.address,
                     "--queue", "mail", "cold", "purged")
        self.assertEqual(self.waits(new), {"stopped": v1.GROUP_WAIT_BURIED})
        self.expect_drained(new, "", "held", "reserved")
        delayed = new.jobs("mail", v1.JOB_STATE_DELAYED)
        self.assertEqual([(job.group, job.body) for job in delayed],
                         [("retry", b"1"), ("retry", b"2"), ("retry", b"3")])
        self.expect_other_queues(new)

    def test_both_kinds_of_restore_keep_overrides(self) -> None:
        def overrides(server: Server) -> dict[str, Any]:
            groups = server.call("ListGroups", queue="mail", only_overridden=True).groups
            return {group.name: group.overrides for group in groups}

        old = self.lab.start("old", "--shards", "2").wait_ready()
        old.enqueue("mail", *({"group": name} for name in ("paused", "narrow") * 2))
        old.reserve("mail", 1)
        for name, own in (("paused", {"paused": True}), ("narrow", {"max_reserved": 1}),
                          ("jobless", {"max_reserved": 0, "max_rate": {}})):
            old.call("UpdateGroup", queue="mail", group=name, overrides=own)
        digest = self.lab.back_up(old, "backup")["digest"]
        (shown,) = self.lab.ask("backup", "show", "backup", "--queues")["queues"]
        self.assertEqual((shown["overridden_groups"], shown["paused_groups"]), (3, 1))

        whole = self.lab.restore("backup", "whole")
        self.assertEqual(self.lab.back_up(whole, "again")["digest"], digest)
        running = self.lab.start("running", "--shards", "1").wait_ready()
        restore = ("backup", "restore", "backup", "--endpoint", running.address, "--queue", "mail")
        self.assertIn("paused again", self.lab.run(*restore)[1])
        for server in whole, running:
            self.assertEqual(overrides(server), overrides(old))
            self.assertEqual([job.group for job in server.reserve("mail", 9)], ["narrow"])

        # A second run leaves newer overrides alone, and the digest notices them.
        for server in old, running:
            server.call("UpdateGroup", queue="mail", group="narrow", overrides={"max_reserved": 7})
        self.lab.run(*restore)
        self.assertEqual(overrides(running), overrides(old))
        self.assertNotEqual(self.lab.back_up(old, "changed")["digest"], digest)

    def test_full_group_leaves_out_only_its_own_jobs(self) -> None:
        old = self.lab.start("old", "--shards", "1").wait_ready()
        for _ in range(3):
            old.enqueue("mail", *[{"group": "big"}] * 400)
        old.enqueue("mail", {"group": "small"})
        old.call("UpdateQueue", queue={"name": "mail", "group_max_jobs": 1})
        old.call("UpdateGroup", queue="mail", group="big", overrides={"max_jobs": 2})
        self.lab.back_up(old, "backup")
        running = self.lab.start("running", "--shards", "1").wait_ready()
        restore = ("restore", "backup", "--endpoint", running.address, "--queue", "mail")

        def ready() -> list[int]:
            return [group.ready for group in running.call("ListGroups", queue="mail").groups]

        self.refused("'big' is full: its limit is 2 jobs", *restore)
        self.assertEqual(ready(), [2, 1])
        self.assertEqual(running.call("GetQueue", name="mail").group_max_jobs, 1)
        running.call("UpdateGroup", queue="mail", group="big", overrides={"max_jobs": 0})
        self.lab.run("backup", *restore)
        self.assertEqual(ready(), [1200, 1])


if __name__ == "__main__":
    print(f"HOLDFAST_SEED={SEED}", flush=True)
    unittest.main()
