"""Results, progress, waits and history: history_test.py HOLDFAST CPP_HISTORY_TEST"""

import base64
import os
import pty
import select
import subprocess
import sys
import unittest
from datetime import UTC, datetime
from typing import Any

from tests.api.http.http_node import HOLDFAST, Node
from tests.harness import overlap
from tests.harness.cluster import Cluster
from tests.harness.process import run
from tests.harness.wait import PATIENCE_S, wait_until

CPP_HISTORY_TEST = os.path.abspath(sys.argv.pop(1))
RESULT_BYTES_MAX = 256 << 10
BERLIN = {"TZ": "CET-1CEST,M3.5.0,M10.5.0/3"}


class CommandCase(unittest.TestCase):
    endpoint = ""

    def begin(self, *words: object, **streams: Any) -> "subprocess.Popen[bytes]":
        process = subprocess.Popen(
            [HOLDFAST, "--endpoint", self.endpoint, *map(str, words)],
            **{"stdout": subprocess.PIPE, "stderr": subprocess.PIPE, **streams})
        self.addCleanup(process.__exit__, None, None, None)
        self.addCleanup(process.kill)
        return process

    def end(self, process: "subprocess.Popen[bytes]", code: int = 0, says: str = "") -> bytes:
        output, errors = process.communicate(timeout=PATIENCE_S)
        self.assertEqual(process.returncode, code, errors)
        self.assertIn(says.encode(), errors or b"")
        return output


class HistoryTest(CommandCase):
    def setUp(self) -> None:
        self.node = Node(self).wait_ready()
        self.cli, self.ask, self.endpoint = self.node.cli, self.node.ask, self.node.address

    def add(self, *flags: object, body: str = "x") -> int:
        return int(self.ask("enqueue", "q", body, *flags)[0]["id"])

    def take(self, queue: str = "q") -> Any:
        return self.ask("reserve", queue, "--wait", "100s", "--lease", "1h")[0]

    def first(self, queue: str, state: str = "ready") -> Any:
        return wait_until(lambda: self.ask("peek", queue, "--state", state, codes=[0, 3]))

    def work(self, script: str, *flags: object, **streams: Any) -> "subprocess.Popen[bytes]":
        return self.begin("work", "q", "--max-jobs", 1, *flags, "--", "sh", "-c", script,
                          cwd=self.node.folder, **streams)

    def test_cpp_library(self) -> None:
        run(CPP_HISTORY_TEST, env={"NODES": self.endpoint})

    def test_result_is_the_end_of_the_output_and_is_printed_exactly(self) -> None:
        long_text, full = "€".encode() * 300_000, b"\x80" * RESULT_BYTES_MAX
        mark = b"[holdfast: cut to the end of 900000 bytes]\n"
        room = RESULT_BYTES_MAX - len(mark)
        text, mixed = b"a" + long_text[3:] + b"bc", b"a" + long_text[3:] + b"b\xff"
        self.assertEqual([byte & 0xc0 for byte in text[-room:][:2]], [0x80, 0xc0])
        for words, output, result, form in (
                (("q", "x", "--wait"), b"a\x1b\n\n", b"a\x1b\n\n", "text"),
                (("--wait", "q", "x"), b"\xff\0", b"\xff\0", "bytes"),
                (("q", "--wait", "5m", "x"), b"", b"", "text"),
                (("q", "7", "--wait=1d"), text, mark + text[1 - room:], "text"),
                (("q", "x", "--wait"), mixed, mark + mixed[1 - room:], "bytes"),
                (("q", "x", "--wait"), full, full, "bytes")):
            (self.node.folder / "output").write_bytes(output)
            waiter = self.begin("enqueue", *words)
            self.assertTrue(self.end(self.work("cat output")) == output)
            self.assertTrue(self.end(waiter, says="" if result == output else "is cut") == result)
            record = self.ask("jobs", "list", "q", "--outcome=done", "--newest-first", "--bodies")
            kept = record[0]["end"]["result"]
            self.assertEqual(kept["format"], form)
            self.assertTrue(result == (kept["value"].encode() if form == "text"
                                       else base64.b64decode(kept["value_base64"])))
        for flags in ("x", "--count", 2), ("--lines", "-"):
            self.assertIn("--batch", self.cli("enqueue", "q", *flags, "--wait", codes=[2]).stderr)
        self.assertIn("5x", self.cli("enqueue", "q", "x", "--wait", "5x", codes=[2]).stderr)
        self.assertIn("time limit", self.cli("enqueue", "q", "--wait", "7", codes=[2]).stderr)
        self.assertEqual(self.cli("jobs", "count", "q").stdout, "0\n")

    def test_exit_code_tells_the_outcome(self) -> None:
        self.cli("queue", "set", "buried", "--max-attempts", 1)
        self.cli("queue", "set", "letter", "--max-attempts", 1, "--dead-letter-queue", "dead")
        for queue, says in ("buried", "is buried: no\\x1b"), ("letter", "in dead: no\\x1b"):
            waiter = self.begin("enqueue", queue, "x", "--wait")
            self.cli("release", self.take(queue)["lease"], "--fail", "--error", "no\x1b")
            self.assertEqual(self.end(waiter, 8, says), b"")
        waiter = self.begin("enqueue", "cancel", "x", "--wait")
        self.cli("jobs", "cancel", self.take("cancel")["id"])
        self.end(waiter, 9, "was cancelled")
        waiter = self.begin("enqueue", "move", "x", "--wait")
        self.first("move")
        self.cli("jobs", "move", "--queue", "move", "--state", "ready", "--to", "there")
        self.end(waiter, 9, "was moved to there")
        self.cli("queue", "set", "expire", "--on-expiry", "delete")
        self.end(self.begin("enqueue", "expire", "x", "--wait", "--ttl", "10ms"), 9, "expired")
        job = self.ask("enqueue", "q", "x", "--wait", "10ms", codes=[10])
        self.assertEqual(job["state"], "ready")
        self.end(self.begin("jobs", "wait", job["id"], "--for", 0), 10, f"jobs wait {job['id']}")
        self.end(self.begin("jobs", "wait", 10**9), 3, "no job")

    def test_terminal_shows_progress_until_the_job_is_purged(self) -> None:
        screen, terminal = pty.openpty()
        self.addCleanup(os.close, screen)
        self.addCleanup(os.close, terminal)
        waiter = self.begin("enqueue", "q", "x", "--wait", stderr=terminal)
        job = self.take()
        self.cli("touch", job["lease"], "--progress", "40", codes=[2])
        self.cli("touch", job["lease"], "--progress", "29%", "--progress-text", "row \x1b[2J")
        shown = bytearray()

        def shows(text: bytes) -> bool:
            if select.select([screen], [], [], 0)[0]:
                shown.extend(os.read(screen, 4096))
            return text in shown

        wait_until(lambda: shows(b": 29% row \\x1b[2J"))
        self.assertIn("progress: 29% row \\x1b[2J\n", self.cli("jobs", "show", job["id"]).stdout)
        self.assertEqual(self.ask("jobs", "show", job["id"])["progress"]["fraction"], 0.29)
        self.cli("purge", "q")
        # A purge leaves no record, so it is not found if it comes between two calls of the wait.
        self.assertIn(waiter.wait(PATIENCE_S), (9, 3))

    def test_progress_keeps_an_extended_lease(self) -> None:
        self.add()
        self.add()
        plain, extended = self.take(), self.take()

        def hours_left() -> list[int]:
            jobs = [self.ask("jobs", "show", job["id"]) for job in (plain, extended)]
            ends = [datetime.fromisoformat(job["lease_expire_time"]) for job in jobs]
            return [round((end - datetime.now(UTC)).total_seconds() / 3600) for end in ends]

        self.cli("touch", plain["lease"], "--lease", "10m")
        self.cli("touch", extended["lease"], "--lease", "30d")
        results = self.ask("touch", plain["lease"], "999:1", extended["lease"], "--progress", "5%",
                           codes=[1])
        self.assertEqual(["error" in result for result in results], [False, True, False])
        self.assertEqual(hours_left(), [1, 720])
        self.assertEqual(self.ask("jobs", "show", extended["id"])["progress"]["fraction"], 0.05)
        self.cli("touch", extended["lease"], "--progress", "6%", "--lease", "2h")
        self.assertEqual(hours_left(), [1, 2])

    def test_closed_streams_are_not_taken_by_other_files(self) -> None:
        def without(streams: str, *words: object, code: int = 0) -> None:
            run("sh", "-c", f'exec "$@" {streams}', "sh", HOLDFAST, "--endpoint", self.endpoint,
                *words, codes=[code])

        script = 'cat && echo e >&2 && echo " $HOLDFAST_JOB_ENDPOINT"'
        for streams in ">&-", "<&- >&- 2>&-":
            job = self.add("--keep-finished", "1h")
            without(streams, "work", "q", "--max-jobs=1", "--record-stderr", "--",
                    "sh", "-c", script)
            self.assertEqual(self.cli("jobs", "wait", job, "--for", 0).stdout,
                             f"x {self.endpoint}\n")
        self.add()  # Without a record, the command inherits the streams.
        without(">&- 2>&-", "work", "q", "--max-jobs=1", "--", "sh", "-c", script)
        without(">&-", "jobs", "wait", job, code=1)
        without("<&-", "enqueue", "q", "-", code=2)
        counts = self.ask("queue", "get", "q")["counts"]
        self.assertEqual((counts["total_enqueued"], counts["total_deleted"]), (3, 3))
        server = Node(self, prefix=["sh", "-c", 'exec "$@" <&- >&- 2>&-', "sh"]).wait_ready()
        # Before main() runs, gRPC leaves an unused eventfd in the place of standard input.
        self.assertEqual({os.readlink(f"/proc/{server.pid}/fd/{fd}") for fd in (1, 2)},
                         {"/dev/null"})

    def test_wait_follows_a_replaced_job(self) -> None:
        debounce = ("--dedup-key", "k", "--dedup-scope", "waiting", "--on-repeat", "replace")
        waiter = self.begin("enqueue", "q", "old", "--wait", "--delay", "1h", *debounce)
        old = self.first("q", "delayed")["id"]
        self.cli("enqueue", "q", "x", "--max-delay", "1s", codes=[2])
        new = self.add("--delay", "1h", "--max-delay", "1ms", *debounce, body="new")
        self.end(self.work("cat"))
        self.assertEqual(self.end(waiter), b"new")
        self.assertIn(f"replaced by job: {new}\n", self.cli("jobs", "show", old).stdout)

    def test_records_are_listed_shown_run_again_and_purged(self) -> None:
        gone = self.add()
        self.cli("delete", self.take()["lease"], "--result", "dropped")
        missing = self.cli("jobs", "show", gone, codes=[3])
        self.assertEqual(missing.stdout, "")
        self.assertRegex(missing.stderr, rf"\Aholdfast: no job {gone}\n.*--keep-finished")
        self.assertIn("history is off", self.cli("jobs", "list", "q", "--state=finished").stderr)
        self.assertIn("still off",
                      self.cli("queue", "set", "q", "--keep-finished-max-jobs", 100).stderr)
        self.cli("queue", "set", "q", "--keep-finished", "7d")
        for command, result in ("delete", "{}"), ("complete", "[1,2]"), ("delete", ""):
            job = self.add()
            lease = self.take()["lease"]
            self.cli(command, lease, "--result", "{", "--result-format", "json", codes=[2])
            self.cli(command, lease, "--result", result)
            self.assertEqual(self.cli("jobs", "wait", job).stdout, result)
        done = self.add("--attribute", "to=anna", body="mail")
        self.assertIn("JOB_NOT_FINISHED", self.cli("jobs", "rerun", done, codes=[1]).stderr)
        self.cli("complete", self.take()["lease"], "--result", "-", "--worker", "w\x1b",
                 stdin="sent\x1b\noutcome: forged")
        cancelled = self.add()
        self.assertEqual(self.ask("jobs", "cancel", cancelled, gone, codes=[1])[0],
                         {"id": cancelled, "result": "cancelled"})
        # Scripts poll `peek` until the job is gone.
        self.assertIn("finished (done)", self.cli("peek", "--id", done, codes=[3]).stderr)
        self.assertIn("finished (done)", self.cli("jobs", "cancel", done, codes=[1]).stderr)
        self.assertIn("is finished",
                      self.cli("jobs", "list", "q", "--state=done", codes=[2]).stderr)
        story = self.cli("jobs", "show", done).stdout
        for line in ("state: finished", "attempts: 1", "outcome: done", "  | sent\\x1b",
                     "  | outcome: forged", "body:\nmail"):
            self.assertIn(f"\n{line}\n", story)
        self.assertRegex(story, r"\nstarted: 2.*\nfinished: 2(.|\n)*\nworker: w.+\n")
        listed = self.cli("jobs", "list", "q", "--state=finished", "--match", "attribute.to=anna")
        self.assertRegex(listed.stdout, rf"\A{done} +done .* worker .*\n\Z")
        self.assertNotIn("\x1b", story + listed.stdout)
        self.assertEqual(self.cli("jobs", "count", "q", "--outcome", "Canceled").stdout, "1\n")
        self.cli("jobs", "list", "q", "--outcome", "done", "--state", "ready", codes=[2])
        self.assertIn("buried", self.cli("jobs", "list", "q", "--outcome=failed").stderr)
        rerun = self.cli("jobs", "rerun", gone, done, codes=[1])
        self.assertRegex(rerun.stderr, rf"job {gone}: .*JOB_NOT_FOUND")
        copy = int(rerun.stdout)
        self.assertEqual(self.ask("jobs", "show", copy)["body"], "mail")
        self.assertIn("\nfinished: 5\n", self.cli("queue", "get", "q").stdout)
        self.assertEqual(self.cli("purge", "q", "--state", "finished").stdout,
                         "5 jobs deleted from the history\n")
        counts = self.ask("queue", "get", "q")["counts"]
        self.assertEqual((counts["ready"], counts["finished"]), (1, 0))

    def test_json_result_may_begin_with_a_byte_order_mark(self) -> None:
        job = self.add("--keep-finished", "1h")
        self.cli("complete", self.take()["lease"], "--result=-", "--result-format=json",
                 stdin="\ufeff[1]")
        self.assertEqual(self.cli("jobs", "wait", job).stdout, "[1]")

    def test_background_child_holds_up_nothing_and_keeps_its_output(self) -> None:
        job = self.add("--keep-finished", "1h")
        gate = self.node.folder / "gate"
        os.mkfifo(gate)
        descriptor = os.open(gate, os.O_RDWR)
        self.addCleanup(os.close, descriptor)
        worker = self.work("(read x < gate; echo late; echo also >&2) & echo early",
                           "--record-stderr")
        self.assertEqual(worker.wait(PATIENCE_S), 0)
        self.assertEqual(self.cli("jobs", "wait", job).stdout, "early\n")
        os.write(descriptor, b"\n")
        self.assertEqual(self.end(worker, says="also"), b"early\nlate\n")

    def test_output_that_cannot_be_passed_on_fails_the_job(self) -> None:
        job = self.add()
        with open(self.node.folder / "file", "wb") as file:
            self.end(self.work("test -f /proc/self/fd/1", stdout=file))
        self.cli("jobs", "show", job, codes=[3])
        job = self.add("--keep-finished", "1h")
        with open("/dev/full", "wb") as full:
            self.end(self.work("echo x", stdout=full), says="No space left")
        self.assertEqual(self.cli("jobs", "wait", job).stdout, "x\n")
        self.add("--keep-finished", "1h")
        unread = self.work("yes", "--job-timeout", "300ms")
        self.assertEqual(unread.wait(PATIENCE_S), 0)
        self.end(unread, says="after its timeout")

    def test_times_are_read_as_people_type_them(self) -> None:
        year = datetime.now(UTC).year + 1
        due = datetime(year, 7, 1, 7, 30, tzinfo=UTC)
        self.cli("enqueue", "q", "x", "--run-at", f"{year}-07-01 09:30", env=BERLIN)
        self.cli("enqueue", "q", "--lines", "-", "--with-options", "--delay", "1h",
                 stdin=f'{{"body": "x", "run_at": {due.timestamp()}, "keep_finished": "1d"}}')
        jobs = self.ask("jobs", "list", "q", "--state", "delayed")
        self.assertEqual([job.get("keeps_record") for job in jobs].count(True), 1)
        for job in jobs[0], jobs[1]:
            error = datetime.fromisoformat(job["ready_time"]) - due
            self.assertLess(abs(error.total_seconds()), 60)
        self.assertEqual(self.ask("jobs", "show", self.add("--run-at", "1960-01-01"))["state"],
                         "ready")
        for start, first in (("2100-10-31 02:30", "2100-10-31T00:30:00.000Z"),
                             ("2100-01-02", "2100-01-01T23:00:00.000Z")):
            schedule = self.ask("schedule", "set", "s", "--queue", "q", "--every", "7h",
                                "--start", start, "--keep-finished", "1h", env=BERLIN)
            self.assertEqual((schedule["timing"]["start_time"], schedule["next_time"]),
                             (first, first))
        self.assertEqual(schedule["job"]["keep_finished"], "1h")
        self.assertIn("skip", self.cli("enqueue", "q", "x", "--run-at", "2027-03-28 02:30",
                                       env=BERLIN, codes=[2]).stderr)
        self.cli("enqueue", "q", "x", "--run-at", "", codes=[2])

    def test_restored_job_still_keeps_its_record(self) -> None:
        self.cli("jobs", "cancel", self.add())
        self.add("--keep-finished", "1h")
        self.cli("backup", "create", self.node.folder / "backup")
        self.cli("queue", "delete", "q")
        self.cli("backup", "restore", self.node.folder / "backup", "--queue", "q")
        self.assertTrue(self.first("q")["keeps_record"])
        self.assertEqual(self.ask("queue", "get", "q")["counts"]["total_enqueued"], 1)


class FailoverTest(CommandCase):
    def test_wait_survives_the_death_of_its_node(self) -> None:
        with Cluster(HOLDFAST, shards=1) as cluster:
            self.endpoint = cluster.endpoints
            waiter = self.begin("--timeout", "100s", "enqueue", "q", "x", "--wait")
            other, patience = cluster[1], ("--timeout", "100s")
            job = other.ask(*patience, "reserve", "q", "--wait", "100s", "--lease", "1h")[0]
            cluster[0].kill()
            other.cli(*patience, "delete", job["lease"], "--result", "survived")
            self.assertEqual(self.end(waiter), b"survived")


if __name__ == "__main__":
    overlap.main()
