"""Opens the recorded data directories and backups in which every feature is in use.

    tests/data/features_test.py HOLDFAST

The node's clock is set to the time of the recording, so that even leases and holds are still there.
With HOLDFAST_RELEASED set to the last release's binary, it also tests a return to that version.
"""

import concurrent.futures
import contextlib
import functools
import itertools
import json
import os
import pathlib
import re
import sys
import unittest

from tests.data import placed, secured, standbys
from tests.data.features.basics import Basics
from tests.data.features.feature import Notes
from tests.data.features.table import BACKLOG, FEATURES
from tests.data.json_node import JsonNode, Refused, clock_at
from tests.data.old_data import DATA, mark_of, served_level
from tests.data.receiver import receiving
from tests.data.recording import unpack
from tests.harness.node import Node
from tests.harness.process import run, temporary_folder

BINARY = str(pathlib.Path(sys.argv.pop(1)).resolve())
RELEASED = os.environ.get("HOLDFAST_RELEASED", "")
CHECKS_AT_ONCE = 16
# These have no jobs or options, so a node forgets them within a minute, even during a listing.
IDLE_QUEUES = re.compile(r"\w+\.(cancels-roots|limits|parts|strict-task|turns-\d+)")
# These levels have standbys and an encrypted backup.
FROM_LEVEL_7 = [path.name for path in DATA.glob("level*") if int(path.name[len("level"):]) >= 7]
# The same stored values, as 0.5.0 and later versions show them.
RENAMED = {"cancel_mode": ("CANCEL_MODE_NOW", "CANCEL_MODE_UNSPECIFIED")}


def differences(was, now, path=""):
    """Lists what has changed. A later version may show more fields, but not more items."""
    if isinstance(was, dict) and isinstance(now, dict):
        more = now.keys() - was.keys() if path in ("/queues", "/jobs") else ()
        return [f"{path}/{key} is new" for key in more] + [
            line for key in was for line in differences(was[key], now.get(key), f"{path}/{key}")]
    if isinstance(was, list) and isinstance(now, list) and len(was) == len(now):
        return [line for i, pair in enumerate(zip(was, now, strict=True))
                for line in differences(*pair, f"{path}/{i}")]
    if (was, now) == RENAMED.get(path.rpartition("/")[2]):
        return []
    return [] if was == now else [f"{path} was {was!r}, and is {now!r}"]


def without(contents, *words):
    """Leaves out the queues that have one of these words in their names."""
    def stays(queue):
        return not any(word in queue for word in words)

    kept = {part: {name: value for name, value in contents[part].items() if stays(name)}
            for part in ("queues", "jobs", "statuses", "groups") if part in contents}
    if "steps" in contents:
        ids = {job["id"] for jobs in kept["jobs"].values() for job in jobs}
        kept["steps"] = {job: steps for job, steps in contents["steps"].items() if job in ids}
    if "batches" in contents:
        kept["batches"] = [batch for batch in contents["batches"] if stays(batch["queue"])]
    return contents | kept


def end_leases(contents):
    """A restore or a recovery makes reserved jobs ready, in their old places."""
    def place(job):
        return job["priority"], int(job["id"])

    def add(counts, **changes):
        counts.update({name: str(int(counts[name]) + change) for name, change in changes.items()})

    for name, jobs in contents["jobs"].items():
        counts = contents["queues"][name]["counts"]
        for one in [one for one in jobs if one["state"] == "JOB_STATE_RESERVED"]:
            jobs.remove(one)
            one["state"] = "JOB_STATE_READY"
            for field in ("holder", "lease", "lease_duration", "lease_expire_time", "start_time"):
                one.pop(field, None)
            add(counts, reserved=-1, ready=1, urgent=one["priority"] < 1024)
            # With back_after_attempts, the other ready jobs are not in the order of their ids.
            jobs.insert(sum(other["state"] == "JOB_STATE_READY" and place(other) < place(one)
                            for other in jobs), one)
        for group in contents.get("groups", {}).get(name, []):
            if group["reserved"] == "0":
                continue
            oldest = next(one for one in jobs if one["group"] == group["name"])
            group.update(oldest_job_id=oldest["id"], oldest_job_create_time=oldest["create_time"])
            add(group, ready=int(group["reserved"]), reserved=-int(group["reserved"]))
            # A pause stays. A group that only yields (group_balance) has not waited at all.
            if group["wait"] in ("GROUP_WAIT_LIMIT", "GROUP_WAIT_RUN"):
                group["wait"] = "GROUP_WAIT_UNSPECIFIED"
                for field in ("holding_job_id", "wait_end_time"):
                    group.pop(field, None)
                add(counts, waiting_groups=-1)


class Case(unittest.TestCase):
    maxDiff = None

    def setUp(self):
        self.stack = self.enterContext(contextlib.ExitStack())

    def for_each_level(self, name, check, pattern="level*"):
        levels = sorted(path.parent for path in DATA.glob(f"{pattern}/{name}.json"))
        self.assertTrue(levels)
        for level in levels:
            self.recording = level
            with (self.subTest(level=level.name), temporary_folder() as folder,
                  receiving() as self.receiver, contextlib.ExitStack() as self.stack):
                self.receiver.recover()
                unpack(level / f"{name}.tar.xz", pathlib.Path(folder))
                known = json.loads((level / f"{name}.json").read_text(encoding="utf-8"))
                check(pathlib.Path(folder), known)

    def start(self, data, known, later_s=2, binary=BINARY):
        # On the machine of the recording, the node would know the real time from this file.
        (data / "clock.json").unlink(missing_ok=True)
        node = self.stack.enter_context(JsonNode(binary, data, clock_at(known["time"] + later_s)))
        node.admin_token = known["admin_token"]
        self.assert_level(node)
        return node

    def assert_level(self, node):
        """Old data has risen by itself, but no further than it must."""
        self.assertEqual(node.call("Cluster/GetCluster")["feature_level"],
                         served_level(self.recording))

    def assert_contents(self, node, contents, restored=False):
        # A node pushes some jobs as soon as it starts, and a restored one ends the cancelled jobs.
        changing = (".busy-", ".cancels") if restored else (".busy-",)
        now = node.wait_until(node.contents, "the contents", ignore=Refused)
        was = without(contents, *changing)
        for name in was["queues"].keys() - now["queues"].keys():
            if IDLE_QUEUES.fullmatch(name) and not was["jobs"][name]:
                del was["queues"][name], was["jobs"][name]
        self.assertEqual(differences(was, without(now, *changing)), [])

    def check_features(self, node, known, method="check", restored=False):
        """Checks the stored state that no list shows, and that the work goes on."""
        checks = {}
        # Each has its own queues, and mostly waits for the node's next try.
        with concurrent.futures.ThreadPoolExecutor(CHECKS_AT_ONCE) as pool:
            for prefix, part in known["parts"].items():
                later = {FEATURES[name]: notes for name, notes in part.get("features", {}).items()}
                basics = {Basics: part} if part.keys() - {"features"} else {}
                for feature, notes in (basics | later).items():
                    check = getattr(feature(node, prefix, self.receiver, restored=restored), method)
                    checks[f"{prefix} {feature.__name__}"] = pool.submit(check, notes)
        for name, check in checks.items():
            with self.subTest(name):
                check.result()


class Backlog(Case):
    """Unfinished work drains after a change of version, before and after `cluster upgrade`."""

    def check_each_copy(self, upgrade):
        sizes = {}

        def check(folder, known, copy):
            if copy == "new":
                run(BINARY, "backup", "restore", folder / "backup", "--data-dir", folder / copy,
                    env=clock_at(known["time"] + 2))
            restored = copy != "node"
            if restored:
                end_leases(known["contents"])
            node = self.start(folder / copy, known, later_s=10)
            if upgrade:
                node.cli("cluster", "upgrade")
                node.restart().wait_ready()
            self.assert_contents(node, known["contents"], restored)
            node.cli("backup", "create", folder / "before")
            self.check_features(node, known, restored=restored)
            node.wait_until(lambda: not node.call("Manage/ListTransit")["transits"])
            # 0.2.0's restore has changed the field in which an outbox entry now names its
            # predecessor. That must not add a predecessor to the follow-ups that arrive.
            size = node.call("GetQueue", name="backlog.step-full")["counts"]["bytes"]
            self.assertEqual(sizes.setdefault(known["time"], size), size)
            node.cli("backup", "create", folder / "after")  # A backup audits the state.

        # The release has restored the second copy, and this build restores the third.
        for copy in ("node", "restored", "new"):
            with self.subTest(copy=copy):
                self.for_each_level("backlog", functools.partial(check, copy=copy))

    def test_it_drains_before_the_upgrade(self):
        self.check_each_copy(upgrade=False)

    def test_it_drains_after_the_upgrade(self):
        self.check_each_copy(upgrade=True)

    @unittest.skipUnless(RELEASED, "HOLDFAST_RELEASED is not set")
    def test_the_release_opens_it_again_until_the_upgrade(self):
        def check(folder, known, drains, end):
            node = self.start(folder / "node", known)
            # This build stores each feature once more, at the release's level.
            known["parts"]["again"] = {"features": {
                name: FEATURES[name](node, "again", self.receiver).fill() for name in BACKLOG}}
            if drains:
                self.check_features(node, known)
            contents = node.contents()
            end(node)
            node.binary = os.path.abspath(RELEASED)
            node.start().wait_ready()
            self.assertEqual(differences(node.contents(), contents), [])
            if not drains:
                self.check_features(node, known)
            node.binary = BINARY
            node.restart().wait_ready().cli("cluster", "upgrade")
            node.binary = os.path.abspath(RELEASED)
            self.assertNotEqual(node.restart().wait(), 0)
            self.assertIn("feature level", node.log_tail())

        for drains, end in itertools.product((False, True), (JsonNode.kill, JsonNode.stop)):
            with self.subTest(drains=drains, end=end.__name__):
                self.for_each_level("backlog", functools.partial(check, drains=drains, end=end))


class Features(Case):
    def test_data_directory_has_everything(self):
        def check(folder, known):
            node = self.start(folder / "node", known)
            self.assert_contents(node, known["contents"])
            self.assertEqual(known["parts"].keys(), {"stored", "logged"})
            self.check_features(node, known)

        self.for_each_level("features", check)

    def test_placed_cluster_has_everything(self):
        def check(folder, known):
            for clock in folder.glob("*/clock.json"):
                clock.unlink()
            nodes = placed.start(self.stack, BINARY, folder, clock_at(known["time"] + 10))
            # The drained node has no data, so it forwards every call.
            node = nodes[placed.DRAINED - 1]
            node.admin_token = known["admin_token"]
            self.assert_level(node)
            self.assertEqual(placed.settled(node), known["placement"])
            self.assert_contents(node, known["contents"])
            placed.check_a_shard_can_return(node)
            self.check_features(node, known)

        self.for_each_level("placed", check)

    def check_restore(self, folder, known, summary, *backup):
        for command in ("verify", "show"):
            shown = run(BINARY, "backup", command, *backup, "--format", "json").stdout
            self.assertEqual(differences(summary, json.loads(shown)), [])
        run(BINARY, "backup", "restore", *backup, "--data-dir", folder / "node",
            "--resume-pushing", env=clock_at(known["time"] + 2))
        node = self.start(folder / "node", known, later_s=10)
        end_leases(known["contents"])
        self.assert_contents(node, known["contents"], restored=True)
        self.check_features(node, known, restored=True)

    def test_backup_restores_everything(self):
        def check(folder, known):
            self.check_restore(folder, known, known["summary"], folder / "backup")

        self.for_each_level("backup", check)

    def test_encrypted_backup_restores_everything(self):
        def check(folder, known):
            self.check_restore(folder, known, known["encrypted_summary"], folder / "encrypted",
                               "--backup-key-file", folder / "encrypted.key")

        for level in FROM_LEVEL_7:
            self.for_each_level("backup", check, level)

    def test_deadlines_pass_and_schedules_tick_a_year_later(self):
        def check(folder, known):
            node = self.start(folder / "node", known, later_s=366 * 86400)
            self.check_features(node, known, "check_a_year_later")

        self.for_each_level("features", check)


class Standbys(Case):
    def start_member(self, data, number, known):
        (data / "clock.json").unlink(missing_ok=True)
        return standbys.start(self.stack, BINARY, data, number, clock_at(known["time"] + 10))

    def check_takes_over(self, folder, known, data):
        node = self.start_member(data, standbys.STANDBY, known).wait_ready()
        self.assert_level(node)
        end_leases(known["contents"])
        self.assert_contents(node, known["contents"], restored=True)
        self.check_features(node, known, restored=True)
        [added] = node.call("Enqueue", queue="new", jobs=[{}])["results"]
        self.assertGreater(int(added["job_id"]), 2**32)
        standbys.expect_fenced(self.start_member(folder / "2", 2, known))

    def test_standby_is_protected_again(self):
        def check(folder, known):
            nodes = [self.start_member(folder / str(number), number, known)
                     for number in standbys.ADDRESSES]
            *_, standby = [node.wait_ready() for node in nodes]
            self.assert_level(standby)
            standbys.wait_protected(standby)
            self.assert_contents(standby, known["contents"])
            self.check_features(standby, known)

        self.for_each_level("standbys", check)

    def test_standby_can_be_recovered_with_a_fence(self):
        def check(folder, known):
            data = folder / str(standbys.STANDBY)
            (data / "clock.json").unlink(missing_ok=True)
            standbys.recover(BINARY, data, clock_at(known["time"] + 2))
            self.check_takes_over(folder, known, data)

        self.for_each_level("standbys", check)

    def test_fenced_node_stays_stopped_and_recovered_standby_still_fences(self):
        def check(folder, known):
            # No other node runs yet, so only its own mark can stop it.
            standbys.expect_fenced(self.start_member(folder / "fenced", 1, known))
            self.check_takes_over(folder, known, folder / "recovered")

        self.for_each_level("standbys", check)


class Secured(Case):
    """No start has --auth, so only the recorded files can close the node."""

    def assert_stops(self, node: Node, why: str) -> None:
        self.stack.callback(node.close)
        self.assertEqual(node.wait(), 1)
        self.assertIn(why, node.log_tail())

    def check_stays_closed(self, data: pathlib.Path, known: Notes) -> None:
        (data / "clock.json").unlink(missing_ok=True)
        clock = clock_at(known["time"] + 10)
        start = functools.partial(secured.start, self.stack, BINARY, data, clock)
        self.assert_stops(start(), "requires client certificates")
        node = start(tls_client_auth="required")
        secured.wait_healthy(node)
        self.assertIn("token", node.cli("reserve", secured.QUEUE, codes=range(1, 256)).stderr)
        node.client_env["HOLDFAST_TOKEN"] = known["admin_token"]
        self.assertIn(secured.BODY, node.cli("reserve", secured.QUEUE).stdout)
        node.stop()
        self.assertEqual(mark_of(data), served_level(self.recording))
        self.assertEqual(secured.required(data), secured.SAFEGUARDS)
        self.assert_stops(Node(BINARY, data_dir=data, env=clock), "requires TLS")

    def test_either_file_keeps_the_node_closed(self) -> None:
        def check(folder: pathlib.Path, known: Notes, lost: str) -> None:
            (folder / "node" / lost).unlink()
            self.check_stays_closed(folder / "node", known)

        for lost in ("security.json", "state/SECURITY"):
            with self.subTest(lost=lost):
                self.for_each_level("secured", functools.partial(check, lost=lost))

    def test_restored_node_is_closed(self) -> None:
        def check(folder: pathlib.Path, known: Notes) -> None:
            run(BINARY, "backup", "restore", folder / "backup", "--data-dir", folder / "restored",
                env=clock_at(known["time"] + 2))
            self.check_stays_closed(folder / "restored", known)

        self.for_each_level("secured", check)


if __name__ == "__main__":
    unittest.main()
