"""Regular backups: the directory that --keep fills, and the metric of the last backup.

    schedule_test.py HOLDFAST
"""

import datetime
import json
import os
import pathlib
import shutil
import sys
import unittest
from typing import Any

from tests.backup.lab import Lab, add_samples
from tests.harness import overlap
from tests.harness.ports import ANY_PORT
from tests.harness.wait import PATIENCE_S, wait_until

BINARY = os.path.abspath(sys.argv.pop(1))
OLD_BACKUP = pathlib.Path("server/services/backup/testdata/corpus/format1.hfb").absolute()
FLAGS = ("--shards", "2", "--listen-http", ANY_PORT)


def start_of(backup: Any) -> int:
    return int(datetime.datetime.fromisoformat(backup["start_time"]).timestamp())


class OneNode(unittest.TestCase):
    def setUp(self) -> None:
        self.lab = self.enterContext(Lab(BINARY))
        self.node = self.lab.start("node", *FLAGS).wait_ready()
        add_samples(self.node, "mail")
        self.kept = self.lab.folder / "kept"

    def keep(self, count: int) -> str:
        return pathlib.Path(self.lab.back_up(self.node, "kept/", f"--keep={count}")["path"]).name

    def record(self, backup: object, code: int = 0) -> str:
        return self.lab.run("backup", "verify", backup, "--record",
                            "--endpoint", self.node.address, code=code)[1]

    def test_keep_deletes_only_its_own_oldest_files(self) -> None:
        names = [self.keep(2)]
        foreign = ["holdfast-before-upgrade.hfb", names[0] + ".gz", "lost+found"]
        for name in foreign:
            (self.kept / name).touch()
        names += [self.keep(2) for _ in range(3)]
        self.assertEqual(names, sorted(set(names)))
        self.assertCountEqual(os.listdir(self.kept), foreign + names[2:])
        self.assertIn(f"{names[3]}, {names[2]}", self.lab.run("backup", "show", "kept", code=2)[1])

        last = self.kept / self.keep(1)
        self.assertCountEqual(os.listdir(self.kept), [*foreign, last.name])
        self.assertEqual(last.stat().st_mode & 0o777, 0o600)
        self.assertEqual(list(self.lab.restore(last, "new").contents()), list(self.node.contents()))
        for path, count in (("kept", 0), ("kept", "3d"), ("-", 1)):
            self.lab.run("backup", "create", path, "--keep", count,
                         "--endpoint", self.node.address, code=2)

    def test_keep_refuses_the_directory_of_a_single_backup(self) -> None:
        self.lab.back_up(self.node, "kept")
        with self.assertRaisesRegex(AssertionError, "exit 1: .* is itself a backup"):
            self.keep(1)

    def test_keep_spares_backups_that_the_new_one_does_not_replace(self) -> None:
        consistent = self.kept / self.keep(1)
        shutil.copy(consistent, self.kept / "holdfast-29990101T000000Z.hfb")
        shutil.copy(OLD_BACKUP, self.kept / "holdfast-20200101T000000Z.hfb")  # another cluster
        (self.kept / "holdfast-20210101T000000Z.hfb").touch()
        _, warnings = self.lab.run("backup", "create", "kept", "--keep=1", "--stale",
                                   "--endpoint", self.node.address, "--timeout", PATIENCE_S)
        self.assertIn("(files: 4)", warnings)
        before = set(self.kept.iterdir())
        self.assertEqual(len(before), 5)
        self.keep(1)
        self.assertEqual(before - set(self.kept.iterdir()), {consistent})

    def test_failed_backup_replaces_nothing_and_does_not_count(self) -> None:
        self.lab.back_up(self.node, "kept", "--keep=1", "--no-record")
        (old,) = self.kept.iterdir()
        self.node.enqueue("large", *[{"body": bytes(1 << 20)}] * 8)
        (self.kept / ".holdfast-unfinished-1").touch()  # as a killed command leaves it
        create = ("backup", "create", "kept", "--keep", 1, "--endpoint", self.node.address)
        slow = self.lab.spawn(*create, "--rate", "128KiB", "--timeout", PATIENCE_S)
        wait_until(lambda: any(one.stat().st_size for one in self.kept.glob(".*")), ignore=OSError)
        self.assertIn("another backup is writing", self.lab.run(*create, code=1)[1])
        self.node.crash()
        self.assertIn(b"node 1 has restarted", slow.communicate(timeout=PATIENCE_S)[1])
        self.assertEqual((slow.returncode, list(self.kept.iterdir())), (1, [old]))
        self.assertEqual(self.node.last_backup(), 0)

    def test_only_a_whole_backup_of_this_cluster_counts(self) -> None:
        self.lab.back_up(self.node, "stale", "--stale")
        self.assertIn("--stale", self.record("stale", code=1))
        self.assertIn("another cluster", self.record(OLD_BACKUP, code=1))
        backup = self.lab.back_up(self.node, "whole", "--no-record")
        shutil.copytree(self.lab.folder / "whole", self.lab.folder / "cut")
        os.truncate(self.lab.folder / "cut/shard-0001.hfb", 20)
        self.record("cut", code=1)
        self.assertEqual(self.node.last_backup(), 0)
        self.record("whole")
        self.assertEqual(self.node.crash().last_backup(), start_of(backup))

    def test_time_only_rises_unless_it_is_wrong(self) -> None:
        start = start_of(self.lab.back_up(self.node, "backup"))
        file = self.node.data / "last_backup.json"
        saved = json.loads(file.read_text())
        later, far = (saved | {"start_time_micros": (start + s) * 10**6} for s in (60, 86400))
        for text, expected in ((json.dumps(later), start + 60), (json.dumps(far), 0), ("[", 0),
                               (json.dumps(later | {"cluster_id": "other"}), 0)):
            file.write_text(text)
            self.assertEqual(self.node.crash().last_backup(), expected)
            self.record("backup")
            self.assertEqual(self.node.last_backup(), expected or start)


class ThreeNodes(unittest.TestCase):
    def test_time_outlives_its_node_and_reaches_one_that_was_down(self) -> None:
        lab = self.enterContext(Lab(BINARY))
        first, second, third = lab.cluster(3, *FLAGS)
        third.kill()
        start = start_of(lab.back_up(first, "backup"))
        wait_until((second.data / "last_backup.json").exists)
        first.kill()
        second.kill()
        second.start()
        third.start()
        wait_until(lambda: third.last_backup() == start)


if __name__ == "__main__":
    overlap.main()
