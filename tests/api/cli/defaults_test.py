"""Everyday commands do what their user meant, or change nothing."""

import json
import signal
import unittest
from typing import Any

from tests.api.guards.terminal import type_line
from tests.api.http.http_node import HOLDFAST, Node
from tests.api.manage.managed_node import start_level_9
from tests.harness.process import Process

LATE = ("enqueue", "q", "x", "--delay", "2h", "--ttl", "1h")


class DefaultsCase(unittest.TestCase):
    def setUp(self) -> None:
        self.node = Node(self, shards=1).wait_ready()
        self.cli, self.ask = self.node.cli, self.node.ask

    def counts(self, queue: str = "q") -> dict[str, int]:
        counts = self.ask("queue", "get", queue)["counts"]
        return {state: counts[state] for state in ("ready", "delayed", "reserved", "buried")
                if counts[state]}

    def take(self, *flags: str) -> str:
        return str(self.ask("reserve", "q", "--wait", "60s", *flags)[0]["lease"])

    def failure(self, *words: object, code: int = 1) -> str:
        return self.cli(*words, codes=[code]).stderr


class EnqueueTest(DefaultsCase):
    def test_guard_rejects_until_a_flag_or_a_variable_accepts_it(self) -> None:
        self.assertIn("--accept delay_beyond_ttl", self.failure(*LATE))
        self.failure(*LATE, "--accept", "other")
        self.assertEqual(self.ask("queue", "list"), [])
        for flags, env in ((("--accept", "a,delay_beyond_ttl", "--accept", "b"), {}),
                           (("--silence-warnings", "delay_beyond_ttl"), {}),
                           ((), {"HOLDFAST_ACCEPT": "größe, DELAY_BEYOND_TTL"})):
            self.assertEqual(self.cli(*LATE, *flags, env=env).stderr, "")
        self.assertEqual(self.counts(), {"delayed": 3})

    def test_guarded_line_is_named_and_stops_no_other(self) -> None:
        lines = '{"body": "a"}\n{"body": "b", "delay": "2h", "ttl": "1h"}\n{"body": "c"}\n'
        command = ("enqueue", "q", "--with-options", "--lines", "-")
        done = self.cli(*command, stdin=lines, codes=[1])
        self.assertRegex(done.stderr, r"(?s)not enqueued: line 2\n.*--accept delay_beyond_ttl")
        self.assertEqual(self.counts(), {"ready": 2})
        self.cli(*command, "--accept", "delay_beyond_ttl", stdin=lines.splitlines()[1])
        self.assertEqual(self.counts(), {"ready": 2, "delayed": 1})

    def test_full_queue_takes_no_copy_and_its_request_id_works_later(self) -> None:
        self.cli("queue", "set", "q", "--max-jobs", 3)
        self.assertIn("never fit", self.failure("enqueue", "q", "x", "--count", 4))
        self.cli("enqueue", "q", "x", "--count", 2)
        # A command that waited for room would outlast the test's patience.
        two = ("enqueue", "q", "y", "--count", 2, "--timeout", "1h")
        for flags in (), ("--request-id", "r"):
            self.assertIn("[QUEUE_FULL_JOBS]", self.failure(*two, *flags))
        self.assertEqual(self.counts(), {"ready": 2})
        self.cli("delete", self.take())
        self.assertEqual(self.ask(*two, "--request-id", "r"), self.ask(*two, "--request-id", "r"))
        self.assertEqual(self.counts(), {"ready": 3})

    def test_request_id_with_another_body_fails_and_names_the_first_job(self) -> None:
        job = self.cli("enqueue", "q", "first", "--request-id", "r").stdout.strip()
        self.assertIn(f"job {job}", self.failure("enqueue", "q", "second", "--request-id", "r"))
        self.assertEqual(self.counts(), {"ready": 1})


class KickTest(DefaultsCase):
    def test_second_kick_leaves_the_delayed_jobs(self) -> None:
        self.cli("enqueue", "q", "next month", "--delay", "720h")
        self.cli("enqueue", "q", "failed")
        self.cli("bury", self.take())
        self.assertEqual([self.ask("kick", "q")["kicked"] for _ in "12"], [1, 0])
        self.assertIn("--from delayed", self.failure("kick", "q", "--include-sleeping", code=2))
        self.assertEqual(self.counts(), {"ready": 1, "delayed": 1})
        self.cli("kick", "q", "--from", "delayed")
        self.assertEqual(self.counts(), {"ready": 2})

    def test_job_whose_key_another_job_has_stays_buried(self) -> None:
        keyed = ("enqueue", "q", "x", "--dedup-key", "k", "--dedup-scope", "done")
        job = self.cli(*keyed).stdout.strip()
        self.cli("enqueue", "q", "plain")
        self.cli("bury", self.take(), self.take())
        self.cli(*keyed)
        done = self.cli("kick", "q", "--format", "json", codes=[1])
        self.assertEqual(json.loads(done.stdout), {"kicked": 1, "skipped_doubles": 1})
        self.assertRegex(done.stderr, "1 job stays buried.*--accept kick_doubles_job")
        self.assertIn("--accept kick_doubles_job", self.failure("jobs", "kick", job))
        self.assertEqual(self.counts(), {"ready": 2, "buried": 1})
        self.cli("kick", "q", "--accept", "kick_doubles_job")
        self.assertEqual(self.counts(), {"ready": 3})


class SettlementTest(DefaultsCase):
    def test_late_delete_counts(self) -> None:
        self.cli("enqueue", "q", "x")
        lease = self.take("--lease", "10ms")
        self.node.wait_until(lambda: "reserved" not in self.counts())
        self.cli("delete", lease)
        self.assertEqual(self.counts(), {})

    def test_third_release_backs_off_unless_it_names_a_delay(self) -> None:
        self.cli("queue", "set", "q", "--backoff-min", "1h")
        self.cli("enqueue", "q", "x")
        for flags in (), (), ("--delay", "0"):
            self.cli("release", self.take(), *flags)
            self.assertEqual(self.counts(), {"ready": 1})
        self.cli("release", self.take())
        self.assertEqual(self.ask("peek", "q", "--state", "delayed")["failures"], 0)

    def test_work_retries_at_once_with_a_backoff_of_0_and_ends_in_a_dead_letter(self) -> None:
        self.cli("queue", "set", "q", "--backoff-min", 0, "--max-attempts", 2,
                 "--dead-letter-queue", "dead")
        self.cli("enqueue", "q", "x")
        self.cli("work", "q", "--max-jobs", 1, "--", "false")
        self.assertEqual(self.counts(), {"ready": 1})
        self.cli("work", "q", "--max-jobs", 1, "--", "false")
        self.assertEqual(self.ask("reserve", "dead", "--wait", "60s")[0]["body"], "x")

    def work_past_the_lease(self, script: str) -> Any:
        """Freezes a worker until its lease has expired. Returns the queue's counts afterwards."""
        self.cli("queue", "set", "q", "--backoff-min", "1h")
        self.cli("enqueue", "q", "x")
        worker = self.enterContext(Process(
            [HOLDFAST, "--endpoint", self.node.address, "work", "q", "--max-jobs", 1, "--lease",
             "2s", "--", "sh", "-c", f"trap 'exit 0' TERM; echo begun; {script}"]))
        worker.wait_until(lambda: "begun" in worker.log.read_text())
        worker.signal(signal.SIGSTOP)
        self.node.wait_until(lambda: self.counts() == {"delayed": 1})
        worker.signal(signal.SIGCONT)
        self.assertEqual(worker.wait(), 0)
        return self.counts()

    def test_work_keeps_a_job_whose_command_it_ended_for_a_lost_lease(self) -> None:
        self.assertEqual(self.work_past_the_lease("while :; do sleep 0.05; done"), {"delayed": 1})

    def test_work_deletes_a_job_whose_command_had_finished(self) -> None:
        until_frozen = "until grep -q '^State:.T' /proc/$PPID/status; do sleep 0.01; done"
        self.assertEqual(self.work_past_the_lease(until_frozen), {})


class QueueTest(DefaultsCase):
    def test_cancel_mode_is_shown_unless_it_is_auto(self) -> None:
        for mode, shown in ("now", "now"), ("wait", "wait"), ("auto", None):
            self.assertEqual(self.ask("queue", "set", "q", "--cancel", mode).get("cancel_mode"),
                             shown)
            self.assertEqual(f"cancel mode: {mode}" in self.cli("queue", "show", "q").stdout,
                             shown is not None)

    def test_runs_imply_wait_unless_the_command_names_a_mode(self) -> None:
        self.assertEqual(self.ask("queue", "set", "a", "--group-runs")["group_failure"], "wait")
        named = self.ask("queue", "set", "b", "--group-runs", "--group-failure", "next")
        self.assertNotIn("group_failure", named)

    def test_ending_only_the_holds_leaves_a_pause(self) -> None:
        self.cli("enqueue", "q", "x")
        self.cli("release", self.take(), "--hold-queue", "1h")
        self.cli("pause", "q")
        self.assertIn("on hold until", self.cli("queue", "show", "q").stdout)
        self.cli("resume", "q", "--only-holds")
        shown = self.cli("queue", "show", "q").stdout
        self.assertEqual(("paused until" in shown, "on hold until" in shown), (True, False))

    def test_deletion_of_a_queue_without_jobs_lists_what_else_goes(self) -> None:
        self.cli("push", "subscribe", "q", "queue:copies")
        self.cli("schedule", "set", "nightly", "--queue", "q", "--cron", "0 0 29 2 *")
        self.cli("enqueue", "q", "--batch", "scan")
        done = type_line(self.node, "queue delete q", "n")
        self.assertIn("delete the queue q with 1 subscriber (copies), 1 schedule (nightly), "
                      "1 unfinished batch (scan)", done.stderr)
        self.assertEqual((done.returncode, len(self.ask("schedule", "list"))), (1, 1))


class OldLevelTest(unittest.TestCase):
    def test_guard_only_warns_while_a_kick_and_a_full_queue_are_safe(self) -> None:
        node = start_level_9(self)
        self.assertRegex(node.cli(*LATE).stderr, r"warning: .*\[delay_beyond_ttl\]")
        self.assertEqual(node.ask("kick", "q"), {"kicked": 0})
        node.cli("queue", "set", "q", "--max-jobs", 1)
        full = node.cli("enqueue", "q", "x", "--timeout", "1h", codes=[1])
        self.assertIn("[QUEUE_FULL_JOBS]", full.stderr)


if __name__ == "__main__":
    unittest.main()
