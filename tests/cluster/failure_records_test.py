"""Why a job failed, from the command line to the disk and back: failure_records_test.py HOLDFAST"""

import json
import sys
import unittest
from typing import Any

from tests.harness.node import Node
from tests.harness.ports import reserve_address

HOLDFAST = sys.argv.pop(1)


class FailureRecords(unittest.TestCase):
    def setUp(self) -> None:
        self.node = self.enterContext(Node(HOLDFAST, shards=1))
        self.job = self.cli("enqueue", "q", "body").strip()

    def cli(self, *arguments: str) -> str:
        return self.node.cli(*arguments).stdout

    def lease(self) -> str:
        return json.loads(self.cli("--format", "json", "reserve", "q"))[0]["lease"]

    def fail_with(self, *messages: str) -> None:
        for message in messages:
            self.cli("release", self.lease(), "--fail", "--delay", "0s", "--error", message)

    def records(self, node: Node | None = None) -> list[dict[str, Any]]:
        """As the node's own replica has them; none if it does not have the job."""
        job = (node or self.node).ask("peek", "--stale", "--id", self.job, codes=range(7))
        return (job or {}).get("failure_records", [])

    def test_records_survive_a_flush_a_crash_and_a_state_transfer(self) -> None:
        self.fail_with("a", "b", "c", "d", "e")
        # The last flush cuts the log, so a new member needs the state.
        self.node.restart().wait_ready()
        self.fail_with("f", "g")
        records = self.records()
        self.assertEqual([(one["number"], one["message"]) for one in records],
                         [(1, "a"), (4, "d"), (5, "e"), (6, "f"), (7, "g")])
        self.node.kill()
        self.node.start().wait_ready()
        self.assertEqual(self.records(), records)
        address = reserve_address()
        self.cli("cluster", "add", "2", address)
        other = self.enterContext(Node(HOLDFAST, node_id=2, listen=address, join=self.node.address))
        other.wait_until(lambda: self.records(other) == records)

    def test_text_cannot_pass_for_our_output(self) -> None:
        self.cli("bury", self.lease(), "--error-type", "Bad", "--error", "x\nid: \x1b[0m\udcff",
                 "--error-stack", "one\nbody:", "--worker", "w1")
        summary = "buried: Bad: x\\nid: \\x1b[0m\ufffd\n"
        peeked = self.cli("peek", "--id", self.job)
        self.assertIn(f"failure 1: {summary}", peeked)
        self.assertIn("  worker: w1\n  | one\n  | body:\nbody:\n", peeked)
        listed = self.cli("jobs", "list", "q", "--state", "buried")
        self.assertIn(f"last failure: {summary}", listed)

    def test_work_records_how_its_command_ended(self) -> None:
        script = "seq 30000 >&2; echo no such user >&2; exit 3"
        for flags in (["--record-stderr"], []):
            done = self.node.cli("work", "q", "--max-jobs", 1, "--quiet", *flags,
                                 "--", "sh", "-c", script)
            self.assertEqual(len(done.stderr.splitlines()), 30001)
        copied, plain = self.records()
        self.assertEqual((copied["type"], copied["message"]), ("exit code 3", "no such user"))
        self.assertEqual(copied["stack"], done.stderr[-8000:])
        self.assertEqual((plain["type"], plain["message"], plain["stack"]), ("exit code 3", "", ""))
        self.assertRegex(plain["worker"], r":\d+$")

    def test_work_shows_the_errors_of_a_running_command(self) -> None:
        # The command ends when it has read its own line from the node.
        script = ('echo waiting >&2; until "$0" --endpoint "$HOLDFAST_JOB_ENDPOINT" jobs log '
                  '"$HOLDFAST_JOB_ID" 2>/dev/null | grep -qx waiting; do sleep 0.2; done')
        done = self.node.cli("work", "q", "--max-jobs", 1, "--record-stderr",
                             "--job-timeout", "20s", "--", "sh", "-c", script, HOLDFAST)
        self.assertIn("1 done", done.stderr)


if __name__ == "__main__":
    unittest.main()
