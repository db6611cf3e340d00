"""Records of finished jobs, progress, and jobs that run at a certain time."""

import time
from typing import Any

from tests.data.features.feature import (
    DAY,
    MONTH,
    YEARS,
    Feature,
    Notes,
    bodies,
    encoded,
    expect,
    job,
)

RESULTS = {"BYTES": "\x00\x01", "TEXT": "fertig ✓", "JSON": '{"rows": 3}'}
RESULT_BYTES_MAX = 256 << 10


def result(kind: str, value: str) -> dict[str, str]:
    return {"format": f"RESULT_FORMAT_{kind}", "value": encoded(value)}


class History(Feature):
    GATES = ("History",)

    def fill(self) -> Notes:
        self._set("history", keep_finished=MONTH, keep_finished_max_jobs=500,
                  keep_finished_max_bytes=1 << 20, expiry_action="EXPIRY_ACTION_DELETE")
        done = {kind: self._finish(kind, result(kind, value)) for kind, value in RESULTS.items()}
        self._finish("lost", result("TEXT", "x" * (RESULT_BYTES_MAX + 1)))
        self._wait_for(self._enqueue("history", job("expired", ttl="0.001s"))[0], "FINISHED")
        for body in ("replaced", "successor"):
            self._enqueue("history", job(body, dedup_key="key", dedup_scope="DEDUP_SCOPE_DONE",
                                         on_repeat="ON_REPEAT_REPLACE"))
        running = self._reserve("history")
        self._settle("Touch", running, progress={"fraction": 0.4, "text": "row 200 of 500"})

        # The job or the call asks for these records, and not the queue.
        self._enqueue("records", job("purged", keep_finished=DAY))
        self._settle("Delete", self._reserve("records"))
        self._node.call("PurgeQueue", queue=self._name("records"), states=["JOB_STATE_FINISHED"])
        cancelled, _ = self._enqueue("records", job("cancelled"), job("asks", keep_finished=DAY))
        self._node.call("DeleteJobs", job_ids=[cancelled], keep_finished=MONTH)
        return {"done": done, "running": running}

    def _finish(self, body: str, outcome: dict[str, str]) -> str:
        [job_id] = self._enqueue("history", job(body, group="reports"))
        self._settle("Delete", self._reserve("history"), results=[outcome], worker="worker-2")
        return job_id

    def _end(self, job_id: str) -> Any:
        return self._node.call("WaitForJob", job_id=job_id)["job"]["end"]

    def check(self, notes: Notes) -> None:
        for kind, value in RESULTS.items():
            expect(self._end(notes["done"][kind])["result"]["value"], encoded(value))
        self._settle("Complete", self._held("history", notes["running"]),
                     result=result("TEXT", "at last"))
        expect(self._end(notes["running"]["job_id"])["result"]["value"], encoded("at last"))

        self._node.call("RerunJob", job_id=notes["done"]["JSON"])
        copy = self._next("history")
        expect((bodies([copy]), copy["group"]), (["JSON"], "reports"))

        asks = self._reserve("records")
        self._settle("Delete", asks)
        expect(self._end(asks["job_id"])["outcome"], "JOB_OUTCOME_DONE")

    def check_a_year_later(self, notes: Notes) -> None:
        self._node.wait_until(
            lambda: self._node.call("GetQueue", name=self._name("history"))["counts"]["finished"]
            == "0", "the records to expire")


class Timing(Feature):
    GATES = ("ExtendedCron", "MaxDelay", "ScheduleStarts")

    def fill(self) -> Notes:
        def moment(days: int) -> str:
            return time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(time.time() + days * 86400))

        # Each of them ticks once in the 366 days from now, and not in the first weeks.
        month = (time.gmtime().tm_mon + 5) % 12 + 1
        timings = {"last": {"cron": f"0 9 L {month} *", "time_zone": "America/New_York"},
                   "weekday": {"cron": f"0 9 15W {month} *"},
                   "third": {"cron": f"0 9 * {month} FRI#3"},
                   "wraps": {"cron": f"0 22-2 1 {month} *"},
                   "starts": {"every": f"{366 * 86400}s", "start_time": moment(200)}}
        for name, timing in timings.items():
            self._schedule(name, timing, "calendar", job=job(
                name, group="night", keep_finished=DAY, max_delay=DAY, dedup_key=name,
                dedup_scope="DEDUP_SCOPE_WAITING", on_repeat="ON_REPEAT_REPLACE"))

        self._schedule("unique", timings["last"], job=job(
            "unique", dedup_key="key", dedup_scope="DEDUP_SCOPE_DONE", on_repeat="ON_REPEAT_KEEP"))
        self._block("other-schedules")
        self._schedule("missed", {"every": "1s"}, missed="MISSED_TICKS_NONE", grace="1s", job=job(
            "missed", buried=True, dedup_key="key", dedup_scope="DEDUP_SCOPE_WINDOW",
            dedup_window=DAY))
        missed = {"queue": self._name("other-schedules"), "name": "missed"}
        self._node.wait_until(lambda: int(
            self._node.call("Schedules/GetSchedule", **missed)["schedule"]["missed_count"]))
        self._node.call("Schedules/PauseSchedule", **missed)

        self._enqueue("timed", job("at a time", run_at=moment(100)))
        self._postpone()
        return {"schedules": sorted(timings), "ready_time": self._postpone()}

    def _schedule(self, name: str, timing: dict[str, str], queue: str = "other-schedules",
                  **request: Any) -> None:
        self._node.call("Schedules/PutSchedule", queue=self._name(queue), name=name, timing=timing,
                        **request)

    def _postpone(self) -> str:
        [job_id] = self._enqueue("timed", job(
            "postponed", delay=YEARS, max_delay=MONTH, dedup_key="key",
            dedup_scope="DEDUP_SCOPE_WAITING", on_repeat="ON_REPEAT_REPLACE"))
        return str(self._peek(job_id)["ready_time"])

    def check(self, notes: Notes) -> None:
        expect(self._postpone(), notes["ready_time"])
        self._node.call("Schedules/RunSchedule", queue=self._name("calendar"), name="last")
        tick = self._next("calendar")
        expect((bodies([tick]), tick["group"], tick["keeps_record"]), (["last"], "night", True))

    def check_a_year_later(self, notes: Notes) -> None:
        self._wait_for_ready("calendar", len(notes["schedules"]))
        expect(sorted(bodies(self._take("calendar"))), notes["schedules"])
        self._wait_for_ready("timed", 2)
