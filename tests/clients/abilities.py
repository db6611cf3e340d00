"""Finds out what a library can do, and compares that with its column in the manual's table.

    python3 -m tests.clients.abilities [--write] HOLDFAST LANGUAGE PROGRAM...

CONTRACT.md describes the program. A missing ability gives the cell "no", and a wrong result raises
an error. --write puts the results into the manual.
"""

import argparse
import sys
import time
from collections.abc import Callable, Sequence

from tests.clients import ability_table, handler_endings
from tests.clients.cluster import Cluster
from tests.clients.programs import Program
from tests.clients.stage import TEXT, Driver, Json, Stage, accepted, await_events, data_of, running
from tests.harness.wait import PATIENCE_S, wait_until

QUEUE, TARGET = "abilities", "abilities.target"
CANNOT_PLAY = 4
# A wrong library starts a further job within this time.
WATCH_S = 0.5


class UnsupportedError(Exception):
    """The library lacks a call or a role."""


class Trial:
    """Each method checks one row, and returns its cell. None means yes."""

    def __init__(self, stage: Stage, holdfast: str, command: Sequence[str]) -> None:
        self.stage, self.holdfast, self.command = stage, holdfast, command
        self.driver = Driver(stage.start("drive", QUEUE))
        self.is_generic = False
        self.workers = {role: stage.start(role, role) for role in ("plain", "pair", "serve")}
        stage.call("UpdateQueue", queue={"name": "late", "keep_finished": "3600s",
                                         "retry_policy": {"backoff_min": "86400s",
                                                          "backoff_max": "86400s"}})
        stage.start("endings", "late", {"ENDINGS_SLOTS": 2, "ENDINGS_TIMEOUT_S": 1})
        row = {"cancel": "timeout", "middleware": "-", "follow_up": "-", "gate": ""}
        self.late = {handler: self.add("late", {**stage.task("ok"), **row, "handler": handler})
                     for handler in ("return", "snooze")}

    def ask(self, op: str, **fields: object) -> Json:
        answer = self.driver.ask(op, **fields)
        if answer.get("unsupported"):
            raise UnsupportedError(op)
        self.is_generic |= bool(answer.get("generic"))
        return answer

    def add(self, queue: str = QUEUE, task: Json | None = None, **spec: object) -> int:
        jobs = [{"json": task or self.stage.task("ok"), **spec}]
        return int(self.stage.call("Enqueue", queue=queue, jobs=jobs)["results"][0]["job_id"])

    def groups(self, queue: str, state: str) -> list[str]:
        return sorted(job["group"] for job in self.stage.jobs(queue, state))

    def clear(self) -> None:
        for queue in (QUEUE, TARGET):
            self.add(queue)
            self.stage.call("DeleteQueue", name=queue)
            self.stage.call("UpdateQueue", queue={"name": queue})

    def batches_and_schedules(self) -> None:
        self.ask("batch", name="b", items=[{"data": self.stage.task("ok")}],
                 data=self.stage.task("ok"))
        assert self.stage.call("GetBatch", queue=QUEUE, name="b")["state"] == "BATCH_STATE_CLOSED"
        self.ask("schedule", name="s", cron="0 3 29 2 *", time_zone="UTC",
                 data=self.stage.task("ok"))
        self.stage.call("Schedules/GetSchedule", queue=QUEUE, name="s")
        self.ask("unschedule", name="s")

    def read_jobs(self) -> None:
        task = self.stage.task("ok")
        buried = self.add(task=task, priority=7, group=TEXT, buried=True)
        job = self.ask("get_job", id=buried)
        wanted = {"state": "buried", "queue": QUEUE, "priority": 7, "group": TEXT, "failures": 0,
                  "data": task}
        assert {key: job[key] for key in wanted} == wanted, job
        # This takes more than one page.
        ready = [one for _ in range(2)
                 for one in self.stage.add(QUEUE, [self.stage.task("ok") for _ in range(600)])]
        assert list(map(int, self.ask("list_jobs", state="ready")["ids"])) == ready

    def read_queues(self) -> None:
        for spec in ({}, {}, {}, {"delay": "3600s"}, {"delay": "3600s"}, {"buried": True}):
            self.add(**spec)
        queue = self.ask("get_queue")
        counts = [int(queue[state]) for state in ("ready", "delayed", "buried", "reserved")]
        assert (counts, queue["paused"]) == ([3, 2, 1, 0], False), queue
        assert self.ask("list_queues", prefix=QUEUE)["names"] == [QUEUE, TARGET]

    def pause_kick_and_purge(self) -> None:
        buried = self.add(buried=True)
        self.ask("pause")
        self.ask("kick", id=buried)
        assert self.stage.job(buried)["state"] == "JOB_STATE_READY"
        assert not self.stage.call("Reserve", queues=[QUEUE])["jobs"]
        self.ask("resume")
        assert self.stage.call("Reserve", queues=[QUEUE])["jobs"]
        for spec in ({}, {"delay": "3600s"}, {"buried": True}):
            self.add(**spec)
        self.ask("purge")
        assert not any(self.stage.count(QUEUE, state) for state in ("ready", "delayed", "buried"))

    def push(self) -> None:
        # The queue is empty, so the node calls nobody.
        url = "http://127.0.0.1:9/hook"
        self.ask("push", url=url)
        assert url in str(self.stage.call("Push/GetPush", queue=QUEUE))
        self.ask("unpush")
        self.add()
        assert self.stage.call("Reserve", queues=[QUEUE])["jobs"]

    def change_by_filter(self) -> None:
        def run(action: str, state: str, group: str, **fields: object) -> None:
            assert int(self.ask("bulk", action=action, state=state, group=group,
                                **fields)["changed"]) == 2, action

        for group in "aabbccd":
            self.add(group=group, buried=True)
        run("retry", "buried", "a")
        run("delete", "buried", "b")
        run("move", "buried", "c", target=TARGET)
        assert [self.groups(QUEUE, "READY"), self.groups(QUEUE, "BURIED"),
                self.groups(TARGET, "READY")] == [["a", "a"], ["d"], ["c", "c"]]
        self.clear()
        self.stage.call("UpdateQueue", queue={"name": TARGET, "dead_letter_queue": QUEUE,
                                              "retry_policy": {"max_attempts": 1}})
        for group in "aab":
            self.add(TARGET, group=group)
        jobs = self.stage.call("Reserve", queues=[TARGET], max_jobs=3)["jobs"]
        self.stage.call("Release", leases=[job["lease"] for job in jobs], mode="RELEASE_MODE_FAIL")
        wait_until(lambda: self.stage.count(QUEUE, "ready") == 3, "the dead letters")
        run("send_back", "ready", "a")
        assert [self.groups(QUEUE, "READY"), self.groups(TARGET, "READY")] == [["b"], ["a", "a"]]

    def reserve(self) -> None:
        task = self.stage.task("ok")
        job_id = self.add(task=task, keep_finished="3600s")
        for how, state in (("release", "READY"), ("bury", "BURIED"), ("delete", "FINISHED")):
            job = self.ask("reserve")
            assert (int(job["id"]), job["data"]) == (job_id, task), job
            self.ask("settle", how="touch")
            assert self.stage.job(job_id)["state"] == "JOB_STATE_RESERVED"
            self.ask("settle", how=how)
            assert self.stage.job(job_id)["state"] == f"JOB_STATE_{state}", how
            if how == "bury":
                self.stage.call("KickJobs", job_ids=[job_id])

    def typed_queue(self) -> None:
        task = self.stage.task("ok")
        assert data_of(self.stage.job(self.ask("typed", data=task)["id"])) == task

    def job_for_test(self) -> None:
        task = self.stage.task("ok")
        assert self.ask("test_job", data=task)["data"] == task

    def environment(self) -> None:
        with Cluster(self.holdfast, nodes=1, tls=True, auth=True) as cluster:
            file = cluster.folder / "my token"
            file.write_text(cluster.create_token("app", f"enqueue:{QUEUE}") + "\r\n")
            variables = {**cluster[0].client_env, "HOLDFAST_ENDPOINT": f" {cluster.endpoints} ",
                         "HOLDFAST_TOKEN": "", "HOLDFAST_TOKEN_FILE": file}
            command = ["env", *(f"{name}={value}" for name, value in variables.items())]
            program = Program([*command, *self.command], "drive", "environment", QUEUE, sys.stderr)
            self.stage.programs.append(program)
            accepted(Driver(program).send("enqueue", data=self.stage.task("ok"))())
            assert cluster.ask("queue", "get", QUEUE)["counts"]["ready"] == 1

    def fill(self, role: str, *queues: str) -> list[Json]:
        """Adds 12 jobs to each queue, and returns those that start before their gate opens."""
        worker = self.workers[role]
        tasks = [{**self.stage.task("ok", self.stage.folder / role), "text": queue}
                 for queue in queues for _ in range(12)]
        for task in tasks:
            self.add(task["text"], task, group="one" if role == "serve" else "")
        if role == "serve":
            self.stage.call("ResumeQueue", queue=role)

        def started() -> list[Json]:
            numbers = [event["n"] for event in list(worker.events) if event["event"] == "start"]
            return [task for task in tasks if task["n"] in numbers]

        wait_until(lambda: not worker.running() or
                   {task["text"] for task in started()} == set(queues), "a job of each queue")
        if not worker.running() and worker.end(0) == CANNOT_PLAY:
            raise UnsupportedError(role)
        count = 0
        while count != (count := len(started())):
            time.sleep(WATCH_S)
        return started()

    def concurrency_for_each_queue(self) -> None:
        wanted = ["pair.three"] * 3 + ["pair.one"] + ["pair"] * 2
        self.fill("pair", *dict.fromkeys(wanted))
        await_events(self.workers["pair"], "start", len(wanted))
        time.sleep(WATCH_S)
        assert sum(event["event"] == "start" for event in self.workers["pair"].events) == 6
        for queue in set(wanted):
            assert wanted.count(queue) <= self.stage.count(queue, "reserved") < 12, queue
        (self.stage.folder / "pair").touch()
        await_events(self.workers["pair"], "end", 36)

    def order_of_runs(self) -> None:
        self.stage.call("UpdateQueue", queue={"name": "serve", "group_runs": True})
        self.stage.call("PauseQueue", queue="serve")
        first, = self.fill("serve", "serve")
        assert self.stage.count("serve", "reserved") > 1, "the worker has no run"
        (self.stage.folder / "serve").touch()
        await_events(self.workers["serve"], "end", 12)
        seen = [(event["event"], event["n"]) for event in self.workers["serve"].events
                if event["event"] in ("start", "end")]
        assert seen == [(name, first["n"] + i) for i in range(12) for name in ("start", "end")]

    def defaults(self) -> str:
        running_jobs = len(self.fill("plain", "plain"))
        hours = await_events(self.workers["plain"], "defaults", 1)[0]["timeout_s"] / 3600
        return f"{running_jobs}, " + (f"{hours:g} h" if hours else "none")

    def sigterm(self) -> None:
        """REQUIRES: `defaults` has left jobs at their gate."""
        worker = self.workers["plain"]
        if await_events(worker, "defaults", 1)[0].get("own_sigterm"):
            raise UnsupportedError("SIGTERM")
        worker.ask_to_stop()
        time.sleep(WATCH_S)
        assert worker.running(), "it has not waited for its handlers"
        (self.stage.folder / "plain").touch()
        assert worker.end(PATIENCE_S) == 0
        ends = sum(event["event"] == "end" for event in worker.events)
        counts = [self.stage.count("plain", name) for name in ("total_deleted", "ready")]
        assert counts == [ends, 12 - ends], counts

    def late_ending(self, handler: str) -> str:
        outcome = handler_endings.outcome_of(self.stage.settled(self.late[handler]))
        return {"timed_out": "fails"}.get(outcome, outcome)


ROWS: dict[str, Callable[[Trial], str | None]] = {
    # First, because a guard rejects it once the queue has had a worker.
    "set up a push queue": Trial.push,
    "batches and schedules": Trial.batches_and_schedules,
    "read and list jobs": Trial.read_jobs,
    "read and list queues": Trial.read_queues,
    "pause, kick and purge": Trial.pause_kick_and_purge,
    "move, send back, retry and delete by filter": Trial.change_by_filter,
    "reserve without a worker": Trial.reserve,
    "typed queue": Trial.typed_queue,
    "make a job for a unit test": Trial.job_for_test,
    "settings from the environment": Trial.environment,
    "a concurrency for each queue": Trial.concurrency_for_each_queue,
    "keeps the order of a group's run": Trial.order_of_runs,
    "default concurrency and timeout": Trial.defaults,
    "handles SIGTERM": Trial.sigterm,
    "a handler returns after its timeout": lambda trial: trial.late_ending("return"),
    "a handler snoozes after its timeout": lambda trial: trial.late_ending("snooze"),
    "give a job back without a failure": lambda trial: f"`{trial.ask('words')['snooze']}`",
    "end a batch": lambda trial: f"`{word}`" if (word := trial.ask("words").get("close")) else "no",
}


def find(holdfast: str, command: Sequence[str]) -> dict[str, str]:
    cells = {}
    with running(holdfast, command, nodes=1) as stage:
        trial = Trial(stage, holdfast, command)
        for row, run in ROWS.items():
            trial.clear()
            trial.is_generic = False
            try:
                cells[row] = run(trial) or ("generic call" if trial.is_generic else "yes")
            except UnsupportedError:
                cells[row] = "no"
    return cells


def check(holdfast: str, language: str, command: Sequence[str]) -> None:
    ability_table.compare(language, find(holdfast, command))


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--write", action="store_true")
    parser.add_argument("holdfast", help="the server's program")
    parser.add_argument("language", choices=ability_table.COLUMNS)
    parser.add_argument("program", nargs=argparse.REMAINDER)
    options = parser.parse_args()
    cells = find(options.holdfast, options.program)
    for row, cell in cells.items():
        print(f"{row}: {cell}")
    if options.write:
        ability_table.write(options.language, cells)


if __name__ == "__main__":
    main()
