"""The base of the tests of `holdfast why`: checks a cause, and runs the command that it prints."""

import os
import re
import time
import unittest
from datetime import datetime
from typing import Any

from tests.api.http.http_node import HOLDFAST
from tests.api.manage.managed_node import ManagedNode, start_node
from tests.harness.process import Process, run

HOUR_S = 3600
# The node converts its log time to the wall clock.
CLOCK_ERROR_S = 0.25

# A job's id, or a queue's name.
Subject = int | str


class WhyCase(unittest.TestCase):
    def start(self, **settings: Any) -> None:
        self.use(start_node(self, **settings))

    def use(self, node: ManagedNode) -> None:
        self.node, self.cli, self.ask = node, node.cli, node.ask
        (node.folder / "bin").mkdir()
        (node.folder / "bin" / "holdfast").symlink_to(HOLDFAST)
        self.shell_env = {"PATH": f"{node.folder}/bin:{os.environ['PATH']}",
                          "HOLDFAST_ENDPOINT": node.address}
        self.began_s = time.time()

    def add(self, queue: str, count: int = 1, **job: Any) -> list[int]:
        results = self.node.call("Enqueue", queue=queue, jobs=[job] * count)["results"]
        return [int(result["job_id"]) for result in results]

    def take(self, queue: str) -> Any:
        """Reserves the next job for an hour."""
        (job,) = self.node.call("Reserve", queues=[queue], wait="60s", lease="3600s")["jobs"]
        return job

    def assert_runs(self, queue: str, job: int) -> None:
        self.assertEqual(int(self.take(queue)["id"]), job)

    def assert_stands(self, queue: str) -> None:
        self.assertEqual(self.node.call("Reserve", queues=[queue])["jobs"], [])

    def counts(self, queue: str) -> dict[str, int]:
        """The jobs of the queue, for each state that has any."""
        counts = self.node.call("GetQueue", name=queue)["counts"]
        return {state: int(counts[state]) for state in ("ready", "delayed", "reserved", "buried")
                if int(counts[state])}

    def causes(self, subject: Subject) -> list[Any]:
        field = "job_id" if isinstance(subject, int) else "queue"
        return list(self.node.manage("Why", **{field: subject})["causes"])

    def expect(self, subject: Subject, kind: str, *, since: bool = False, until_s: int = 0,
               needs_action: bool = False, place: int = 0) -> Any:
        """Waits for a cause at this place of the answer, checks it, and returns it.

        `since`: it has begun after `began_s`. `until_s`: it ends this long after such a time.
        """
        seen: list[Any] = []

        def appears() -> bool:
            seen[:] = self.causes(subject)
            return [cause["kind"] for cause in seen[place:place + 1]] == [kind]

        try:
            self.node.wait_until(appears, f"the cause {kind}", timeout_s=60)
        except AssertionError as error:
            error.add_note(f"the causes were {seen}")
            raise
        cause = seen[place]
        self.assertEqual(("since" in cause, "until" in cause, cause["needs_action"]),
                         (since, until_s > 0, needs_action), cause)
        for field, offset_s in ("since", 0), ("until", until_s):
            if field in cause:
                moment_s = datetime.fromisoformat(cause[field]).timestamp() - offset_s
                self.assertGreater(moment_s, self.began_s - CLOCK_ERROR_S, cause)
                self.assertLess(moment_s, time.time() + CLOCK_ERROR_S, cause)
        return cause

    def printed_command(self, subject: Subject, **words: str) -> str:
        """The first command, with `words` in the place of those in capitals.

        It comes from the text if it is advised. Otherwise only the JSON output may have it.
        """
        cause = next(each for each in self.ask("why", subject)["causes"] if "command" in each)
        self.assertRegex(cause["cost"], r"^[A-Z].*\.$")
        flags = f" --endpoint {self.node.address}"
        text = run(HOLDFAST, "why", subject, *flags.split()).stdout
        found = re.search(r"(?:^To go on|^If it has all its jobs|\. To cut it short): (.*)$", text,
                          re.MULTILINE)
        command = cause["command"]
        if cause.get("advised"):
            assert found, text
            self.assertIn(f"{found[1]}\n  {cause['cost']}\n", text)
            command = found[1]
            self.assertIn(flags, command)
        else:
            self.assertNotIn(command, text.replace(flags, ""))
        return " ".join(words.get(word, word) for word in command.split(" "))

    def lift(self, subject: Subject, code: int = 0, **words: str) -> None:
        """Runs the printed command in a shell."""
        run("bash", "-c", self.printed_command(subject, **words), env=self.shell_env, codes=[code])

    def in_background(self, command: str) -> Process:
        return self.enterContext(
            Process(["bash", "-c", command], env=self.shell_env, start_new_session=True))
