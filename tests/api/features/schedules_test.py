"""Recurring jobs on one node."""

import base64
import glob
import os
import pathlib
import shutil
import tempfile
import time
import unittest
from typing import Any
from unittest import mock

from tests.api.features.feature_node import FeatureNode
from tests.api.features.job_times import seconds, tick_time
from tests.api.http.http_node import JSON
from tests.harness.wait import PATIENCE_S

DAY_S = 86_400


def timestamp(since_1970: int) -> str:
    return time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(since_1970))


class SchedulesTest(unittest.TestCase):
    def setUp(self) -> None:
        # The node must not need the machine's zone files.
        self.node = FeatureNode(self, ["env", "TZDIR=/nonexistent"])
        self.node.wait_ready()

    def test_an_interval_counts_from_its_start(self) -> None:
        node = self.node

        def put(status: int = 200, job: Any = None, **timing: Any) -> Any:
            return node.schedules("PutSchedule", status, queue="q", name="s", job=job,
                                  timing={"every": "7d", **timing})

        job = {"keep_finished": "60s", "max_delay": "5s", "dedup_key": "k", "on_repeat": "replace"}
        saved = put(job=job, start_time="2100-01-01T09:00:00.0019Z")
        start = "2100-01-01T09:00:00.001Z"
        self.assertEqual([tick["time"] for tick in saved["ticks"][:2]],
                         [start, "2100-01-08T09:00:00.001Z"])
        schedule = saved["schedule"]
        self.assertEqual((schedule["timing"]["start_time"], schedule["next_time"]), (start, start))
        self.assertEqual((schedule["job"]["keep_finished"], schedule["job"]["max_delay"]),
                         ("60s", "5s"))
        self.assertEqual(node.schedules("PreviewSchedule", timing=schedule["timing"])["ticks"],
                         saved["ticks"])
        past = int(time.time()) - 15 * DAY_S
        schedule = put(start_time=timestamp(past))["schedule"]
        self.assertEqual(seconds(schedule["next_time"]), past + 21 * DAY_S)
        self.assertEqual(node.take_ticks("q"), [])
        put(job={"keep_finished": "1h"}, every="1s", start_time="2020-01-01T00:00:00.25Z")
        (ticked,) = node.reserve("q", PATIENCE_S)
        self.assertEqual((tick_time(ticked) % 1, ticked["keeps_record"]), (0.25, True))
        for wrong in ("1969-12-31T23:59:59Z", "2200-01-01T00:00:00Z"):
            self.assertIn("1970 to 2199", put(400, start_time=wrong)["message"])
        self.assertIn("only to an interval",
                      put(400, every=None, cron="@daily", start_time=start)["message"])
        self.assertIn("job.run_at", put(400, job={"run_at": start})["message"])

    def test_life_of_a_schedule(self) -> None:
        node = self.node
        self.assertEqual(
            node.text("schedule preview --cron '30 2 * * *' --time-zone Europe/Berlin "
                      "--after 2024-03-30 --count 2"),
            "Sat 2024-03-30 02:30:00 CET\nSun 2024-03-31 03:00:00 CEST\n")
        put = "schedule set leap --queue q --cron '0 3 29 feb *' --time-zone asia/tokyo"
        first = node.answer(f"{put} old")
        self.assertTrue(first["created"])
        self.assertEqual(first["timing"]["time_zone"], "Asia/Tokyo")
        self.assertIn("-02-28T18:00:00", first["next_time"])
        self.assertEqual(node.answer(f"{put} old"), {**first, "created": False})

        node.answer("schedule pause leap")
        self.assertTrue(node.answer(f"{put} --priority 7 --attribute a=b 'new\x1b'")["paused"])
        self.assertIn("new\\x1b", node.text("schedule get leap"))
        runs = [node.schedules("RunSchedule", queue="q", name="leap", request_id="r")["job_id"]
                for _ in range(2)]
        (job,) = node.reserve("q", jobs=5)
        self.assertEqual(runs, [job["id"]] * 2)
        self.assertEqual((base64.b64decode(job["body"]), job["priority"]), (b"new\x1b", 7))
        self.assertLess({("a", "b"), ("holdfast.schedule", "leap")}, job["attributes"].items())
        self.assertEqual(node.answer("schedule resume leap")["next_time"], first["next_time"])

        self.assertIn("empty", node.text("schedule delete ''", 2))
        node.answer("schedule set leap --queue other --every 366d")
        self.assertIn("2 queues", node.text("schedule delete leap", 2))
        node.answer("schedule delete leap --queue q")
        self.assertIn("SCHEDULE_NOT_FOUND", node.text("schedule pause leap --queue q", 1))
        node.call("DeleteQueue", name="other")
        self.assertEqual(node.answer("schedule list"), [])

    def test_pages_cover_all_shards_in_order(self) -> None:
        keys = [(queue, name) for queue in "abcde" for name in "xy"]
        for queue, name in keys:
            self.node.schedules("PutSchedule", queue=queue, name=name, timing={"cron": "@yearly"})
        listed, token = [], ""
        for _ in keys:
            page = self.node.schedules("ListSchedules", page_size=3, page_token=token)
            listed += [(row["queue"], row["name"]) for row in page["schedules"]]
            if not (token := page.get("next_page_token")):
                break
        self.assertEqual(listed, keys)
        self.assertEqual(len(self.node.answer("schedule list --queue c")), 2)

    def test_token_sees_only_its_queues(self) -> None:
        node = self.node
        for queue in ("a", "b", "mine", "z"):
            node.answer(f"schedule set n --queue {queue} --cron @yearly")
        admin = node.text("token create root --allow admin").strip()
        with mock.patch.dict(os.environ, HOLDFAST_TOKEN=admin):
            token = node.text("token create reader --allow inspect:mine").strip()
        with mock.patch.dict(os.environ, HOLDFAST_TOKEN=token):
            self.assertEqual(node.answer("schedule get n")["queue"], "mine")
            self.assertIn("NOT_PERMITTED", node.text("schedule pause n", 1))
        page = node.request("POST", "/v1/Schedules/ListSchedules", b'{"page_size": 1}',
                            {**JSON, "Authorization": f"Bearer {token}"})[1]
        self.assertIn('"mine:n"', page)

    def test_errors_name_the_field(self) -> None:
        good = {"queue": "q", "name": "n", "timing": {"every": "1s"}}
        faults: list[tuple[str, dict[str, Any]]] = [
            ("name", {"name": "a b"}),
            ("timing", {"timing": {}}),
            ("timing", {"timing": {"cron": "@daily", "every": "1s"}}),
            ("timing.cron", {"timing": {"cron": "0 0 30 2 *"}}),
            ("timing.every", {"timing": {"every": "0s"}}),
            ("timing.time_zone", {"timing": {"cron": "@daily", "time_zone": str(self.node.log)}}),
            ("grace", {"grace": "-1s"}),
            ("missed", {"missed": 9}),
            ("job.body", {"job": {"body": "AAAA" * 22_000}}),
            ("job.attributes", {"job": {"attributes": {str(n): "" for n in range(31)}}}),
            ("job.attributes", {"job": {"attributes": {"holdfast.tick": ""}}}),
            ("job.dedup_key", {"job": {"dedup_key": "k"}, "no_overlap": True}),
        ]
        for field, fault in faults:
            self.assertIn(repr(field), str(self.node.schedules("PutSchedule", 400, **good | fault)))
        self.node.schedules("PreviewSchedule", 400,
                            timing={"cron": "* 2 25-31 3 */7", "time_zone": "Europe/Berlin"})
        self.node.schedules("ListSchedules", 400, page_token="nonsense")
        self.assertIn("--cron", self.node.text("schedule set n --queue q", 2))
        self.assertEqual(self.node.answer("schedule list"), [])

    def test_pasted_lines_are_understood_or_explained(self) -> None:
        node = self.node
        for command in ("preview", "set n --queue q"):
            for line in ("0 10 * * ? *", "cron(0 10 * * ? *)", "0 10 * * * /usr/bin/backup"):
                self.assertIn("write '0 10 * * *'",
                              node.text(f"schedule {command} --cron '{line}'", 1))
        self.assertEqual(node.answer("schedule list"), [])
        put = "schedule set n --queue q --cron 'CRON_TZ=asia/tokyo 0 3 * * *'"
        for flags in ("", "--time-zone Asia/Tokyo"):
            self.assertEqual(node.answer(f"{put} {flags}")["timing"],
                             {"cron": "0 3 * * *", "time_zone": "Asia/Tokyo"})
        self.assertIn("names Asia/Tokyo", node.text(f"{put} --time-zone Europe/Rome", 1))
        self.assertIn("'Mars'", node.text("schedule preview --cron 'TZ=Mars @daily'", 1))

    def test_last_day_of_the_month_and_wrapping_ranges(self) -> None:
        node = self.node
        self.assertEqual(node.text("schedule preview --cron '0 9 L * *' --after 2028-02-01 "
                                   "--count 1"), "Tue 2028-02-29 09:00:00 UTC\n")
        node.answer("schedule set q --queue q --cron '* * * 2-1,L * *'")
        node.await_count("q", "run_count", 1)
        runs = node.answer("schedule pause q")["run_count"]
        node.restart().wait_ready()
        node.answer("schedule resume q")
        node.await_count("q", "run_count", runs + 1)

    def test_ticks_continue_after_an_overlap_and_a_full_queue(self) -> None:
        node = self.node
        node.answer("queue set full --max-jobs 1")
        node.answer("schedule set full --queue full --every 1s")
        node.answer("schedule set slow --queue slow --every 1s --no-overlap")
        jobs = {queue: node.reserve(queue, PATIENCE_S)[0] for queue in ("full", "slow")}
        self.assertEqual(node.answer("schedule run slow"),
                         {"job_id": int(jobs["slow"]["id"]), "skipped": True})
        self.assertIn("QUEUE_FULL_JOBS", node.text("schedule run full", 1))
        self.assertNotIn("RetryInfo",
                         str(node.schedules("RunSchedule", 507, queue="full", name="full")))
        node.await_count("slow", "skipped_count", 1)
        node.await_count("full", "missed_count", 1)
        for queue, job in jobs.items():
            self.assertEqual(node.reserve(queue), [])
            node.call("Delete", leases=[job["lease"]])
        for queue, job in jobs.items():
            (following,) = node.reserve(queue, PATIENCE_S)
            self.assertGreaterEqual(tick_time(following), tick_time(job) + 2)


class SystemZonesTest(unittest.TestCase):
    def test_newer_zones_apply_and_bad_files_fall_back(self) -> None:
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        (folder / "tzdata.zi").write_text("# version 2999a\n")
        (folder / "Europe").mkdir()
        tokyo = shutil.copy("/usr/share/zoneinfo/Asia/Tokyo", folder / "Europe/Berlin")
        tzif = pathlib.Path(tokyo).read_bytes()
        (folder / "Europe/Paris").write_bytes(tzif[:-20])
        (folder / "Europe/Oslo").write_bytes(tzif.replace(b"\nJST-9", b"\n!!!!!"))
        node = FeatureNode(self, ["env", f"TZDIR={folder}"]).wait_ready()
        for city, zone in {"Berlin": "JST", "Paris": "CET", "Oslo": "CET", "Rome": "CET"}.items():
            self.assertEqual(node.text(f"schedule preview --cron @daily --time-zone Europe/{city} "
                                       "--after 2024-01-01 --count 1"),
                             f"Tue 2024-01-02 00:00:00 {zone}\n")
        self.assertIn("time zones, release 2999a", node.log.read_text())
        self.assertIn("\ntime zones: 2999a\n", node.text("cluster status"))


class ClockTest(unittest.TestCase):
    def start_with_clock(self, offset_s: int) -> FeatureNode:
        """The clock is right again after a restart."""
        (library,) = glob.glob("/usr/lib/*/faketime/libfaketimeMT.so.1")
        with mock.patch.dict(os.environ, LD_PRELOAD=library, FAKETIME=f"{offset_s:+}",
                             FAKETIME_DONT_FAKE_MONOTONIC="1"):
            node = FeatureNode(self)
        node.wait_ready()
        return node

    def test_outage_of_1000_ticks(self) -> None:
        kept = {"one": 1, "none": 0, "all": 1000}
        # An interval of about a day whose ticks are hours away from now.
        now = int(time.time())
        every = next(n for n in range(DAY_S, 2 * DAY_S) if n / 4 < now % n < n / 2)
        node = self.start_with_clock(-1000 * every)
        for missed in kept:
            node.answer(f"schedule set {missed} --queue {missed} --every {every}s "
                        f"--missed {missed}")
        node.kill()
        # As after a reboot, only the wall clock can tell how long the node was down.
        (node.data / "clock.json").unlink(missing_ok=True)
        node.start()
        node.wait_ready()
        ticks = [(now // every + n) * every for n in range(-999, 1)]
        for missed, runs in kept.items():
            node.await_count(missed, "run_count", runs)
            node.await_count(missed, "missed_count", 1000 - runs)
            self.assertEqual(node.take_ticks(missed), ticks[1000 - runs:])

    def test_resume_and_set_repeat_no_tick_after_the_clock_was_set_back(self) -> None:
        node = self.start_with_clock(3600)
        for queue in ("resumed", "changed"):
            node.answer(f"schedule set {queue} --queue {queue} --cron '* * * * * *'")
            node.await_count(queue, "run_count", 1)
        node.stop()
        node.start()
        node.wait_ready()
        node.answer("schedule pause resumed")
        for command in ("resume resumed", "set changed --queue changed --cron '*/2 * * * * *'"):
            saved = node.answer(f"schedule {command}")
            self.assertGreater(seconds(saved["next_time"]), seconds(saved["last_time"]))

    def test_cron_follows_the_wall_clock_when_the_clusters_time_differs(self) -> None:
        node = self.start_with_clock(DAY_S)
        node.stop()
        node.start()
        node.wait_ready()
        saved = node.answer("schedule set q --queue q --cron '* * * * * *'")
        (job,) = node.reserve("q", PATIENCE_S)
        self.assertEqual(tick_time(job), seconds(saved["next_time"]))
        self.assertAlmostEqual(tick_time(job), time.time(), delta=PATIENCE_S)

    def test_start_and_run_at_are_wall_times_when_the_clusters_time_differs(self) -> None:
        node = self.start_with_clock(DAY_S)
        node.restart().wait_ready()
        soon = int(time.time()) + 3600
        timing = {"every": "7d", "start_time": timestamp(soon)}
        saved = node.schedules("PutSchedule", queue="q", name="s", timing=timing)["schedule"]
        (added,) = node.call("Enqueue", queue="q", jobs=[{"run_at": timestamp(soon)}])["results"]
        for shown in (saved["next_time"],
                      node.schedules("PreviewSchedule", timing=timing)["ticks"][0]["time"],
                      node.call("Peek", job_id=added["job_id"])["job"]["ready_time"]):
            self.assertAlmostEqual(seconds(shown), soon, delta=PATIENCE_S)


if __name__ == "__main__":
    unittest.main()
