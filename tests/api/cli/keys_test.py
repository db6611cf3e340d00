"""Commands that name a job by its queue and dedup key."""

import concurrent.futures
import unittest
from typing import Any

import grpc

from tests.api.cli.node_error import nested, reject
from tests.api.http.http_node import HOLDFAST, Node
from tests.harness import overlap
from tests.harness.ports import HOST
from tests.harness.process import run

KEY = "invoice 17/ö"
NAMED = ("--queue", "q", "--dedup-key", KEY)
READS = ("jobs show", "jobs wait", "peek", "why", "push status")
REMOVALS = ("jobs cancel", "jobs delete")


class KeysTest(unittest.TestCase):
    def setUp(self) -> None:
        self.node = Node(self).wait_ready()
        self.cli, self.ask = self.node.cli, self.node.ask

    def add(self, *flags: object) -> int:
        return int(self.ask("enqueue", "q", "x", "--dedup-key", KEY, *flags)[0]["id"])

    def test_a_wait_for_the_duplicate_of_a_dead_letter_says_that_it_has_left(self) -> None:
        self.cli("queue", "set", "q", "--max-attempts", "1", "--dead-letter-queue", "dead")
        job = self.add()
        self.cli("work", "q", "--max-jobs", "1", "--", "false")
        self.node.wait_until(
            lambda: "in transit" not in self.cli("jobs", "show", job, codes=[3]).stderr)
        wait = ("enqueue", "q", "x", "--dedup-key", KEY, "--wait", "2s")
        self.assertRegex(self.cli(*wait, codes=[3]).stderr, f"job {job} has left .* dead letter")

    def test_the_scope_window_differs_from_no_scope(self) -> None:
        self.cli("queue", "set", "q", "--dedup-window", "1ms")
        self.cli("enqueue", "q", "x", "--dedup-key", "unscoped")
        self.cli("enqueue", "q", "x", "--dedup-key", "flag", "--dedup-scope", "window")
        self.cli("enqueue", "q", "--lines", "-", "--with-options",
                 stdin='{"body": "x", "dedup_key": "line", "dedup_scope": "window"}')
        # Once this job is ready, the windows have ended.
        self.cli("enqueue", "q", "x", "--delay", "5ms")
        for _ in range(4):
            self.cli("reserve", "q", "--wait", "60s")
        for key, code in ("unscoped", 0), ("flag", 3), ("line", 3):
            self.cli("jobs", "show", "--queue", "q", "--dedup-key", key, codes=[code])

    def test_a_key_finds_the_job_until_the_queue_forgets_it(self) -> None:
        self.cli("enqueue", "q", "other", "--dedup-key", "other", "--priority", 2000)
        job = self.add("--dedup-scope", "done")
        for words in (("jobs", "show", *NAMED), ("peek", *NAMED), ("peek", *NAMED[1:]),
                      ("push", "status", *NAMED)):
            self.assertEqual(self.ask(*words)["id"], job)
        self.assertIn(f"Job {job} ", self.cli("why", *NAMED).stdout)
        self.assertIn(f"jobs wait {job}",
                      self.cli("jobs", "wait", *NAMED, "--for", 0, codes=[10]).stderr)
        self.cli("reserve", "q", "--lease", "1h")
        self.assertIn("JOB_RESERVED", self.cli("jobs", "delete", *NAMED, codes=[1]).stderr)
        self.assertEqual(self.cli("jobs", "delete", *NAMED, "--cancel-reserved").stdout,
                         f"{job} deleted\n")
        for command in READS + REMOVALS:
            done = self.cli(*command.split(), *NAMED, codes=[3 if command in READS else 1])
            self.assertIn("has no job with the dedup key", done.stderr, command)
        self.assertEqual(self.ask("peek", "q")["body"], "other")

    def test_a_producer_cancels_by_key_and_finds_the_record(self) -> None:
        job = self.add()
        admin = self.cli("token", "create", "admin", "--data-dir", self.node.data).stdout.strip()
        self.node.client_env["HOLDFAST_TOKEN"] = admin
        producer = {"HOLDFAST_TOKEN":
                    self.cli("token", "create", "p", "--allow", "enqueue:q").stdout.strip()}
        self.assertEqual(self.ask("jobs", "cancel", *NAMED, env=producer),
                         [{"id": job, "dedup_key": KEY, "result": "cancelled"}])
        self.assertEqual(self.ask("jobs", "show", job)["end"]["outcome"], "cancelled")

    def test_a_mistake_with_a_key_deletes_nothing(self) -> None:
        job = self.add()
        self.cli("bury", self.ask("reserve", "q")[0]["lease"])
        for words in ((*NAMED[:3], ""), (*NAMED, "--dry-run"), (*NAMED, "--state", "ready"),
                      NAMED[2:], (job, *NAMED), (*NAMED[:2], "--cancel-reserved")):
            self.cli("jobs", "delete", *words, codes=[2])
        for command in "jobs cancel", "jobs show", "jobs wait", "push status":
            for words in ((), NAMED[:2], NAMED[2:], (job, *NAMED), (*NAMED[:3], "\udcff")):
                self.cli(*command.split(), *words, codes=[2])
        self.assertEqual(self.ask("jobs", "show", job)["state"], "buried")

    def test_failures_lead_to_the_whole_stack_with_its_log(self) -> None:
        stacks = {}
        for name in "ab":
            self.cli("enqueue", "q", "x")
            (job,) = self.ask("reserve", "q")
            stacks[job["id"]] = ["at main", "", "Log:", *[name * 99] * 40, "\x1b[2Jend"]
            self.cli("bury", job["lease"], "--error", "no answer",
                     "--error-stack", "\n".join(stacks[job["id"]]))
        titles, row = map(str.split, self.cli("failures", "--queue", "q").stdout.splitlines())
        self.assertEqual(row[0], "2")
        example = int(row[titles.index("EXAMPLE")])
        expected = "".join(f"  | {line}\n" for line in stacks[example]).replace("\x1b", r"\x1b")
        self.assertIn(expected, self.cli("jobs", "show", example).stdout)


class ScriptedNodeTest(unittest.TestCase):
    """A real node cannot be made to lose a job exactly between two calls."""

    def serve(self, respond: Any) -> str:
        server = grpc.server(self.enterContext(concurrent.futures.ThreadPoolExecutor(1)))
        server.add_generic_rpc_handlers([grpc.method_handlers_generic_handler(
            "holdfast.v1.Holdfast",
            {method: grpc.unary_unary_rpc_method_handler(
                lambda request, context, method=method: respond(method, request, context))
             for method in ("WaitForJob", "Peek", "DeleteJobs")})])
        info = grpc.unary_unary_rpc_method_handler(lambda *_: b"")
        server.add_generic_rpc_handlers(
            [grpc.method_handlers_generic_handler("holdfast.v1.Admin", {"GetNodeInfo": info})])
        endpoint = f"{HOST}:{server.add_insecure_port(f'{HOST}:0')}"
        server.start()
        self.addCleanup(server.stop, None)
        return endpoint

    def test_a_wait_goes_by_id_and_asks_for_the_key_again_if_the_job_is_gone(self) -> None:
        asked: list[int | str] = []
        # The field 1 is the job's id, both in the request and in the response's job.
        script = iter([b"\x08\x05", None, b"\x08\x06", None, None])

        def respond(_: str, request: bytes, context: Any) -> bytes:
            asked.append(request[1] if request[0] == 0x08 else "key")
            if (job := next(script)) is None:
                reject(context, grpc.StatusCode.NOT_FOUND, "JOB_NOT_FOUND", "There is no such job.")
            return nested(1, job or b"")

        done = run(HOLDFAST, "--endpoint", self.serve(respond), "jobs", "wait", *NAMED, codes=[3])
        self.assertEqual(asked, ["key", 5, "key", 6, "key"])
        self.assertIn("job 6 has left its queue", done.stderr)


if __name__ == "__main__":
    overlap.main()
