"""Checks how a library treats the server's warnings and guards. CONTRACT.md has the role."""

import re
from collections.abc import Sequence

from tests.clients import stage
from tests.clients.stage import Json, Stage
from tests.harness.wait import PATIENCE_S, wait_until

TOO_LATE, UNGROUPED = "delay_beyond_ttl", "job_without_group"  # a guard and a warning
HOUR_MS = 3_600_000
BEYOND_TTL = {"delay_ms": 2 * HOUR_MS, "ttl_ms": HOUR_MS}
WITHIN_TTL = {"delay_ms": HOUR_MS, "ttl_ms": 2 * HOUR_MS}
QUEUES_PER_CODE_MAX = 100
QUEUE_ATTEMPTS = 7
# Some libraries move to an EnqueueStream only after several enqueues.
ENQUEUES_FOR_A_STREAM = 30
WITHOUT_MAX_ATTEMPTS = ("cpp",)


class Warner:
    """A program in the role `warn`. Programs share one log, so run one at a time."""

    def __init__(self, running: Stage, mode: str = "", silenced: str = "",
                 accepted: str = "") -> None:
        self._log = running.folder / "programs.log"
        self._log_begin = self._log.stat().st_size
        self._program = running.start("warn", "unused", {
            "HOLDFAST_WARNINGS": mode, "HOLDFAST_SILENCE_WARNINGS": silenced,
            "HOLDFAST_ACCEPT": accepted})
        self._sent = 0

    def send(self, queue: str, **fields: object) -> None:
        self._sent += 1
        self._program.write({"n": self._sent, "queue": queue, **fields})

    def receive(self, event: str) -> Json:
        """Waits for the response to the last line, which must be this event."""
        events = self._program.events
        wait_until(lambda: self._program.is_over() or len(events) >= self._sent, event)
        assert len(events) == self._sent, f"{len(events)} responses to {self._sent} lines"
        assert (events[-1]["event"], events[-1]["n"]) == (event, self._sent), (event, events[-1])
        return events[-1]

    def expect(self, event: str, queue: str, **fields: object) -> Json:
        self.send(queue, **fields)
        return self.receive(event)

    def expect_rejection(self, code: str, queue: str, **fields: object) -> None:
        error = self.expect("rejected", queue, **fields)
        assert error["reason"] == "WARNING_REJECTED" and f"[{code}]" in error["message"], error

    def end(self) -> list[str]:
        """Returns the lines of the program's standard error."""
        self._program.end_of_input()
        assert self._program.end(PATIENCE_S) == 0
        return self._log.read_bytes()[self._log_begin:].decode(errors="replace").splitlines()


def check_log(lines: list[str], *expected: tuple[str, str]) -> None:
    """The lines must have exactly these warnings, each a queue and a code."""
    found = re.findall(r"\bqueue ([\w.]+): .+ \[([a-z]+_[a-z_]+)\]", "\n".join(lines))
    assert sorted(found) == sorted(expected), f"logged {found}, expected {list(expected)}"


def make_ordered(running: Stage, queue: str) -> None:
    running.call("UpdateQueue", queue={"name": queue, "group_max_reserved": 1,
                                       "group_failure": "GROUP_FAILURE_WAIT"})


def add_job(running: Stage, queue: str) -> int:
    return running.add(queue, [running.task("ok")])[0]


def check_logging(running: Stage) -> None:
    """A warning stops nothing, and is logged once for each code and queue."""
    make_ordered(running, "one")
    make_ordered(running, "other")
    warner = Warner(running)
    warner.expect("added", "correct", **WITHIN_TTL)
    for _ in range(ENQUEUES_FOR_A_STREAM):
        warner.expect("added", "busy")
    make_ordered(running, "busy")
    for queue in ("busy", "one", "other", "one", "other"):
        warner.expect("added", queue)
    add_job(running, "first")
    warner.expect("done", "first", work=True, follow_up="correct")
    lines = warner.end()
    check_log(lines, ("busy", UNGROUPED), ("one", UNGROUPED), ("other", UNGROUPED))
    assert any("the job has no group" in line for line in lines), lines
    assert [running.count(queue, "total_enqueued") for queue in ("one", "correct")] == [2, 2]


def check_bound(running: Stage) -> None:
    """One line announces the bound of a code."""
    queues = [f"many.{number}" for number in range(QUEUES_PER_CODE_MAX + 5)]
    for queue in queues:
        make_ordered(running, queue)
    warner = Warner(running, "warn")
    for queue in [*queues, queues[0], queues[-1]]:
        warner.expect("added", queue)
    lines = [line for line in warner.end() if UNGROUPED in line]
    assert len(lines) == QUEUES_PER_CODE_MAX + 1, f"{len(lines)} lines name {UNGROUPED}"
    assert "not shown" in lines[-1], lines[-1]
    check_log(lines[:-1], *((queue, UNGROUPED) for queue in queues[:QUEUES_PER_CODE_MAX]))


def check_rejection(running: Stage) -> None:
    """With `error`, a call with a warning changes nothing, and the client goes on."""
    warner = Warner(running, "error")
    for _ in range(ENQUEUES_FOR_A_STREAM):
        warner.expect("added", "strict")
    make_ordered(running, "strict")
    for _ in range(2):
        warner.expect_rejection(UNGROUPED, "strict")
    warner.expect("added", "correct", **WITHIN_TTL)
    assert running.count("strict", "total_enqueued") == ENQUEUES_FOR_A_STREAM
    warner.end()


def check_exemptions(running: Stage) -> None:
    """With `error`, silenced codes pass quietly, even guards. Completions only warn."""
    make_ordered(running, "ordered")
    warner = Warner(running, " Error ", f"of_a_later_release, {TOO_LATE.upper()},")
    warner.expect("added", "silenced", **BEYOND_TTL)
    add_job(running, "source")
    warner.expect("done", "source", work=True, follow_up="ordered")
    assert running.count("source", "total_deleted") == 1
    assert wait_until(lambda: running.count("ordered", "ready"), "the follow-up") == 1
    check_log(warner.end(), ("ordered", UNGROUPED))


def check_guard(running: Stage) -> None:
    """A guard rejects a call by default, and passes quietly if it is accepted. Also on a stream."""
    for queue, accepted in (("guarded", ""), ("accepted", f"no such\tcode é, {TOO_LATE.upper()}")):
        warner = Warner(running, accepted=accepted)
        for _ in range(2):
            if accepted:
                warner.expect("added", queue, **BEYOND_TTL)
            else:
                warner.expect_rejection(TOO_LATE, queue, **BEYOND_TTL)
            for _ in range(ENQUEUES_FOR_A_STREAM):
                warner.expect("added", queue)
        check_log(warner.end())
        added = running.count(queue, "total_enqueued")
        assert added == 2 * (ENQUEUES_FOR_A_STREAM + bool(accepted)), added


def check_spent_job(running: Stage) -> None:
    """A job that has used up the worker's attempts never starts, although its queue allows more."""
    running.leader().cli("queue", "set", "limited", "--max-attempts", QUEUE_ATTEMPTS,
                         "--dead-letter-queue", "dead")
    spent = add_job(running, "limited")
    (job,) = running.call("Reserve", queues=["limited"])["jobs"]
    running.call("Release", leases=[job["lease"]], mode="RELEASE_MODE_FAIL", delay="0s")
    warner = Warner(running, "error")
    warner.send("limited", work=True, max_attempts=1)
    wait_until(lambda: running.count("limited", "total_failed") == 2, "the end of the spent job")
    add_job(running, "limited")
    warner.receive("done")
    warner.end()
    wait_until(lambda: running.call("ListQueues", prefix="dead")["queues"], "the dead letter")
    (letter,) = running.jobs("dead", "READY")
    assert int(letter["origin"]["job_id"]) == spent, letter


def check(holdfast: str, language: str, command: Sequence[str]) -> None:
    with stage.running(holdfast, command, nodes=1) as running:
        check_logging(running)
        check_bound(running)
        check_rejection(running)
        check_exemptions(running)
        check_guard(running)
        if language not in WITHOUT_MAX_ATTEMPTS:
            check_spent_job(running)
