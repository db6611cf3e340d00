"""A cluster with one shard and a library's programs on it. Reads the server's state over HTTP."""

import base64
import contextlib
import json
import pathlib
import urllib.error
import urllib.request
from collections.abc import Callable, Iterator, Sequence
from typing import IO, Any

from tests.clients.programs import Program
from tests.harness.cluster import Cluster
from tests.harness.node import Node
from tests.harness.wait import PATIENCE_S, wait_until

Json = dict[str, Any]
# Text that breaks careless quoting, formatting and encoding.
TEXT = 'é "日本" 😀 %s \\n <&>'
_OPENER = urllib.request.build_opener(urllib.request.ProxyHandler({}))


class Stage:
    """The programs get the leader's address first, so that its death breaks their connections."""

    def __init__(self, cluster: Cluster, command: Sequence[str], log: IO[str]) -> None:
        self.folder: pathlib.Path = cluster.folder
        self.programs: list[Program] = []
        self._cluster, self._command, self._log = cluster, command, log
        self._tasks = 0

    def call(self, method: str, **request: object) -> Json:
        """Calls a method at a running node, and repeats it while there is no leader."""
        node = next(node for node in self._cluster if node.running())
        path = method if "/" in method else f"Holdfast/{method}"
        post = urllib.request.Request(f"http://{node.ports()['http']}/v1/{path}",
                                      json.dumps(request).encode(),
                                      {"Content-Type": "application/json"})

        def attempt() -> bytes:
            try:
                with _OPENER.open(post, timeout=PATIENCE_S) as response:
                    return response.read()
            except urllib.error.HTTPError as error:
                assert error.code >= 500, (method, request, error.read())
                raise

        return json.loads(wait_until(attempt, method, ignore=urllib.error.HTTPError))

    def leader(self) -> Node:
        def find() -> Node | None:
            number = int(self.call("Cluster/GetCluster")["leaders"][0])
            node = self._cluster[number - 1]
            return node if number and node.running() else None

        return wait_until(find, "a leader")

    def start(self, role: str, queue: str, variables: Json | None = None) -> Program:
        leader = self.leader()
        nodes = sorted(self._cluster, key=lambda node: node is not leader)
        endpoints = ",".join(node.address for node in nodes)
        command = ["env", *(f"{name}={value}" for name, value in (variables or {}).items()),
                   *self._command]
        self.programs.append(Program(command, role, endpoints, queue, self._log))
        return self.programs[-1]

    def task(self, kind: str, gate: object = "", text: str = TEXT) -> Json:
        """The data of a job for the role `serve`, with a new number."""
        self._tasks += 1
        return {"n": self._tasks, "kind": kind, "gate": str(gate), "text": text}

    def add(self, queue: str, tasks: Sequence[Json]) -> list[int]:
        """Enqueues without the library."""
        answer = self.call("Enqueue", queue=queue, jobs=[{"json": task} for task in tasks],
                           request_id=str(tasks[0]["n"]))
        return [int(result["job_id"]) for result in answer["results"]]

    def job(self, job_id: int | str) -> Json:
        return self.call("Peek", job_id=job_id, view="FULL", with_finished=True)["job"]

    def jobs(self, queue: str, state: str) -> list[Json]:
        return self.call("ListJobs", queue=queue, state=state, view="FULL", page_size=1000)["jobs"]

    def count(self, queue: str, name: str) -> int:
        return int(self.call("GetQueue", name=queue)["counts"][name])

    def settled(self, job_id: int | str) -> Json:
        """Waits until a job has been handed out and is no longer reserved."""
        def read() -> Json | None:
            job = self.job(job_id)
            was_taken = "end" in job or job["counters"]["reserves"]
            return job if was_taken and job["state"] != "JOB_STATE_RESERVED" else None

        return wait_until(read, f"the end of job {job_id}")


class Driver:
    """A program in the role `drive`."""

    def __init__(self, program: Program) -> None:
        self.program = program
        self._sent = 0

    def send(self, op: str, **fields: object) -> Callable[[], Json]:
        """Returns a function that waits for the answer."""
        index, self._sent = self._sent, self._sent + 1
        self.program.write({"op": op, **fields})
        return lambda: await_events(self.program, "answer", index + 1)[index]

    def ask(self, op: str, **fields: object) -> Json:
        return accepted(self.send(op, **fields)())


def accepted(answer: Json) -> Json:
    assert "error" not in answer, answer
    return answer


def await_events(program: Program, name: str, count: int) -> list[Json]:
    """Waits until the program has printed at least `count` such events, and returns them."""
    def enough() -> list[Json] | None:
        is_over = program.is_over()
        events = [event for event in list(program.events) if event["event"] == name]
        assert len(events) >= count or not is_over, f"the program ended before {name} {count}"
        return events if len(events) >= count else None

    return wait_until(enough, f"{count} times {name!r}")


def data_of(job: Json) -> Json:
    return json.loads(base64.b64decode(job["body"]))


@contextlib.contextmanager
def running(holdfast: str, command: Sequence[str], nodes: int = 3) -> Iterator[Stage]:
    """After a failure, it prints what the programs wrote to standard error."""
    with (Cluster(holdfast, nodes, shards=1, listen_http="127.0.0.1:0") as cluster,
          (cluster.folder / "programs.log").open("a") as log):
        # Node 1 is the preferred leader, so the leadership stays there.
        cluster[0].cli("cluster", "transfer", 1)
        stage = Stage(cluster, command, log)
        try:
            yield stage
        except BaseException:
            print(pathlib.Path(log.name).read_text(errors="replace")[-6000:])
            raise
        finally:
            for program in stage.programs:
                program.end(0)
