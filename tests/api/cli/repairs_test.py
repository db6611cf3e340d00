"""Looking into failed and slow jobs: jobs edit, jobs log, workflows and jobs tree --timeline."""

import json
import unittest
from typing import Any

from tests.api.http.http_node import HOLDFAST, Node
from tests.harness import overlap
from tests.harness.process import Process

HOSTILE = "a\x1b[2J\x9b\u202e\rb"
ESCAPED = r"a\x1b[2J\u009b\u202e\rb"


def value(name: str) -> dict[str, Any]:
    return {"kind": "STEP_KIND_VALUE", "name": name}


class RepairCase(unittest.TestCase):
    def setUp(self) -> None:
        self.node = Node(self).wait_ready()
        self.cli, self.ask, self.call = self.node.cli, self.node.ask, self.node.call

    def take(self, queue: str) -> Any:
        return self.call("Reserve", queues=[queue], lease="3600s", wait="60s",
                         knows_waits=True)["jobs"][0]["lease"]

    def running(self, *flags: object, queue: str = "q") -> Any:
        self.cli("enqueue", queue, "old", *flags)
        return self.take(queue)

    def buried(self, *flags: object, **failure: str) -> int:
        lease = self.running(*flags)
        self.call("Bury", leases=[lease], failure=failure)
        return int(lease["job_id"])


class EditTest(RepairCase):
    def test_an_edit_prints_the_id_of_a_copy_with_the_changes(self) -> None:
        old = self.buried("--attribute", "a=1", "--attribute", "b=2", "--keep-finished", "1h",
                          "--typed-attribute", "n:Number=3")
        copy = int(self.cli("jobs", "edit", old, "--attribute", "c=x=y", "--remove-attribute", "a",
                            "--remove-attribute", "n", "--priority", 0).stdout)
        job = self.ask("jobs", "show", copy)
        self.assertEqual((job["state"], job["body"], job["priority"], job["attributes"]),
                         ("ready", "old", 0, {"b": "2", "c": "x=y"}))
        self.assertNotIn("typed_attributes", job)
        self.assertIn(f"Job {copy} took its place",
                      self.cli("jobs", "edit", old, "--priority", 1, codes=[3]).stderr)
        self.assertIn("not failed", self.cli("jobs", "edit", copy, "--body=x", codes=[1]).stderr)
        self.cli("jobs", "edit", 10**9, "--body", "x", codes=[3])

    def test_the_body_comes_from_a_flag_a_file_or_standard_input(self) -> None:
        file = self.node.folder / "body"
        file.write_bytes(b"file\r\n")
        for flags, body in ((("--body", "[1, 2]"), "[1, 2]"), (("--body", "-"), "pipe\n"),
                            (("--body-file", file), "file\r\n"), (("--body-file", "-"), "pipe\n"),
                            (("--body", "", "--allow-empty-body"), "")):
            old = self.buried()
            edit = self.ask("jobs", "edit", old, *flags, stdin="pipe\n")
            self.assertEqual((edit["id"], edit["queue"]), (old, "q"))
            (job,) = self.ask("reserve", "q", "--lease", "1h")
            self.assertEqual((job["id"], job["body"]), (edit["job_id"], body))

    def test_a_slip_leaves_the_job_as_it_is(self) -> None:
        old = self.buried()
        self.assertIn(f"holdfast jobs kick {old}", self.cli("jobs", "edit", old, codes=[2]).stderr)
        for flags in ("--body", "-"), ("--body", ""), ("--body-file", "/dev/null"):
            self.assertIn("is empty", self.cli("jobs", "edit", old, *flags, codes=[2]).stderr)
        for words in ((old, old + 1), ("--body", "x"), (old, "--allow-reordering"),
                      (old, "--body-file", self.node.folder / "missing"), (old, "--attribute", "a"),
                      (old, "--body", "x", "--body-file", "-"), (old, "--attribute", "a=\udcff"),
                      (old, "--priority", "")):
            self.cli("jobs", "edit", *words, codes=[2])
        self.assertIn("has no attribute typo",
                      self.cli("jobs", "edit", old, "--remove-attribute", "typo", codes=[1]).stderr)
        self.assertEqual(self.ask("jobs", "show", old)["state"], "buried")

    def test_an_ordered_group_and_a_dead_letter_get_a_hint(self) -> None:
        self.cli("queue", "set", "q", "--group-max-reserved", 1, "--group-failure", "stop",
                 "--max-attempts", 1, "--dead-letter-queue", "dead")
        self.buried("--group", "g", "--dedup-key", "k")
        self.cli("enqueue", "q", "later", "--group", "g")
        edit = ("jobs", "edit", "--queue", "q", "--dedup-key", "k", "--body", "new")
        self.assertIn("add --allow-reordering", self.cli(*edit, codes=[1]).stderr)
        self.cli(*edit, "--allow-reordering")
        # Under the mode stop, a failed job stays buried instead of becoming a dead letter.
        self.cli("queue", "set", "q", "--group-failure", "wait")
        self.call("Release", leases=[self.take("q")], mode="RELEASE_MODE_FAIL")
        letter = self.node.wait_until(lambda: self.ask("peek", "dead", codes=[0, 3]))
        self.assertIn("holdfast jobs move --queue dead --to-origin",
                      self.cli("jobs", "edit", letter["id"], "--body", "mended").stderr)


class LogTest(RepairCase):
    def follow(self, job: object, *flags: str) -> tuple[Process, Any]:
        """Returns the command, and a function that reads its standard output so far."""
        out = self.node.folder / "followed"
        out.touch()
        command = Process(("sh", "-c", 'exec "$@" >"$0"', out, HOLDFAST, "--endpoint",
                           self.node.address, "jobs", "logs", "-f", job, *flags))
        self.addCleanup(command.close)
        return command, out.read_text

    def test_a_running_job_shows_its_log_without_escape_sequences(self) -> None:
        lease = self.running()
        self.assertIn("no log yet", self.cli("jobs", "log", lease["job_id"], codes=[3]).stderr)
        self.call("Touch", leases=[lease], log=f"one\ttwo\n{HOSTILE}")
        for name in "log", "logs":
            self.assertEqual(self.cli("jobs", name, lease["job_id"]).stdout,
                             f"one\ttwo\n{ESCAPED}\n")
        text = self.cli("jobs", "log", lease["job_id"], "--format", "json").stdout
        self.assertTrue(text.isascii() and "\x1b" not in text, text)
        log = json.loads(text)
        self.assertEqual((log["source"], log["attempt"], log["text"]),
                         ("running", 1, f"one\ttwo\n{HOSTILE}"))

    def test_a_failed_job_shows_the_log_of_its_last_failure(self) -> None:
        job = self.buried(stack=f"at main\n\nLast progress: 40%\nLog:\nfirst\n{HOSTILE}")
        for flags in (), ("--follow",):
            done = self.cli("jobs", "log", job, *flags)
            self.assertEqual(done.stdout, f"first\n{ESCAPED}\n")
            self.assertIn("is buried. This is the log of its failed attempt 1", done.stderr)
        self.assertEqual(self.ask("jobs", "log", job)["source"], "failure")
        self.cli("jobs", "kick", job)
        self.call("Bury", leases=[self.take("q")], failure={"message": HOSTILE, "stack": "at main"})
        done = self.cli("jobs", "log", job, codes=[3])
        self.assertEqual(done.stdout, "")
        self.assertIn(f"its last failure has no log (buried: {ESCAPED})", done.stderr)

    def test_a_job_without_a_log_says_why(self) -> None:
        job = int(self.cli("enqueue", "q", "x", "--keep-finished", "1h").stdout)
        self.assertIn("is ready. A log exists only", self.cli("jobs", "log", job, codes=[3]).stderr)
        self.call("Delete", leases=[self.take("q")])
        self.assertIn("has finished (done)", self.cli("jobs", "log", job, "-f", codes=[3]).stderr)
        self.cli("jobs", "log", 10**9, codes=[3])
        self.cli("jobs", "log", codes=[2])

    def test_follow_prints_each_line_once_and_admits_a_gap(self) -> None:
        def lines(begin: int, end: int) -> str:
            return "".join(f"row {number}\n" for number in range(begin, end))

        command, printed = self.follow(int(self.cli("enqueue", "q", "x").stdout))
        command.wait_until(lambda: "Waiting for a worker" in command.log.read_text())
        lease = self.take("q")
        for begin, end in (0, 1), (0, 100), (50, 150), (300, 400):
            self.assertNotIn("missing", command.log.read_text())
            self.call("Touch", leases=[lease], log=lines(begin, end).rstrip())
            command.wait_until(lambda last=f"row {end - 1}\n": printed().endswith(last))
        self.call("Bury", leases=[lease], failure={"stack": "Log:\n...\n" + lines(350, 402)})
        self.assertEqual(command.wait(), 0)
        self.assertEqual(printed(), lines(0, 150) + lines(300, 402))
        self.assertEqual(command.log.read_text().count("lines may be missing"), 1)

    def test_follow_prints_json_lines_and_ends_with_the_attempt(self) -> None:
        lease = self.running()
        command, printed = self.follow(lease["job_id"], "--format=json")
        for count, log in enumerate(("a", "a\nb"), 1):
            self.call("Touch", leases=[lease], log=log)
            command.wait_until(lambda count=count: printed().count("\n") == count)
        self.call("Delete", leases=[lease])
        self.assertEqual(command.wait(), 0)
        self.assertEqual([json.loads(line)["text"] for line in printed().splitlines()], ["a", "b"])
        self.assertIn("Its last lines may be missing", command.log.read_text())

    def test_the_standard_error_of_a_command_is_its_log(self) -> None:
        self.cli("queue", "set", "q", "--max-attempts", 1)
        job = int(self.cli("enqueue", "q", "x").stdout)
        script = ('echo working >&2; until "$0" jobs log "$1" 2>&1 | grep -q ^working; '
                  "do sleep 0.2; done; echo broken >&2; exit 1")
        self.cli("work", "q", "--max-jobs", 1, "--record-stderr", "--", "sh", "-c", script,
                 HOLDFAST, job)
        self.assertEqual(self.cli("jobs", "log", job).stdout, "working\nbroken\n")


class WorkflowsTest(RepairCase):
    def workflow(self, queue: str = "flows") -> Any:
        lease = self.running(queue=queue)
        self.call("AddSteps", lease=lease, steps=[value("first")])
        return lease

    def suspend(self, lease: Any, seen_steps: int = 1, **fields: Any) -> None:
        self.call("Complete", lease=lease, mode="COMPLETE_MODE_SUSPEND", seen_steps=seen_steps,
                  **fields)

    def test_workflows_are_listed_by_queue_and_state(self) -> None:
        self.assertIn("no workflows", self.cli("workflows").stderr)
        failed, waiting, running = self.workflow(), self.workflow(), self.workflow("workflows")
        self.call("Bury", leases=[failed], failure={"type": "Boom", "message": HOSTILE})
        self.suspend(waiting, children=[{"step": "a", "queue": "kids", "job": {}}])
        done = self.cli("workflows")
        self.assertEqual(([line.split(maxsplit=4)[:3] + line.split(maxsplit=4)[4:]
                           for line in done.stdout.splitlines()[1:]], done.stderr),
                         ([[failed["job_id"], "flows", "failed", f"Boom: {ESCAPED}"],
                           [running["job_id"], "workflows", "running", "attempt 1"],
                           [waiting["job_id"], "flows", "waiting", "for 1 child"]], ""))
        for words, states in ((("flows",), ["failed", "waiting"]), (("workflows",), ["running"]),
                              (("--queue", "flows", "--state", "waiting"), ["waiting"]),
                              (("--state", "failed"), ["failed"]), (("kids",), [])):
            found = self.ask("workflows", *words)
            self.assertEqual([job["workflow_state"] for job in found.pop("workflows")], states)
            self.assertEqual(found, {"incomplete_queues": [], "omits_queues": False})
        self.cli("workflows", "--state", "buried", codes=[2])
        self.cli("workflows", "", codes=[2])
        self.assertIn("all queues: holdfast workflows",
                      self.cli("workflows", "list", codes=[1]).stderr)

    def test_a_partial_list_says_so(self) -> None:
        for _ in range(3):
            self.workflow()
        self.assertIn("more workflows in flows", self.cli("workflows", "--limit", 2).stderr)
        self.assertIn("raise --limit", self.cli("workflows", "flows", "--limit", 2).stderr)
        self.assertEqual(self.ask("workflows", "flows", "--limit", 2)["incomplete_queues"],
                         ["flows"])
        self.assertEqual(self.cli("workflows", "flows", "--limit", 3).stderr, "")

    def test_a_timeline_gives_only_calls_and_waits_a_duration(self) -> None:
        lease = self.workflow()
        self.suspend(lease, children=[{"step": "call", "queue": "kids", "job": {}}])
        self.call("Delete", leases=[self.take("kids")])
        self.suspend(self.take("flows"), 3, delay="3600s", steps=[
            value("second"), {"kind": "STEP_KIND_SLEEP", "name": "nap", "delay": "3600s"}])
        tree = self.ask("jobs", "tree", lease["job_id"], "--timeline")
        spans = [step["span"] for step in tree["steps"]]
        self.assertEqual([(span["kind"], span["open"]) for span in (tree["span"], *spans)],
                         [("job", True), ("since_previous", False), ("job", False),
                          ("since_previous", False), ("timer", True)])
        self.assertAlmostEqual(spans[1]["offset_ms"] + spans[1]["duration_ms"],
                               spans[2]["offset_ms"], delta=1)
        self.assertLess(spans[3]["duration_ms"], 3_600_000)
        self.assertNotIn("span", self.ask("jobs", "tree", lease["job_id"]))
        text = self.cli("jobs", "tree", lease["job_id"], "--timeline").stdout
        for line in (r"flows +job +delayed +0 +\S+\+ +█{40}",
                     r"├─ first +value +done +0 +\(\S+\) +·+",
                     r"└─ nap +sleep +sleeping +\S+ +\S+\+ +░+", "· .* its start is not recorded"):
            self.assertRegex(text, f"(?m)^{line}$")

    def test_a_message_answers_an_approval_and_a_kick_runs_a_failed_step_again(self) -> None:
        lease = self.workflow()
        job = lease["job_id"]
        self.suspend(lease, wait={"wake_after": 1})
        self.assertIn("for a message", self.cli("workflows").stdout)
        self.cli("jobs", "send", job, "--name", "approval", "--data", "true")
        lease = self.take("flows")
        self.call("AddSteps", lease=lease, steps=[
            {"kind": "STEP_KIND_ERROR", "name": "charge", "failure": {"message": "declined"}}])
        self.call("Bury", leases=[lease])
        self.cli("jobs", "kick", job, "--step", "charge")
        self.assertTrue(self.ask("jobs", "tree", job)["steps"][-1]["reset"])
        self.assertIn("ready for a worker", self.cli("workflows", "--state", "running").stdout)


if __name__ == "__main__":
    overlap.main()
