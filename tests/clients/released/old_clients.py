"""Runs the last release's libraries and command line against this server, at its newest level.

They must lose, double and stall nothing. Each library has a program in old_programs/:

    share QUEUE WORD...  adds a job for each word, in concurrent calls. A word's first letter is its
                         group, unless that is "_". Prints "WORD added" or "WORD REASON" for each
    bulk QUEUE WORD...   the same in one call, without groups
    kick QUEUE           prints the number of kicked jobs, or the error's reason
    work QUEUE           works with max_attempts=2 until SIGTERM. The handler prints "started", and
                         fails if the data is "fail". It prints "finished" when the file that the
                         data names exists. After a cancel, it prints "gave up" and returns
"""

import json
import pathlib
import re
import shutil
import signal
import subprocess
import unittest
from collections.abc import Sequence
from typing import Any

from tests.clients.released import builds
from tests.harness.node import Node
from tests.harness.process import Process, run

PROGRAMS = pathlib.Path(__file__).resolve().with_name("old_programs")
Command = Sequence[object]
REFUSED_LINES = r"not enqueued: lines? (\d+)(?: to (\d+))?"
HANDLER = """\
trap 'echo gave up; exit 0' TERM
echo started
file=$(cat)
[ "$file" != fail ] || exit 1
until [ -e "$file" ]; do sleep 0.05; done
echo finished
"""


def words_of(*groups: str) -> list[str]:
    return [f"{group}{number}" for number in range(20) for group in groups]


def reason_in(errors: str) -> str:
    return str(re.findall(r"\[([A-Z_]+)]", errors)[-1])


class OldLibrary(unittest.TestCase):
    holdfast: str
    program: Command

    def setUp(self) -> None:
        self.node = self.enterContext(Node(self.holdfast, shards=1))
        self.env = {"HOLDFAST_ENDPOINT": self.node.address}
        self.file = self.node.folder / "finish"

    def enqueue(self, command: str, queue: str, words: list[str]) -> dict[str, str]:
        output = run(*self.program, command, queue, *words, env=self.env).stdout
        return dict(line.split() for line in output.splitlines())

    def kick(self) -> str:
        return run(*self.program, "kick", "q", env=self.env).stdout.strip()

    def start_worker(self) -> Process:
        return self.enterContext(Process([*self.program, "work", "q"], env=self.env))

    def stop_worker(self, worker: Process) -> None:
        worker.signal(signal.SIGTERM)
        self.assertIn(worker.wait(), (0, 128 + signal.SIGTERM), worker.log_tail())

    def add(self, data: object, *flags: str) -> str:
        return self.node.cli("enqueue", "q", json.dumps(str(data)), *flags).stdout.strip()

    def counts(self, queue: str = "q") -> Any:
        return self.node.ask("queue", "get", queue)["counts"]

    def await_line(self, worker: Process, line: str) -> None:
        worker.wait_until(lambda: line in worker.log.read_text().splitlines(), line)

    def assert_adds(self, command: str, queue: str, words: list[str], added: list[str],
                    reason: str) -> None:
        """The client reports exactly the jobs that the queue has, and the reason for the others."""
        self.assertEqual(self.enqueue(command, queue, words),
                         {word: "added" if word in added else reason for word in words})
        jobs = self.node.ask("jobs", "list", queue, "--bodies", "--limit=1000")
        self.assertCountEqual([job["body"].strip('"') for job in jobs], added)

    def assert_finishes_once(self) -> None:
        self.file.touch()
        worker = self.start_worker()
        worker.wait_until(lambda: self.counts()["total_deleted"])
        self.stop_worker(worker)
        self.assertEqual(worker.log.read_text().splitlines().count("finished"), 1)

    def test_full_queue_takes_the_jobs_that_fit(self) -> None:
        words = words_of("a")
        for command in "share", "bulk":
            self.node.cli("queue", "set", command, "--max-jobs=5")
            self.assert_adds(command, command, words, words[:5], "QUEUE_FULL_JOBS")
            self.assertEqual(set(self.enqueue(command, command, words).values()),
                             {"QUEUE_FULL_JOBS"})
            self.node.cli("purge", command, "--yes")
            self.node.cli("queue", "set", command, "--max-jobs=0")
            self.assert_adds(command, command, words, words, "")

    def test_full_tenant_fails_no_other(self) -> None:
        self.node.cli("queue", "group", "set", "q", "a", "--max-jobs=2")
        self.assert_adds("share", "q", words_of("a", "b"), ["a0", "a1", *words_of("b")],
                         "QUEUE_FULL_JOBS")

    def test_guard_fails_only_its_job(self) -> None:
        self.node.cli("queue", "set", "q.fifo", "--group-ordered")
        self.assert_adds("share", "q.fifo", words_of("a", "_"), words_of("a"), "WARNING_REJECTED")

    def test_kick_that_meets_only_a_double_leaves_the_delayed_jobs(self) -> None:
        key = ("--dedup-key=k", "--dedup-scope=done")
        for flags in (), key:
            self.add("x", *flags)
            self.node.cli("bury", self.node.ask("reserve", "q")[0]["lease"])
        self.add("x", *key, "--delay=1h")
        self.assertEqual([self.kick(), self.kick()], ["1", "WARNING_REJECTED"])
        counts = self.counts()
        self.assertEqual((counts["ready"], counts["buried"], counts["delayed"]), (1, 1, 1))

    def test_handler_that_gives_up_after_its_lease_does_not_finish_the_job(self) -> None:
        self.node.cli("queue", "set", "q", "--backoff-min=0")
        self.add(self.file, "--lease=2s")
        worker = self.start_worker()
        self.await_line(worker, "started")
        self.node.cli("pause", "q")
        worker.signal(signal.SIGSTOP)
        worker.wait_until(lambda: self.counts()["reserved"] == 0)
        worker.signal(signal.SIGCONT)
        self.await_line(worker, "gave up")
        self.stop_worker(worker)
        self.assertEqual(self.counts()["total_deleted"], 0)
        self.node.cli("resume", "q")
        self.assert_finishes_once()

    def test_graceful_stops_cause_no_backoff(self) -> None:
        self.node.cli("queue", "set", "q", "--backoff-min=1h")
        job = self.add(self.file)
        for _ in range(4):
            worker = self.start_worker()
            self.await_line(worker, "started")
            self.stop_worker(worker)
            found = self.node.ask("peek", "--id", job)
            self.assertEqual((found["state"], found["failures"]), ("ready", 0))
        self.assert_finishes_once()

    def test_limit_of_the_queue_makes_a_dead_letter(self) -> None:
        self.node.cli("queue", "set", "q", "--max-attempts=2", "--backoff-min=0",
                      "--dead-letter-queue=dead")
        self.node.cli("queue", "set", "dead", "--max-jobs=9")
        self.assert_runs_twice("dead", "ready")

    def test_limit_of_the_worker_buries_the_job(self) -> None:
        self.assert_runs_twice("q", "buried")

    def assert_runs_twice(self, queue: str, end: str) -> None:
        self.add("fail")
        worker = self.start_worker()
        worker.wait_until(lambda: self.counts(queue)[end] == 1)
        self.stop_worker(worker)
        self.assertEqual(worker.log.read_text().splitlines().count("started"), 2)


class OldCommandLine(OldLibrary):
    """`program` is the release's holdfast, which also stands for its C++ library."""

    def enqueue(self, command: str, queue: str, words: list[str]) -> dict[str, str]:
        lines = [{"body": word} | ({"group": word[0]} if word[0] != "_" else {}) for word in words]
        done = run(*self.program, "enqueue", queue, "--lines=-", "--with-options", env=self.env,
                   stdin="\n".join(map(json.dumps, lines)), codes=(0, 1))
        refused = {number for first, last in re.findall(REFUSED_LINES, done.stderr)
                   for number in range(int(first), int(last or first) + 1)}
        return {word: reason_in(done.stderr) if number in refused else "added"
                for number, word in enumerate(words, 1)}

    def kick(self) -> str:
        done = run(*self.program, "kick", "q", env=self.env, codes=(0, 1))
        return done.stdout.split()[0] if done.stdout else reason_in(done.stderr)

    def add(self, data: object, *flags: str) -> str:
        return self.node.cli("enqueue", "q", data, *flags).stdout.strip()

    def start_worker(self) -> Process:
        return self.enterContext(
            Process([*self.program, "work", "q", "--", "sh", "-c", HANDLER], env=self.env))

    def stop_worker(self, worker: Process) -> None:
        """The second signal ends the running commands."""
        worker.signal(signal.SIGINT)
        super().stop_worker(worker)

    def test_refused_copies_can_be_sent_again_under_their_request_id(self) -> None:
        command = (*self.program, "enqueue", "q", "x", "--count=3", "--request-id=a")
        self.node.cli("queue", "set", "q", "--max-jobs=3")
        self.add("other")
        self.assertIn("QUEUE_FULL_JOBS", run(*command, env=self.env, codes=[1]).stderr)
        self.node.cli("queue", "set", "q", "--max-jobs=9")
        self.assertEqual(run(*command, env=self.env).stdout, run(*command, env=self.env).stdout)
        self.assertEqual(self.counts()["ready"], 4)

    @unittest.skip("it has no limit of its own")
    def test_limit_of_the_worker_buries_the_job(self) -> None:
        pass


def python(release: pathlib.Path, folder: pathlib.Path) -> Command:
    return [builds.python(release, folder), PROGRAMS / "client.py"]


def node(release: pathlib.Path, folder: pathlib.Path) -> Command:
    return ["node", shutil.copy(PROGRAMS / "client.mjs", builds.node(release, folder))]


def go(release: pathlib.Path, folder: pathlib.Path) -> Command:
    source = shutil.copy(PROGRAMS / "client.go", folder)
    builds.go("build", "-o", folder / "client", source, cwd=release / "client/go")
    return [folder / "client"]


def java(release: pathlib.Path, folder: pathlib.Path) -> Command:
    target = builds.java(release, folder)
    path = f"{folder}:{target}/classes:{(target / 'classpath').read_text()}"
    builds.run("javac", "-cp", path, "-d", folder, PROGRAMS / "OldClient.java")
    return ["java", *builds.QUICK_JVM.split(), "-cp", path, "OldClient"]


LIBRARIES = {build.__name__: build for build in (python, node, go, java)}
CLIENTS = (*LIBRARIES, "cli", "relay")


def passes(holdfast: str, client: str, commit: str, release: pathlib.Path) -> bool:
    """`release` is a copy of `commit`, in which this may build."""
    if client == "relay":
        return not subprocess.call([builds.ROOT / "tests/outbox/run", holdfast, "--upgrade", commit,
                                    "upgrade_test.EarlierRelay"])
    folder = release / "built"
    folder.mkdir()
    case = OldCommandLine if client == "cli" else OldLibrary
    case.holdfast = holdfast
    case.program = ([builds.server(commit, folder)] if client == "cli"
                    else LIBRARIES[client](release, folder))
    tests = unittest.defaultTestLoader.loadTestsFromTestCase(case)
    return unittest.TextTestRunner().run(tests).wasSuccessful()
