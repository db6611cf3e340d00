"""Runs generated workflows on a real node, and compares what happens with the model."""

import base64
import collections
import contextlib
import datetime
import json
import os
import subprocess
from collections.abc import Iterator, Sequence
from typing import Any

from tests.clients.workflows.generator import Workflow
from tests.clients.workflows.model import Effect
from tests.harness.node import Node
from tests.harness.process import temporary_folder
from tests.harness.wait import wait_until

QUEUE = "flows"
NODE_FLAGS = ("--listen-http=127.0.0.1:0", "--sync=interval:1000")
_HOUR = datetime.timedelta(hours=1)
Json = dict[str, Any]
Command = Sequence[object]


class Trial:
    """A node's queue, its interpreters and the effects that they have printed."""

    def __init__(self, node: Node) -> None:
        self.node = node
        self._workers: list[subprocess.Popen[bytes]] = []
        self._job_ids: dict[str, str] = {}
        self._effects: dict[str, list[Effect]] = collections.defaultdict(list)
        self._output, self._log = node.folder / "effects", node.folder / "interpreters.log"
        self._bytes_read = 0
        self._versions = node.folder / "versions"
        self.set_versions("2")
        node.cli("queue", "set", QUEUE, "--backoff-min=0", "--max-attempts=20",
                 "--default-lease=10m")

    def call(self, method: str, tolerated: int = 200, **request: object) -> Json:
        path = method if "/" in method else f"Holdfast/{method}"
        status, body = self.node.request("POST", f"/v1/{path}", json.dumps(request),
                                         {"Content-Type": "application/json"})
        assert status in (200, tolerated), (method, body)
        return dict(json.loads(body))

    def set_versions(self, digits: str) -> None:
        """From now on, each run of a handler is the code of one of these versions."""
        self._versions.with_suffix(".new").write_text(digits)
        self._versions.with_suffix(".new").replace(self._versions)

    def peek(self, job_id: str) -> Json:
        return dict(self.call("Peek", job_id=job_id, view="FULL", with_finished=True)["job"])

    def lines(self, path: str) -> list[str]:
        """The collected effects of a root and its descendants, in their order."""
        return [effect.line for effect in self._effects[path]]

    def has_logged(self, text: str) -> bool:
        return text in self._log.read_text(errors="replace")

    def counts(self) -> dict[str, int]:
        counts = self.call("GetQueue", name=QUEUE)["counts"]
        return {name: int(value) for name, value in counts.items() if str(value).isdigit()}

    @contextlib.contextmanager
    def worker(self, command: Command) -> Iterator[None]:
        """After a failure, prints the end of the interpreters' log."""
        with self._output.open("ab") as output, self._log.open("ab") as log:
            process = subprocess.Popen(
                [*map(str, command), self.node.address, QUEUE], stdin=subprocess.DEVNULL,
                stdout=output, stderr=log,
                env={**os.environ, "INTERPRETER_VERSIONS": str(self._versions)})
        self._workers.append(process)
        try:
            self._await_workers()
            yield
        except BaseException:
            print(self._log.read_text(errors="replace")[-3000:])
            raise
        finally:
            self._workers.remove(process)
            process.kill()
            process.wait()
        self._await_workers()

    def _await_workers(self) -> None:
        def are_connected() -> bool:
            self.check_workers()
            states = [one["state"] for one in self.call("Manage/ListWorkers")["workers"]]
            return states.count("WORKER_STATE_ACTIVE") == len(self._workers)

        wait_until(are_connected, f"{len(self._workers)} connected interpreters")

    def check_workers(self) -> None:
        for process in self._workers:
            assert process.poll() is None, f"an interpreter exited with {process.returncode}"

    def enqueue(self, workflows: Sequence[Workflow]) -> None:
        bodies = (json.dumps({"id": one.path, "last": "", "body": one.body}) for one in workflows)
        jobs = [{"body": encoded(body), "keep_finished": "864000s"} for body in bodies]
        results = self.call("Enqueue", queue=QUEUE, jobs=jobs)["results"]
        for workflow, result in zip(workflows, results, strict=True):
            self._job_ids[workflow.path] = result["job_id"]

    def send_messages(self, workflow: Workflow, hour: int) -> None:
        """Sends each twice, with one message id. The workflow may already have ended."""
        for message in [one for one in workflow.messages if one.hour == hour] * 2:
            data = {"value": encoded(json.dumps(message.data)), "format": "JSON"}
            self.call("SendMessage", tolerated=404, job_id=self._job_ids[workflow.path],
                      name=message.name, message_id=message.data, data=data)

    def collect_effects(self, hour: int) -> None:
        """Dates the new lines. Requires that no handler is running."""
        with self._output.open("rb") as output:
            output.seek(self._bytes_read)
            for line in output.read().decode().splitlines():
                self._effects[line.split()[0].split("/")[0]].append(Effect(hour, line))
            self._bytes_read = output.tell()

    def differences(self, workflow: Workflow) -> list[str]:
        expected = workflow.expected
        wanted, seen = map(collections.Counter, (expected.effects, self._effects[workflow.path]))
        effects = [*((one, "missing") for one in (wanted - seen).elements()),
                   *((one, "extra") for one in (seen - wanted).elements())]
        found = [f"{how} in hour {hour}: {line}" for (hour, line), how in sorted(effects)]
        ending = self._ending(workflow)
        if ending != (wanted_ending := f"returned {expected.result!r} in hour {expected.hour}"):
            found.append(f"the job {ending}, but the model {wanted_ending}")
        return found

    def _ending(self, workflow: Workflow) -> str:
        job = self.peek(self._job_ids[workflow.path])
        if "result" not in job.get("end", {}):
            return f"is in {job['state']} after {str(job['failure_records'][-1:])[:600]}"
        result = job["end"]["result"]
        text = base64.b64decode(result["value"]).decode()
        value = json.loads(text) if result["format"].endswith("JSON") else text
        begin, end = map(datetime.datetime.fromisoformat, (job["create_time"], job["end"]["time"]))
        return f"returned {value!r} in hour {(end - begin) // _HOUR}"

    def tree(self, workflow: Workflow) -> str:
        return self.node.cli("jobs", "tree", self._job_ids[workflow.path]).stdout


def encoded(text: str) -> str:
    return base64.b64encode(text.encode()).decode()


class TimedTrial(Trial):
    """A trial on the test clock. server/daemon/test_clock_input.h has the clock's commands."""

    def __init__(self, holdfast: str, stack: contextlib.ExitStack) -> None:
        folder = stack.enter_context(temporary_folder())
        for pipe in ("in", "out"):
            os.mkfifo(f"{folder}/{pipe}")
        node = Node(holdfast, "--test-clock", *NODE_FLAGS, shards=1, folder=folder,
                    prefix=("sh", "-c", 'exec "$@" <"$0/in" >"$0/out"', folder))
        stack.callback(node.close)
        self._commands = stack.enter_context((node.folder / "in").open("w"))
        self._responses = stack.enter_context((node.folder / "out").open())
        super().__init__(node.wait_ready())

    def _clock(self, command: str) -> list[str]:
        print(command, file=self._commands, flush=True)
        response = self._responses.readline()
        assert response.startswith("ok "), f"{command}: {response}{self.node.log_tail()}"
        return response.split()

    def settle(self) -> None:
        def is_idle() -> bool:
            self.check_workers()
            return self._clock(f"step keep {QUEUE}")[2] == "0"

        wait_until(is_idle, "the interpreters to run out of work")

    def play(self, workflows: Sequence[Workflow], begin: int = 0, end: int | None = None) -> None:
        """Moves these enqueued workflows through their hours, and some more for late effects."""
        if end is None:
            end = max(one.expected.hour for one in workflows) + 10
        for hour in range(begin, end):
            self.settle()
            for workflow in workflows:
                self.send_messages(workflow, hour)
            self.settle()
            self.collect_effects(hour)
            self.advance_hour()

    def advance_hour(self) -> None:
        self._clock(f"advance {_HOUR // datetime.timedelta(microseconds=1)}")
