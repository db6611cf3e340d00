"""Follow-ups, batches and dead letters on the command line."""

import json
import re
import shlex
import unittest
from datetime import UTC, datetime
from typing import Any

from tests.api.http.http_node import Node
from tests.harness import overlap


class WorkflowsTest(unittest.TestCase):
    def setUp(self) -> None:
        self.node = Node(self).wait_ready()
        self.cli, self.ask = self.node.cli, self.node.ask

    def take(self, queue: str) -> Any:
        return self.ask("reserve", queue, "--wait", "60s", "--lease", "1h")[0]

    def work(self, queue: str, jobs: int, script: str) -> str:
        done = self.cli("work", queue, "--max-jobs", jobs, "--", "sh", "-c", script,
                        env={"TMPDIR": str(self.node.folder), "HOLDFAST_ENDED_BATCH": "inherited"})
        self.assertEqual(list(self.node.folder.glob("holdfast-follow-ups-*")), [])
        return str(done.stdout)

    def test_complete_enqueues_each_body_as_it_was_written(self) -> None:
        self.cli("enqueue", "q", "x")
        lease = self.take("q")["lease"]
        for lines, cause in {'{"body": "x"}': '"queue" must be', "\n[]": "line 2",
                             '{"queue": "a", "body": "x"}\n' * 10_001: "than 10000"}.items():
            self.assertIn(cause, self.cli("complete", lease, "--follow-ups", "-", stdin=lines,
                                          codes=[2]).stderr)
        self.cli("complete", lease, "--follow-up", "next", codes=[2])
        self.cli("complete", lease, "--error", "why", codes=[2])
        bodies = ["{}", "[1,2]", "", "%%", "-5", "--no-flag", "a b"]
        flags = [word for body in bodies for word in ("--follow-up", "next", body)]
        self.cli("complete", *flags, lease, "--follow-ups", "-",
                 stdin='\ufeff{"queue": "next", "body": "last", "priority": 2000}\r\n\r\n')
        self.assertEqual([self.take("next")["body"] for _ in range(8)], [*bodies, "last"])
        self.assertIn("JOB_NOT_FOUND", self.cli("complete", lease, *flags, codes=[1]).stderr)
        self.cli("enqueue", "q", "x")
        self.cli("complete", self.take("q")["lease"], "--bury", "--error", "why", *flags[:3])
        self.assertIn("buried: why", self.cli("peek", "q", "--state", "buried").stdout)
        self.assertEqual(self.take("next")["body"], "{}")

    def test_complete_and_work_take_10000_follow_ups_with_attributes(self) -> None:
        line = json.dumps({"queue": "next", "body": "x", "attributes": {"a": "1", "b": "2"}})
        self.cli("enqueue", "q", "x", "--count", 2)
        self.cli("complete", self.take("q")["lease"], "--follow-ups", "-",
                 stdin=f"{line}\n" * 10_000)
        self.work("q", 1, f"yes '{line}' | head -n 10000 > \"$HOLDFAST_FOLLOW_UPS\"")
        self.node.await_metric('holdfast_queue_jobs{queue="next",state="ready"}', 20_000)
        self.assertEqual(self.take("next")["attributes"], {"a": "1", "b": "2"})

    def test_record_shows_the_command_that_lists_its_follow_ups(self) -> None:
        job = self.ask("enqueue", "q", "x", "--keep-finished", "1h")[0]["id"]
        targets = ["q", "a", "b", "c"]
        for target in targets:
            self.cli("enqueue", target, "unrelated")
        self.cli("complete", self.take("q")["lease"],
                 *[word for target in targets * 2 for word in ("--follow-up", target, "next")])
        self.node.wait_until(lambda: self.ask("transit", "list") == [])
        self.assertEqual([(each["queue"], each["jobs"])
                          for each in self.ask("jobs", "show", job)["end"]["follow_ups"]],
                         [(target, 2) for target in targets])
        commands = re.findall("follow-ups: 2 in .*: holdfast (.*)",
                              self.cli("jobs", "show", job).stdout)
        self.assertEqual([[each["body"] for each in self.ask(*shlex.split(command), "--bodies")]
                          for command in commands], [["next", "next"]] * len(targets))

    def test_strict_batch_succeeds_after_a_retry_of_its_buried_jobs(self) -> None:
        self.cli("enqueue", "q", "x", "--strict", codes=[2])
        self.cli("enqueue", "q", "other", "--batch", "plain")
        self.cli("enqueue", "q", "--lines", "-", "--batch", "b 1", "--strict", stdin="1\n")
        self.cli("enqueue", "q", "2", "--batch", "b 1", "--strict", "--close")
        self.assertIn("strict: on\n", self.cli("batch", "show", "q", "b 1").stdout)
        self.assertTrue(self.ask("batch", "show", "q", "plain")["strict"])
        self.cli("bury", self.take("q")["lease"], self.take("q")["lease"])
        buried = ("q", "--state", "buried", "--batch", "b 1")
        self.assertEqual([job["body"] for job in self.ask("jobs", "list", *buried, "--bodies")],
                         ["1"])
        self.assertEqual(self.cli("jobs", "count", *buried).stdout, "1\n")
        for flags in ("--queue", "q", "--batch", ""), ("1", "--batch", "plain"):
            self.cli("jobs", "delete", *flags, codes=[2])
        self.assertIn("(retry buried jobs of q in batch 'b 1') done: 1 changed",
                      self.cli("jobs", "retry", "--queue", *buried).stdout)
        self.cli("delete", self.take("q")["lease"], self.take("q")["lease"])
        self.assertEqual(self.ask("batch", "show", "q", "b 1", "--wait")["done"], 2)

    def test_cancel_that_waits_for_the_lease_is_shown(self) -> None:
        self.assertIn("cancel mode: wait\n",
                      self.cli("queue", "set", "q", "--cancel", "wait").stdout)
        running, ready = (job["id"] for job in self.ask("enqueue", "q", "x", "--count", 2))
        lease = self.take("q")["lease"]
        self.assertEqual(self.cli("jobs", "cancel", running, ready).stdout,
                         f"{running} cancelled, but it ends only with its lease\n"
                         f"{ready} cancelled\n")
        self.assertTrue(self.ask("jobs", "cancel", running)[0]["lease_continues"])
        self.assertIn("cancel requested: ", self.cli("jobs", "show", running).stdout)
        self.assertTrue(self.ask("jobs", "show", running)["cancel_requested"])
        self.assertTrue(self.ask("touch", lease)[0]["cancel_requested"])

    def test_queue_counts_its_expired_jobs(self) -> None:
        self.cli("queue", "set", "q", "--ttl", "1s")
        self.cli("enqueue", "q", "x", "--count", 2)
        self.node.wait_until(lambda: self.ask("queue", "show", "q")["counts"]["total_expired"] == 2)
        self.assertIn("total expired: 2\n", self.cli("queue", "show", "q").stdout)

    def test_batch_of_lines_grows_and_reports_to_its_follow_up(self) -> None:
        self.cli("enqueue", "rows", "--lines", "-", "--batch", "b 1", "--close", "--keep", "1h",
                 "--on-success", "summary", "{}", stdin="1\n2\n")
        self.assertEqual(self.ask("peek", "rows")["batch"], "b 1")
        self.assertRegex(self.cli("batch", "list").stdout, r"rows +b 1 +closed +2 +2 +0")
        self.node.await_metric("holdfast_batches_running", 1)
        self.node.await_metric("holdfast_batches_running_led", 1)
        member = json.dumps({"queue": "rows", "body": "3", "join_batch": True})
        script = ('echo "$HOLDFAST_JOB_BATCH$HOLDFAST_ENDED_BATCH"; [ "$(cat)" != 2 ] || '
                  f"echo '{member}' >> \"$HOLDFAST_FOLLOW_UPS\"")
        self.assertEqual(self.work("rows", 3, script), "b 1\n" * 3)
        self.assertEqual(self.ask("batch", "show", "rows", "b 1", "--wait")["done"], 3)
        self.node.wait_until(lambda: "ended batch: b 1\n" in self.cli(
            "peek", "summary", codes=[0, 3]).stdout)
        self.assertEqual(self.work("summary", 1, "cat; echo $HOLDFAST_ENDED_BATCH_DONE"), "{}3\n")
        self.assertEqual(self.ask("batch", "list", "rows", "--running"), [])
        self.node.await_metric('holdfast_requests_total{method="complete",result="OK"}', 1)

    def test_batch_stays_open_unless_all_its_jobs_were_accepted(self) -> None:
        self.cli("queue", "set", "q", "--max-jobs", 1)
        done = self.cli("enqueue", "q", "x", "--count", 2, "--batch", "b", "--close", codes=[1])
        self.assertIn("can never fit; nothing was done", done.stderr)
        self.assertEqual(self.ask("batch", "list", "q"), [])
        # The first call of 1,000 copies fits, and the second does not.
        self.cli("queue", "set", "q", "--max-jobs", 1000)
        for words, stdin in ((["x", "--count", 1001], ""), (["--lines", "-"], "a\nb\n"),
                             (["--lines", "-", "--with-options"], "not JSON")):
            done = self.cli("enqueue", "q", *words, "--batch", "b", "--close", stdin=stdin,
                            codes=[1, 2])
            self.assertIn("not closing batch b", done.stderr)
            self.assertEqual(self.ask("batch", "show", "q", "b")["state"], "open")
        for flags in ("--close",), ("--batch", ""), ("--batch", "b", "--on-end", "end"):
            self.cli("enqueue", "q", "x", *flags, codes=[2])
        forgot = self.cli("enqueue", "q", "--batch", "b", "--on-end", "end", "--close", codes=[2])
        self.assertIn("needs a body before --close", forgot.stderr)
        self.cli("enqueue", "q", "--batch", "b", "--on-end", "end", "x")
        self.assertIn("BATCH_NOT_FOUND", self.cli("batch", "close", "q", "typo", codes=[1]).stderr)
        self.assertEqual(self.ask("batch", "close", "q", "b")["state"], "closed")
        self.assertTrue(self.ask("batch", "cancel", "q", "b")["cancel_requested"])
        ended = self.ask("batch", "show", "q", "b", "--wait", codes=[1])
        self.assertEqual(ended["cancelled"], 1000)
        self.assertEqual(self.take("end")["ended_batch"]["cancelled"], 1000)

    def test_failed_command_adds_no_follow_up_and_its_job_becomes_a_letter(self) -> None:
        self.cli("queue", "set", "q", "--max-attempts", 1, "--dead-letter-queue", "dead")
        self.assertIn("dead letter queue: dead\n", self.cli("queue", "show", "q").stdout)
        for line, code, cause in (('{"queue": "next", "body": ""}', 1, "exit code 1"),
                                  ("oops", 0, "line 1: invalid JSON"),
                                  ('{"queue": "no name", "body": ""}', 0, "follow_ups[0].queue")):
            job = self.ask("enqueue", "q", "x")[0]["id"]
            self.work("q", 1, f"echo '{line}' > \"$HOLDFAST_FOLLOW_UPS\"; exit {code}")
            shown = self.node.wait_until(lambda: self.cli("peek", "dead", codes=[0, 3]).stdout)
            self.assertIn(f"origin: job {job} of queue q\n", shown)
            self.assertIn(cause, shown)
            self.assertEqual(self.work("dead", 1, "echo $HOLDFAST_ORIGIN_QUEUE "
                                       "$HOLDFAST_ORIGIN_JOB_ID"), f"q {job}\n")
        self.cli("peek", "next", codes=[3])
        self.assertNotIn("dead_letter_queue",
                         self.ask("queue", "set", "q", "--dead-letter-queue", ""))

    def test_job_whose_follow_ups_are_refused_waits_like_any_failed_job(self) -> None:
        script = """echo '{"queue": "no name", "body": ""}' > "$HOLDFAST_FOLLOW_UPS" """
        self.cli("queue", "defaults", "--backoff-min", "0s", "--backoff-max", "0s")
        self.cli("enqueue", "q", "x")
        for _ in range(9):
            self.cli("release", self.take("q")["lease"], "--fail")
        self.cli("queue", "set", "slow", "--backoff-min", "1h", "--backoff-max", "1h")
        self.cli("enqueue", "slow", "x")
        for queue, low, high in ("q", 100, 300), ("slow", 900, 7200):
            self.work(queue, 1, script)
            job = self.ask("peek", queue, "--state", "delayed")
            wait = datetime.fromisoformat(job["ready_time"]) - datetime.now(UTC)
            self.assertTrue(low < wait.total_seconds() <= high, job)

    def test_command_adds_follow_ups_without_a_writable_tmpdir(self) -> None:
        for folder in "/proc", str(self.node.folder / "missing"):
            self.cli("enqueue", "q", "x")
            self.cli("work", "q", "--max-jobs", 1, "--", "sh", "-c",
                     """echo '{"queue": "next", "body": "y"}' >> "$HOLDFAST_FOLLOW_UPS" """,
                     env={"TMPDIR": folder})
            self.assertEqual(self.take("next")["body"], "y")


if __name__ == "__main__":
    overlap.main()
