"""Uses every feature of a library across the death of the leader. CONTRACT.md has the roles.

Handlers wait at a gate while the leader is frozen. The gate opens, so verdicts and calls go to a
node that will never answer. Then that node is killed, and each must take effect exactly once.
"""

import base64
import datetime
import json
import re
import signal
import time

from tests.clients.endings import TIMEOUT
from tests.clients.stage import TEXT, Driver, Json, Stage, accepted, await_events, data_of
from tests.harness.wait import PATIENCE_S, wait_until

QUEUE, NEXT, STOPPING, HURRIED = "features", "features.next", "stopping", "hurried"
SLOTS = 32
HOUR_S = 3600
HOLD_S = 1800
BACKOFF_S = 24 * HOUR_S
# For each kind: the job's state, its failures, and whether a failure record has the job's text.
ENDINGS = {
    "ok": ("FINISHED", 0, False),
    "progress": ("FINISHED", 0, False),
    "describe": ("FINISHED", 0, False),
    "rescue": ("FINISHED", 0, False),
    "chain": ("FINISHED", 0, False),
    "chain_fail": ("DELAYED", 1, False),
    "fail": ("DELAYED", 1, True),
    "retry": ("DELAYED", 1, True),
    "snooze": ("DELAYED", 0, False),
    "bury": ("BURIED", 0, True),
    "hold_group": ("READY", 0, False),
    "hold_queue": ("READY", 0, False),
}


def seconds_until(timestamp: str) -> float:
    return datetime.datetime.fromisoformat(timestamp).timestamp() - time.time()


def is_in(seconds: float, timestamp: str) -> bool:
    """Allows for ten minutes that have passed since, and for the clocks' rounding."""
    return -600 < seconds_until(timestamp) - seconds < 5


def result_of(job: Json) -> str:
    result = job["end"]["result"]
    assert result["format"] == "RESULT_FORMAT_JSON", job
    return json.loads(base64.b64decode(result["value"]))["text"]


class Features:
    """One worker and two producers of QUEUE. Call the methods in their order."""

    def __init__(self, stage: Stage) -> None:
        self.stage, self.gate = stage, stage.folder / "gate"
        self.worker = stage.start("serve", QUEUE)
        self.driver, self.waiter = (Driver(stage.start("drive", QUEUE)) for _ in range(2))
        self.tasks = {kind: stage.task(kind, self.gate) for kind in ENDINGS}
        self.ordered = [stage.task("ok", self.gate) for _ in range(5)]
        self.summary, self.tick = stage.task("summary"), stage.task("ok")

    def bring_to_gate(self) -> None:
        self.ids = {kind: int(self.driver.ask("enqueue", data=task, group=kind,
                                              attributes={"note": TEXT})["id"])
                    for kind, task in self.tasks.items()}
        items = [{"data": task, "group": TEXT} for task in self.ordered]
        self.ordered_ids = self.driver.ask("many", items=items)["ids"]
        self.driver.ask("schedule", name="yearly", cron="0 3 29 2 *", time_zone="Asia/Tokyo",
                        data=self.tick)
        self.awaited = self.waiter.send("wait", id=self.ids["progress"])
        await_events(self.worker, "start", len(ENDINGS) + 1)
        seen = await_events(self.waiter.program, "progress", 1)[0]
        for progress in (seen, self.stage.job(self.ids["progress"])["progress"]):
            assert (progress["fraction"], progress["text"]) == (0.5, TEXT), progress

    def open_gate(self) -> None:
        items = [{"data": self.stage.task(kind)} for kind in ("ok", "bury", "ok")]
        self.batched = self.driver.send("batch", name="rows", items=items, data=self.summary)
        self.gate.touch()
        await_events(self.worker, "after", len(ENDINGS) + 1)

    def check_verdicts(self) -> None:
        jobs = {kind: self.stage.settled(job_id) for kind, job_id in self.ids.items()}
        for kind, (state, failures, has_text) in ENDINGS.items():
            job = jobs[kind]
            assert (job["state"], job["failures"]) == (f"JOB_STATE_{state}", failures), (kind, job)
            if has_text:
                (record,) = job["failure_records"]
                assert TEXT in record["message"], (kind, record)
        for kind in ("retry", "snooze"):
            assert is_in(HOUR_S, jobs[kind]["ready_time"]), jobs[kind]
        assert seconds_until(jobs["fail"]["ready_time"]) > 2 * HOUR_S, jobs["fail"]
        assert result_of(jobs["ok"]) == TEXT, jobs["ok"]
        described = result_of(jobs["describe"])
        assert described == f"{self.ids['describe']} {QUEUE} 1 describe {TEXT}", described

    def check_and_end_holds(self) -> None:
        (group,) = self.stage.call("ListGroups", queue=QUEUE, name="hold_group")["groups"]
        assert group["wait"] == "GROUP_WAIT_HOLD" and is_in(HOLD_S, group["wait_end_time"]), group
        queue = self.stage.call("GetQueue", name=QUEUE)
        assert is_in(HOLD_S, queue["hold_end_time"]), queue
        self.stage.call("DeleteJobs", job_ids=[self.ids["hold_queue"], self.ids["hold_group"]])
        self.stage.call("ResumeQueue", queue=QUEUE)

    def check_workflows(self) -> None:
        accepted(self.batched())
        assert result_of(self._finished(self.summary)) == "2/1/3"
        (follow_up,) = wait_until(lambda: self.stage.jobs(NEXT, "READY"), "the follow-up")
        assert (data_of(follow_up), follow_up["group"]) == (self.tasks["chain"], TEXT), follow_up
        assert [data_of(self.stage.settled(one)) for one in self.ordered_ids] == self.ordered

    def check_waits(self) -> None:
        assert accepted(self.awaited())["text"] == TEXT
        assert self.waiter.ask("call", data=self.stage.task("ok"))["text"] == TEXT
        self.vetoed = self.stage.task("veto", text="not today")
        answer = self.waiter.send("call", data=self.vetoed)()
        assert "not today" in answer.get("error", ""), answer

    def check_schedule(self) -> None:
        (schedule,) = self.stage.call("Schedules/ListSchedules", queue=QUEUE)["schedules"]
        assert schedule["next_time"].endswith("-02-28T18:00:00Z"), schedule
        self.stage.call("Schedules/RunSchedule", queue=QUEUE, name="yearly", request_id="tick")
        self._finished(self.tick)
        self.driver.ask("unschedule", name="yearly")
        assert not self.stage.call("Schedules/ListSchedules", queue=QUEUE)["schedules"]

    def check_runs(self) -> None:
        """Each job ran once, inside the middleware, and those of a group ran in their order."""
        self.worker.ask_to_stop()
        assert self.worker.end(PATIENCE_S) == 0
        runs: dict[int, list[str]] = {}
        for event in self.worker.events:
            runs.setdefault(event["n"], []).append(event["event"])
        assert len(runs) == self.stage.count(QUEUE, "total_enqueued"), runs
        assert runs.pop(self.vetoed["n"]) == ["before"]
        assert all(run == ["before", "start", "end", "after"] for run in runs.values()), runs
        numbers = [task["n"] for task in self.ordered]
        assert [n for n in runs if n in numbers] == numbers, runs
        for driver in (self.driver, self.waiter):
            driver.program.end_of_input()
            assert driver.program.end(PATIENCE_S) == 0

    def _finished(self, task: Json) -> Json:
        (job,) = wait_until(lambda: [job for job in self.stage.jobs(QUEUE, "FINISHED")
                                     if data_of(job) == task], f"the end of {task}")
        return job


def create_queues(stage: Stage) -> None:
    policy = {"max_attempts": 5, "backoff_min": f"{BACKOFF_S}s", "backoff_max": f"{BACKOFF_S}s"}
    for name in (QUEUE, NEXT, STOPPING, HURRIED):
        stage.call("UpdateQueue", queue={"name": name, "retry_policy": policy,
                                         "keep_finished": "1h", "group_max_reserved": 1})


def check(stage: Stage) -> None:
    """Leaves the stage with two of its three nodes."""
    create_queues(stage)
    last_gate = stage.folder / "last gate"
    stage.add(STOPPING, [stage.task("ok", last_gate) for _ in range(SLOTS + 3)])
    stopping, hurried = stage.start("serve", STOPPING), stage.start("hurry", HURRIED)
    features = Features(stage)
    features.bring_to_gate()
    await_events(stopping, "start", SLOTS)
    stopping.ask_to_stop()
    (late,) = stage.add(HURRIED, [{"n": 0, "kind": "give_up", "ms": 0}])
    await_events(hurried, "start", 1)

    leader = stage.leader()
    leader.signal(signal.SIGSTOP)
    features.open_gate()
    leader.kill()

    features.check_verdicts()
    features.check_and_end_holds()
    features.check_workflows()
    features.check_waits()
    features.check_schedule()
    features.check_runs()
    (record,) = stage.settled(late)["failure_records"]
    assert re.search(TIMEOUT, f"{record['type']}: {record['message']}"), record

    # This worker has lost its node after SIGTERM. It must settle its jobs, and take no others.
    last_gate.touch()
    assert stopping.end(PATIENCE_S) == 0
    counts = [stage.count(STOPPING, name) for name in ("total_deleted", "ready", "total_failed")]
    assert counts == [SLOTS, 3, 0], f"deleted, ready and failed after a graceful stop: {counts}"
