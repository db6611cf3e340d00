"""Checks how a library logs and rejects the server's warnings. CONTRACT.md has the role."""

import re
from collections.abc import Sequence

from tests.clients import stage
from tests.clients.stage import Json, Stage
from tests.harness.wait import PATIENCE_S, wait_until

TOO_LATE, UNGROUPED, IGNORED = "delay_beyond_ttl", "job_without_group", "worker_retries_ignored"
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

    def __init__(self, running: Stage, mode: str = "", silenced: str = "") -> None:
        self._log = running.folder / "programs.log"
        self._log_begin = self._log.stat().st_size
        self._program = running.start("warn", "unused", {"HOLDFAST_WARNINGS": mode,
                                                         "HOLDFAST_SILENCE_WARNINGS": silenced})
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
    running.leader().cli("queue", "set", queue, "--group-ordered")


def limit_attempts(running: Stage, queue: str) -> None:
    running.leader().cli("queue", "set", queue, "--max-attempts", QUEUE_ATTEMPTS)


def add_job(running: Stage, queue: str) -> int:
    return running.add(queue, [running.task("ok")])[0]


def check_logging(running: Stage) -> None:
    """A warning stops nothing, and is logged once for each code and queue."""
    make_ordered(running, "both")
    warner = Warner(running)
    warner.expect("added", "correct", **WITHIN_TTL)
    for _ in range(ENQUEUES_FOR_A_STREAM):
        warner.expect("added", "busy")
    for queue in ("busy", "late", "both", "late", "both"):
        warner.expect("added", queue, **BEYOND_TTL)
    add_job(running, "first")
    warner.expect("done", "first", work=True, follow_up="correct")
    lines = warner.end()
    check_log(lines, ("busy", TOO_LATE), ("late", TOO_LATE), ("both", TOO_LATE),
              ("both", UNGROUPED))
    assert any("its ttl includes its delay" in line for line in lines), lines
    assert [running.count(queue, "total_enqueued") for queue in ("late", "correct")] == [2, 2]


def check_bound(running: Stage) -> None:
    """One line announces the bound of a code. Other codes are still logged after it."""
    queues = [f"many.{number}" for number in range(QUEUES_PER_CODE_MAX + 5)]
    make_ordered(running, "after")
    warner = Warner(running, "warn")
    for queue in [*queues, queues[0], queues[-1]]:
        warner.expect("added", queue, **BEYOND_TTL)
    warner.expect("added", "after")
    lines = warner.end()
    of_code = [line for line in lines if TOO_LATE in line]
    assert len(of_code) == QUEUES_PER_CODE_MAX + 1, f"{len(of_code)} lines name {TOO_LATE}"
    assert "not shown" in of_code[-1], of_code[-1]
    lines.remove(of_code[-1])
    check_log(lines, ("after", UNGROUPED),
              *((queue, TOO_LATE) for queue in queues[:QUEUES_PER_CODE_MAX]))


def check_rejection(running: Stage, has_max_attempts: bool) -> None:
    """A rejected call changes nothing, and the client goes on."""
    warner = Warner(running, "error")
    warner.expect_rejection(TOO_LATE, "absent", **BEYOND_TTL)
    assert not running.call("ListQueues", prefix="absent")["queues"]
    for _ in range(ENQUEUES_FOR_A_STREAM):
        warner.expect("added", "strict")
    for _ in range(2):
        warner.expect_rejection(TOO_LATE, "strict", **BEYOND_TTL)
    warner.expect("added", "strict", **WITHIN_TTL)
    assert running.count("strict", "total_enqueued") == ENQUEUES_FOR_A_STREAM + 1

    limit_attempts(running, "limited")
    job_id = add_job(running, "limited")
    if has_max_attempts:
        warner.expect_rejection(IGNORED, "limited", work=True, max_attempts=1)
        assert not running.job(job_id)["counters"]["reserves"]
        warner.expect("done", "limited", work=True, max_attempts=QUEUE_ATTEMPTS)
        add_job(running, "limited")
    warner.expect("done", "limited", work=True)  # A library's default limit causes no warning.
    warner.end()


def reconnect_into_a_warning(running: Stage, warner: Warner, queue: str) -> None:
    """The queue gets its policy after the worker has subscribed, and then the node restarts."""
    warner.send(queue, work=True, max_attempts=1)
    wait_until(lambda: running.call("Manage/ListWorkers", queue=queue)["workers"], "the worker")
    limit_attempts(running, queue)
    running.leader().restart().wait_ready()
    add_job(running, queue)
    warner.receive("done")


def check_exemptions(running: Stage, has_max_attempts: bool) -> None:
    """With `error`, silenced codes pass quietly. Completions and reconnections only warn."""
    make_ordered(running, "ordered")
    warner = Warner(running, " Error ", f"of_a_later_release, {TOO_LATE.upper()},")
    warner.expect("added", "silenced", **BEYOND_TTL)
    add_job(running, "source")
    warner.expect("done", "source", work=True, follow_up="ordered")
    assert running.count("source", "total_deleted") == 1
    assert wait_until(lambda: running.count("ordered", "ready"), "the follow-up") == 1
    expected = [("ordered", UNGROUPED)]
    if has_max_attempts:
        reconnect_into_a_warning(running, warner, "changed")
        expected.append(("changed", IGNORED))
    check_log(warner.end(), *expected)


def check(holdfast: str, language: str, command: Sequence[str]) -> None:
    has_max_attempts = language not in WITHOUT_MAX_ATTEMPTS
    with stage.running(holdfast, command, nodes=1) as running:
        check_logging(running)
        check_bound(running)
        check_rejection(running, has_max_attempts)
        check_exemptions(running, has_max_attempts)
