"""A queue with the producers and workers of one example."""

import collections
import contextlib
import functools
import itertools
import os
import re
import signal
import uuid
from collections.abc import Callable, Mapping, Sequence
from typing import Any

import grpc

from tests.api.contract.stubs import v1
from tests.clients.basic.builds import Example
from tests.harness.process import Process
from tests.harness.wait import PATIENCE_S, wait_until

# These JVMs end before the optimizing compiler pays off.
_RUNTIMES = {"JAVA_TOOL_OPTIONS": "-XX:TieredStopAtLevel=1 -XX:+UseSerialGC",
             "PHP_INI_SCAN_DIR": ":vendor"}
# The JVM's code after SIGTERM.
_OTHER_CLEAN_ENDS = {"java": 128 + signal.SIGTERM}
# An idle channel notices a node's restart only at its next call.
_STUB_CONFIG = """{"loadBalancingConfig": [{"round_robin": {}}], "methodConfig": [{"name": [{}],
    "retryPolicy": {"maxAttempts": 5, "initialBackoff": "0.2s", "maxBackoff": "1s",
                    "backoffMultiplier": 2, "retryableStatusCodes": ["UNAVAILABLE"]}}]}"""


class Program(Process):
    """A producer or a worker."""

    def output(self) -> str:
        return self.log.read_text(encoding="utf-8", errors="replace")

    def jobs(self, event: str) -> list[str]:
        """The ids that it has printed after "added", "started" or "finished"."""
        return re.findall(rf"(?m)^{event} (\d+)\n", self.output())

    def fail_overs(self) -> int:
        """The errors that gRPC's own retries have not hidden."""
        return self.output().count("trying again after")

    def was_late(self) -> bool:
        return re.search("too late:|rejected:", self.output()) is not None

    def most_at_once(self) -> int:
        """The most handlers that have run at the same time. Requires that none has failed."""
        events = re.findall(r"(?m)^(started|finished) \d+\n", self.output())
        return max(itertools.accumulate(1 if event == "started" else -1 for event in events))

    def await_started(self, job: str) -> None:
        self.wait_until(lambda: job in self.jobs("started"), f"job {job} to start")


class Queue(contextlib.ExitStack):
    """Creates a queue with the `options` of `holdfast queue set`. close() kills its programs.

    `ask` runs a command of `holdfast`. `environment` tells the programs how to connect.
    """

    def __init__(self, example: Example, ask: Callable[..., Any], environment: Mapping[str, str],
                 *options: object) -> None:
        super().__init__()
        self.example = example
        self.name = example.language
        self.ask = ask
        self.environment = dict(environment)
        self.producers: list[Program] = []
        self.workers: list[Program] = []
        self.enqueued: list[str] = []
        ask("queue", "set", self.name, *options)

    @functools.cached_property
    def stub(self) -> Any:
        """The full API at any node. Requires a cluster without TLS and tokens."""
        options = [("grpc.service_config", _STUB_CONFIG), ("grpc.max_reconnect_backoff_ms", 500)]
        channel = grpc.insecure_channel("ipv4:" + self.environment["QUEUE_NODES"], options)
        return v1.HoldfastStub(self.enter_context(channel))

    def start_producer(self, *bodies: object, **variables: str) -> Program:
        self.producers.append(self._start([*self.example.producer, self.name, *bodies], variables))
        return self.producers[-1]

    def start_worker(self, **variables: str) -> Program:
        self.workers.append(self._start([*self.example.worker, self.name], variables))
        return self.workers[-1]

    def add(self, *bodies: object) -> list[str]:
        """Runs the producer, and returns the ids. A body is the seconds that its job takes."""
        producer = self.start_producer(*bodies)
        assert producer.wait() == 0, producer.output()
        assert len(producer.jobs("added")) == len(bodies), producer.output()
        return producer.jobs("added")

    def enqueue(self, *bodies: object, **fields: Any) -> list[str]:
        """Like add(), but in one call of the full API, which is much quicker."""
        jobs = [{"body": str(body).encode(), "dedup_key": str(uuid.uuid4()), **fields}
                for body in bodies]
        response = self.stub.Enqueue(v1.EnqueueRequest(queue=self.name, jobs=jobs),
                                     timeout=PATIENCE_S, wait_for_ready=True)
        added = [str(result.job_id) for result in response.results]
        self.enqueued += added
        return added

    def await_exit(self, worker: Program, **options: Any) -> None:
        """Waits for the clean end of a worker that has received SIGTERM."""
        code = worker.wait(**options)
        assert code in (0, _OTHER_CLEAN_ENDS.get(self.name)), f"code {code}:\n{worker.output()}"

    def counts(self) -> dict[str, int]:
        return dict(self.ask("queue", "get", self.name)["counts"])

    def job(self, job: str) -> dict[str, Any]:
        return dict(self.ask("jobs", "show", job))

    def list_jobs(self, state: int) -> list[Any]:
        request, jobs = v1.ListJobsRequest(queue=self.name, state=state, page_size=1000), []
        while True:
            page = self.stub.ListJobs(request, timeout=PATIENCE_S, wait_for_ready=True)
            jobs += page.jobs
            request.page_token = page.next_page_token
            if not request.page_token:
                return jobs

    def reserved(self) -> set[str]:
        return {str(job.id) for job in self.list_jobs(v1.JOB_STATE_RESERVED)}

    def printed(self, event: str) -> collections.Counter[str]:
        """How often the programs have printed each id after "added", "started" or "finished"."""
        programs = self.producers + self.workers
        return collections.Counter(job for program in programs for job in program.jobs(event))

    def await_node(self) -> int:
        """Waits until the queue has exactly one open call, and returns the id of its node."""
        def find() -> int | None:
            nodes = [worker["node_id"] for worker in self.ask("workers", self.name)
                     if worker["state"] == "active" and not worker.get("lacks_call")]
            return nodes[0] if len(nodes) == 1 else None

        return int(self._await(find, pause_s=0.25))

    def start_worker_at(self, node_id: int) -> Program:
        """Starts the only worker of an empty queue again, until gRPC has chosen this node."""
        for _ in range(50):
            worker = self.start_worker()
            if self.await_node() == node_id:
                return worker
            self.workers.pop().kill()
            self._await(lambda: all(worker["state"] != "active"
                                    for worker in self.ask("workers", self.name)))
        raise AssertionError(f"{self.name} never chose node {node_id}")

    def await_extension(self, job: str) -> None:
        """Waits until the node has extended the job's lease to the longest run time."""
        self._await(lambda: "m" in self.job(job)["lease_remaining"].removesuffix("ms"), pause_s=0.5)

    def await_started(self, job: str) -> Program:
        """Returns the first worker that has started the job."""
        return self._await(lambda: next((worker for worker in self.workers
                                         if job in worker.jobs("started")), None))

    def await_counts(self, **wanted: int) -> None:
        def differences() -> dict[str, int]:
            return {key: count for key, count in self.counts().items()
                    if wanted.get(key, count) != count}

        self._await(lambda: not differences(), lambda: f"{wanted}, not {differences()}", 0.5)

    def check_none_lost(self, buried: Sequence[str] = ()) -> None:
        """Waits until each added job has run to its end and is deleted. None was added twice."""
        added = {*self.printed("added"), *self.enqueued} - set(buried)
        self._await(lambda: added <= set(self.printed("finished")), pause_s=0.25)
        self.await_counts(ready=0, delayed=0, reserved=0)
        counts = self.counts()
        found = counts["total_enqueued"], counts["total_deleted"], counts["buried"]
        assert found == (len(added) + len(buried), len(added), len(buried)), self._report(counts)

    def check_each_ran_once(self) -> None:
        self.check_none_lost()
        starts, added = self.printed("started"), self.printed("added")
        added.update(self.enqueued)
        assert starts == added, self._report(starts.most_common(3))
        assert not any(map(Program.was_late, self.workers)), self._report("a call was rejected")

    def _await(self, condition: Callable[[], Any], what: Callable[[], str] = str,
               pause_s: float = 0.05) -> Any:
        try:
            return wait_until(condition, pause_s=pause_s)
        except AssertionError as error:
            raise AssertionError(self._report(f"{error} {what()}")) from None

    def _report(self, problem: object) -> str:
        logs = "".join(f"\n--- a worker:\n{worker.log_tail()[-1500:]}"
                       for worker in self.workers[-5:])
        return f"{self.name}: {problem}{logs}"

    def _start(self, command: Sequence[object], variables: Mapping[str, str]) -> Program:
        assert not {"QUEUE_CA", "QUEUE_TOKEN"} & set(os.environ), "unset QUEUE_CA and QUEUE_TOKEN"
        environment = {**_RUNTIMES, **self.environment, **variables}
        return self.enter_context(Program(command, env=environment, cwd=self.example.folder))
