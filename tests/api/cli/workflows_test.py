"""Follow-ups, batches and dead letters on the command line."""

import concurrent.futures
import json
import unittest
from datetime import UTC, datetime
from typing import Any

import grpc

from tests.api.http.http_node import HOLDFAST, Node
from tests.harness.process import run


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
                             '{"queue": "a", "body": "x"}\n' * 101: "more than 100"}.items():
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
        self.assertEqual(self.ask("batch", "show", "q", "b", "--wait", codes=[1])["cancelled"], 1)
        self.assertEqual(self.take("end")["ended_batch"]["cancelled"], 1)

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
        self.cli("queue", "set", "q", "--backoff-min", "0s", "--backoff-max", "0s")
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


class OldNodeTest(unittest.TestCase):
    def test_node_that_ignores_the_batch_is_reported(self) -> None:
        server = grpc.server(concurrent.futures.ThreadPoolExecutor(2))
        job_7 = grpc.unary_unary_rpc_method_handler(lambda *_: b"\x0a\x02\x08\x07")
        server.add_generic_rpc_handlers(
            [grpc.method_handlers_generic_handler("holdfast.v1.Holdfast", {"Enqueue": job_7})])
        port = server.add_insecure_port("127.0.0.1:0")
        server.start()
        self.addCleanup(server.stop, 0)
        for words in ["x", "--count", "2000"], ["--lines", "-"]:
            done = run(HOLDFAST, "--endpoint", f"127.0.0.1:{port}", "enqueue", "q", *words,
                       "--batch", "b", stdin="x\n", codes=[1])
            self.assertEqual(done.stderr.count("does not support batches"), 1, done.stderr)


if __name__ == "__main__":
    unittest.main()
