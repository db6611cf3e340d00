"""Opens the recorded data directories and backups in which every feature is in use.

    tests/data/features_test.py HOLDFAST

The node's clock is set to the time of the recording, so that even leases and holds are still there.
"""

import json
import os
import pathlib
import sys
import unittest
from unittest import mock

from tests.data.json_node import JsonNode, Refused, clock_at
from tests.data.record_features import job
from tests.data.recording import unpack
from tests.harness.process import run, temporary_folder

BINARY = str(pathlib.Path(sys.argv.pop(1)).resolve())
LEVELS = sorted(path.parent for path in pathlib.Path("tests/data").glob("level*/features.json"))
STOPPED = ("rate", "hold", "paused", "paused-for")


def differences(was, now, path=""):
    """Lists what has changed. A later version may show more fields, but not more items."""
    if isinstance(was, dict) and isinstance(now, dict):
        more = now.keys() - was.keys() if path in ("/queues", "/jobs") else ()
        return [f"{path}/{key} is new" for key in more] + [
            line for key in was for line in differences(was[key], now.get(key), f"{path}/{key}")]
    if isinstance(was, list) and isinstance(now, list) and len(was) == len(now):
        return [line for i, pair in enumerate(zip(was, now, strict=True))
                for line in differences(*pair, f"{path}/{i}")]
    return [] if was == now else [f"{path} was {was!r}, and is {now!r}"]


def end_leases(contents):
    """A restore makes reserved jobs ready, in their old places."""
    for name, jobs in contents["jobs"].items():
        counts = contents["queues"][name]["counts"]
        for one in jobs:
            if one["state"] == "JOB_STATE_RESERVED":
                one["state"] = "JOB_STATE_READY"
                for field in ("lease", "lease_duration", "lease_expire_time"):
                    one.pop(field, None)
                for count, change in (("reserved", -1), ("ready", 1),
                                      ("urgent", one["priority"] < 1024)):
                    counts[count] = str(int(counts[count]) + change)
        ready = [one for one in jobs if one["state"] == "JOB_STATE_READY"]
        ready.sort(key=lambda one: (one["priority"], int(one["id"])))
        jobs[:] = ready + [one for one in jobs if one not in ready]


class Features(unittest.TestCase):
    maxDiff = None

    def for_each_level(self, name, check):
        self.assertTrue(LEVELS)
        for level in LEVELS:
            with self.subTest(level=level.name), temporary_folder() as folder:
                unpack(level / f"{name}.tar.xz", pathlib.Path(folder))
                known = json.loads((level / f"{name}.json").read_text(encoding="utf-8"))
                check(pathlib.Path(folder), known)

    def start(self, data, known, later_s=2):
        # On the machine of the recording, the node would know the real time from this file.
        (data / "clock.json").unlink(missing_ok=True)
        node = self.enterContext(JsonNode(BINARY, data, clock_at(known["time"] + later_s)))
        node.admin_token = known["admin_token"]
        return node

    def assert_contents(self, node, contents):
        self.assertEqual(differences(contents, node.contents()), [])

    def assert_rules_still_apply(self, node, prefix, part):
        """Checks the stored state that no list shows."""
        def enqueue(one, **request):
            return node.call("Enqueue", queue=f"{prefix}.keys", jobs=[one], **request)

        for key in ("window", "waiting", "done"):
            [result] = enqueue(job("again", dedup_key=key))["results"]
            self.assertTrue(result["deduplicated"], key)
        self.assertTrue(enqueue(job("once"), request_id=f"{prefix}.once")["replayed"])
        for queue in STOPPED:
            self.assertEqual(node.call("Reserve", queues=[f"{prefix}.{queue}"])["jobs"], [], queue)

        worker, revoked = part["secrets"]["worker"], part["secrets"]["revoked"]
        self.assertTrue(node.call("GetQueue", name=f"{prefix}.keys", token=worker))
        with self.assertRaisesRegex(Refused, "NOT_PERMITTED"):
            node.call("Tokens/ListTokens", token=worker)
        with self.assertRaisesRegex(Refused, "NOT_AUTHENTICATED"):
            node.call("GetQueue", name=f"{prefix}.keys", token=revoked)

        # The task that waits for room continues.
        node.call("PurgeQueue", queue=f"{prefix}.full")
        [moved] = node.wait_until(lambda: node.call("Reserve", queues=[f"{prefix}.full"])["jobs"])
        self.assertEqual(moved["body"], job("moved")["body"])

    def settle(self, node, part):
        """Deletes the jobs that were reserved. Returns the error codes."""
        results = node.call("Delete", leases=part["leases"])["results"]
        return {result.get("error", {}).get("code", 0) for result in results}

    def test_data_directory_has_everything(self):
        def check(folder, known):
            node = self.start(folder / "node", known)
            self.assert_contents(node, known["contents"])
            self.assertEqual(known["parts"].keys(), {"stored", "logged"})
            for prefix, part in known["parts"].items():
                self.assert_rules_still_apply(node, prefix, part)
                self.assertEqual(self.settle(node, part), {0})

        self.for_each_level("features", check)

    def test_backup_restores_everything(self):
        def check(folder, known):
            for command in ("verify", "show"):
                shown = run(BINARY, "backup", command, folder / "backup", "--format", "json").stdout
                self.assertEqual(differences(known["summary"], json.loads(shown)), [])
            run(BINARY, "backup", "restore", folder / "backup", "--data-dir", folder / "node",
                env=clock_at(known["time"] + 2))
            node = self.start(folder / "node", known, later_s=10)
            end_leases(known["contents"])
            self.assert_contents(node, known["contents"])
            self.assert_rules_still_apply(node, "stored", known["parts"]["stored"])
            self.assertNotIn(0, self.settle(node, known["parts"]["stored"]))

        self.for_each_level("backup", check)

    def test_groups_need_level_6(self):
        level = pathlib.Path("tests/data/level5")
        known = json.loads((level / "features.json").read_text(encoding="utf-8"))
        folder = pathlib.Path(self.enterContext(temporary_folder()))
        unpack(level / "features.tar.xz", folder)
        node = self.start(folder / "node", known)
        node.call("Enqueue", queue="q", jobs=[{}])
        lease = node.call("Reserve", queues=["q"], lease="900s")["jobs"][0]["lease"]
        options = {"group_max_reserved": 1, "group_failure": "wait", "group_runs": True,
                   "group_max_rate": {"jobs": 1, "period": "1s"}}
        calls = [("Enqueue", {"queue": "q", "jobs": [{"group": "a"}]}),
                 ("Release", {"leases": [lease], "hold_group": "1s"}),
                 ("Schedules/PutSchedule", {"queue": "q", "name": "s", "job": {"group": "a"},
                                            "timing": {"every": "1h"}}),
                 *(("UpdateQueue", {"queue": {"name": "q", name: value}})
                   for name, value in options.items())]
        for method, request in calls:
            with self.subTest(request), self.assertRaisesRegex(Refused, "level 6.*cluster upgrade"):
                node.call(method, **request)
        self.assertEqual(node.call("ListGroups", queue="q")["groups"], [])

        with mock.patch.dict(os.environ, HOLDFAST_TOKEN=known["admin_token"]):
            node.cli("cluster", "upgrade")
        for method, request in calls:
            node.call(method, **request)
        self.assertEqual(node.call("ListGroups", queue="q")["groups"][0]["name"], "a")

    def test_extended_cron_needs_level_6_and_survives_a_restore(self):
        level = pathlib.Path("tests/data/level5")
        known = json.loads((level / "features.json").read_text(encoding="utf-8"))
        folder = pathlib.Path(self.enterContext(temporary_folder()))
        unpack(level / "features.tar.xz", folder)
        node = self.start(folder / "node", known)
        key, timing = {"queue": "q", "name": "last"}, {"cron": "0 9 L * *"}
        with self.assertRaises(Refused) as refusal:
            node.call("Schedules/PutSchedule", timing=timing, **key)
        for part in ("has L, W, #", "level 6", "cluster upgrade", "FEATURE_LEVEL_TOO_LOW"):
            self.assertIn(part, str(refusal.exception))

        with mock.patch.dict(os.environ, HOLDFAST_TOKEN=known["admin_token"]):
            node.cli("cluster", "upgrade")
            stored = node.call("Schedules/PutSchedule", timing=timing, **key)["schedule"]
            node.cli("backup", "create", folder / "backup")
        run(BINARY, "backup", "restore", folder / "backup", "--data-dir", folder / "restored",
            env=clock_at(known["time"] + 60))
        node = self.start(folder / "restored", known, later_s=70)
        restored = node.call("Schedules/GetSchedule", **key)["schedule"]
        for field in ("timing", "next_time"):
            self.assertEqual(restored[field], stored[field])

    def test_deadlines_pass_and_schedules_tick_a_year_later(self):
        def check(folder, known):
            node = self.start(folder / "node", known, later_s=366 * 86400)

            def take(queue):
                return node.call("Reserve", queues=[queue], wait="60s")["jobs"]

            for prefix, part in known["parts"].items():
                for queue in ("rate", "hold", "paused-for", "max-reserved", "retry"):
                    self.assertTrue(take(f"{prefix}.{queue}"), queue)
                self.assertTrue(node.call("GetQueue", name=f"{prefix}.paused")["paused"])
                node.wait_until(lambda prefix=prefix: node.call(
                    "Schedules/GetSchedule", queue=f"{prefix}.schedules", name="yearly",
                )["schedule"]["run_count"] == "1")
                self.assertNotIn(0, self.settle(node, part))

        self.for_each_level("features", check)


if __name__ == "__main__":
    unittest.main()
