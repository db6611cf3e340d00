"""A queue with the producers and workers of one example."""

import collections
import contextlib
import os
import re
import signal
from collections.abc import Callable, Mapping, Sequence
from typing import Any

from tests.clients.basic.builds import Example
from tests.harness.process import Process
from tests.harness.wait import wait_until

# These JVMs end before the optimizing compiler pays off.
_RUNTIMES = {"JAVA_TOOL_OPTIONS": "-XX:TieredStopAtLevel=1 -XX:+UseSerialGC",
             "PHP_INI_SCAN_DIR": ":vendor"}
# The JVM's code after SIGTERM, and the signal itself for an idle PHP or Ruby worker.
_OTHER_CLEAN_ENDS = {"java": 128 + signal.SIGTERM, "php": -signal.SIGTERM, "ruby": -signal.SIGTERM}


class Program(Process):
    """A producer or a worker."""

    def output(self) -> str:
        return self.log.read_text(encoding="utf-8", errors="replace")

    def jobs(self, event: str) -> list[str]:
        """The ids that it has printed after "added", "started" or "finished"."""
        return re.findall(rf"(?m)^{event} (\d+)\n", self.output())

    def fail_overs(self) -> int:
        return self.output().count("trying the next node")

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
        ask("queue", "set", self.name, *options)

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

    def await_exit(self, worker: Program, **options: Any) -> None:
        """Waits for the clean end of a worker that has received SIGTERM."""
        code = worker.wait(**options)
        assert code in (0, _OTHER_CLEAN_ENDS.get(self.name)), f"code {code}:\n{worker.output()}"

    def counts(self) -> dict[str, int]:
        return dict(self.ask("queue", "get", self.name)["counts"])

    def job(self, job: str) -> dict[str, Any]:
        return dict(self.ask("jobs", "show", job))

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
        added = set(_printed(self.producers, "added")) - set(buried)
        self._await(lambda: added <= set(_printed(self.workers, "finished")), pause_s=0.25)
        self.await_counts(ready=0, delayed=0, reserved=0)
        counts = self.counts()
        found = counts["total_enqueued"], counts["total_deleted"], counts["buried"]
        assert found == (len(added) + len(buried), len(added), len(buried)), self._report(counts)

    def check_each_ran_once(self) -> None:
        self.check_none_lost()
        starts = _printed(self.workers, "started")
        assert starts == _printed(self.producers, "added"), self._report(starts.most_common(3))
        assert not any("too late" in worker.output() for worker in self.workers), self._report("")

    def _await(self, condition: Callable[[], Any], what: Callable[[], str] = str,
               pause_s: float = 0.05) -> Any:
        try:
            return wait_until(condition, pause_s=pause_s)
        except AssertionError as error:
            raise AssertionError(self._report(f"{error} {what()}")) from None

    def _report(self, problem: object) -> str:
        logs = "".join(f"\n--- a worker:\n{worker.log_tail()[-1500:]}" for worker in self.workers)
        return f"{self.name}: {problem}{logs}"

    def _start(self, command: Sequence[object], variables: Mapping[str, str]) -> Program:
        assert not {"QUEUE_CA", "QUEUE_TOKEN"} & set(os.environ), "unset QUEUE_CA and QUEUE_TOKEN"
        environment = {**_RUNTIMES, **self.environment, **variables}
        return self.enter_context(Program(command, env=environment, cwd=self.example.folder))


def _printed(programs: Sequence[Program], event: str) -> collections.Counter[str]:
    return collections.Counter(job for program in programs for job in program.jobs(event))
