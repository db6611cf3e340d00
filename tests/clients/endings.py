"""Handlers that end badly or never.

In every case, the job must stay with a record of what happened, and the worker must go on or say
why it cannot. README.md describes the roles that the programs need.
"""

import concurrent.futures
import contextlib
import json
import re
import subprocess
import tempfile
import threading
import time
from collections.abc import Callable, Iterator, Mapping, Sequence
from typing import IO, Any

from tests.clients.cluster import Cluster
from tests.clients.programs import Program

PATIENCE_S = 60
SLOTS = 8
TIMEOUT = "(?i)timeout|timed out"

# For each kind of job, a pattern for "TYPE: MESSAGE" of its failure record.
EVERYWHERE = {"poison": "poison", "caused": "outer.*inner", "garbled": "garbled"}
FAILURES = {
    "cpp": {
        "exit_thread": "^ThreadExit",
        "throw": "^int: ",
        "throw_text": ": plain text$",
        "throw_status": "NOT_FOUND: no such user",
        "no_memory": "^std::bad_alloc",
        "no_reason": "^: $",
    },
    "go": {
        "exit_thread": "did not return",
        "panic_nil": "^panic",
        "nil_error": "PathError",
    },
    "java": {
        "overflow": "^java.lang.StackOverflowError",
        "no_memory": "^java.lang.OutOfMemoryError",
        "interrupt": "^java.lang.AssertionError",
    },
    "node": {
        "overflow": "^RangeError",
        "throw_object": "no such user",
        "throw_nothing": "undefined",
        "several": "first.*second",
        "future": "later",
        "generator": "generator",
    },
    "python": {
        "exit_process": "^SystemExit",
        "overflow": "^RecursionError",
        "no_memory": "^MemoryError",
        "several": "first.*second",
        "future": "later",
        "generator": "yield",
    },
    "ruby": {
        "exit_thread": "^ThreadExit",
        "exit_process": "^SystemExit",
        "overflow": "^SystemStackError",
        "no_memory": "^NoMemoryError",
        "script_error": "^LoadError",
        "throw": "^UncaughtThrowError",
        "future": "later",
        "generator": "must run its Enumerator",
        "fork": "signal 15$",
    },
    "rust": {"panic_value": "^panic"},
}


class Trial:
    """One worker on a queue that buries a job at its first failure."""

    def __init__(self, cluster: Cluster, queue: str, worker: Program, log: IO[str]) -> None:
        self.cluster, self.queue, self.worker, self._log = cluster, queue, worker, log

    def log(self) -> str:
        with open(self._log.name, encoding="utf-8", errors="replace") as file:
            return file.read()

    def add(self, kind: str, count: int = 1) -> int:
        body = json.dumps({"n": 0, "kind": kind, "ms": 0})
        return int(self.cluster.ask("enqueue", self.queue, body, "--count", str(count))[0]["id"])

    def await_counts(self, **expected: int) -> None:
        deadline = time.monotonic() + PATIENCE_S
        while True:
            hopeful = self.worker.running() and time.monotonic() < deadline
            counts = self.cluster.ask("queue", "get", self.queue)["counts"]
            if expected.items() <= counts.items():
                return
            assert hopeful, f"{self.queue}: expected {expected}: {counts}\n{self.log()[-3000:]}"
            threading.Event().wait(0.2)

    def expect_failure(self, job: int, pattern: str, with_stack: bool = False) -> None:
        record: dict[str, Any] = self.cluster.ask("peek", "--id", str(job))["failure_records"][0]
        text = f"{record['type']}: {record['message']}" + (record["stack"] if with_stack else "")
        assert re.search(pattern, text, re.DOTALL), f"{self.queue}: no {pattern!r} in {text!r}"
        assert re.search(rf"\b{self.worker.pid}\b", record["worker"]), (self.queue, record)


Start = Callable[[str, str], contextlib.AbstractContextManager[Trial]]


def survive(trial: Trial, patterns: Mapping[str, str], causes_in_stack: bool = False) -> None:
    jobs = {kind: trial.add(kind) for kind in patterns}
    trial.await_counts(buried=len(jobs), total_deleted=0)
    for kind, job in jobs.items():
        trial.expect_failure(job, patterns[kind], causes_in_stack and kind == "caused")
    if "exit_thread" in patterns:  # Without new threads, these would use up the worker.
        trial.add("exit_thread", SLOTS)
    trial.add("ok")
    trial.await_counts(total_deleted=1, ready=0, reserved=0)


def check_failures(language: str, start: Start) -> None:
    patterns = EVERYWHERE | FAILURES[language]
    with start("work", "failures") as trial:
        survive(trial, patterns)
        trial.worker.ask_to_stop()
        assert trial.worker.end(PATIENCE_S) == 0, trial.log()


def check_timeouts(start: Start) -> None:
    with start("hurry", "timeouts") as trial:
        # This handler returns without an error as soon as it is cancelled.
        gives_up = trial.add("give_up")
        trial.await_counts(buried=1, total_deleted=0)
        trial.expect_failure(gives_up, "^Timeout")
        hangs = trial.add("hang", SLOTS)
        trial.add("ok")
        trial.await_counts(buried=1 + SLOTS, total_deleted=1)
        trial.expect_failure(hangs, "^Timeout")
        assert f"job {hangs} timed out" in trial.log(), trial.log()
        trial.add("hang")
        assert trial.worker.end(PATIENCE_S) == 1, trial.log()
        assert f"{SLOTS + 1} handlers are stuck" in trial.log(), trial.log()
        trial.await_counts(buried=2 + SLOTS, total_deleted=1)


def starter(cluster: Cluster, language: str, command: Sequence[str]) -> Start:
    @contextlib.contextmanager
    def start(role: str, name: str) -> Iterator[Trial]:
        queue = f"{name}-{language}"
        cluster.ask("queue", "set", queue, "--max-attempts", "1")
        with tempfile.NamedTemporaryFile("w") as log:
            worker = Program(command, role, cluster.endpoints, queue, log)
            try:
                yield Trial(cluster, queue, worker, log)
            finally:
                worker.end(0)

    return start


def check_unique(cluster: Cluster, language: str, command: Sequence[str]) -> None:
    queue = f"unique-{language}"
    first = cluster.ask("enqueue", queue, "", "--dedup-key", "key")[0]["id"]
    answer = subprocess.check_output(
        [*command, "unique", cluster.endpoints, queue], timeout=PATIENCE_S
    )
    assert json.loads(answer) == {"id": first, "duplicate": True}, (language, answer)


def check_language(cluster: Cluster, language: str, command: Sequence[str]) -> None:
    start = starter(cluster, language, command)
    check_failures(language, start)
    check_timeouts(start)
    check_unique(cluster, language, command)


def check_library(holdfast: str, language: str, command: Sequence[str],
                  failures: Mapping[str, str] | None = None) -> None:
    """Like check(), but a library has its own words and its own limit for stuck handlers."""
    with Cluster(holdfast, nodes=1) as cluster:
        start = starter(cluster, language, command)
        with start("hurry", "timeouts") as hurried, start("work", "failures") as trial:
            hangs = hurried.add("hang", SLOTS)
            hurried.add("ok")
            survive(trial, {**EVERYWHERE, **(failures or FAILURES[language])}, causes_in_stack=True)
            trial.worker.ask_to_stop()
            assert trial.worker.end(PATIENCE_S) == 0, trial.log()
            hurried.await_counts(buried=SLOTS, total_deleted=1)
            hurried.expect_failure(hangs, TIMEOUT)
        check_unique(cluster, language, command)


def check(holdfast: str, programs: Mapping[str, Sequence[str]]) -> None:
    """Runs all languages' commands at once on one node."""
    with (
        Cluster(holdfast, nodes=1) as cluster,
        concurrent.futures.ThreadPoolExecutor(len(programs)) as pool,
    ):
        for run in [pool.submit(check_language, cluster, *one) for one in programs.items()]:
            run.result()
