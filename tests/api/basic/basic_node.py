"""A node with a client of the basic API."""

import pathlib
import queue
import re
import threading
import time
import unittest
from collections.abc import Iterable
from typing import Any, Self

import grpc
from google.protobuf import descriptor_pb2, descriptor_pool, message_factory

from tests.api.features.feature_node import FeatureNode
from tests.harness.cluster import member_settings
from tests.harness.wait import PATIENCE_S, wait_until

SERVICE = "holdfast.basic.v1.JobQueue"
_POOL = descriptor_pool.DescriptorPool()
for _path in ("proto/holdfast/basic/v1/basic", "proto/grpc/standard"):
    _bytes = pathlib.Path(f"{_path}_descriptor_set.pb").read_bytes()
    for _file in descriptor_pb2.FileDescriptorSet.FromString(_bytes).file:
        _POOL.Add(_file)
_FACTORY = message_factory.MessageFactory(_POOL)


def message_type(name: str) -> Any:
    full_name = name if "." in name else f"holdfast.basic.v1.{name}"
    return _FACTORY.GetPrototype(_POOL.FindMessageTypeByName(full_name))


def pause(seconds: float) -> None:
    """Gives a wrong result time to appear."""
    time.sleep(max(seconds, 0))


class Worker:
    """An open Reserve call, which a thread reads. It returns once the node has accepted it."""

    def __init__(self, call: Any) -> None:
        self.call = call
        self.responses = [next(call)]
        self.name = str(self.responses[0].call)
        self.jobs: queue.Queue[Any] = queue.Queue()
        self._reader = threading.Thread(target=self._read, daemon=True)
        self._reader.start()

    def _read(self) -> None:
        try:
            for response in self.call:
                self.responses.append(response)
                for job in response.jobs:
                    self.jobs.put(job)
        except grpc.RpcError:
            pass

    def take(self) -> Any:
        return self.jobs.get(timeout=PATIENCE_S)

    def end(self) -> str:
        """Waits until the call ends, and returns the name of its status code."""
        self._reader.join(PATIENCE_S)
        return "still open" if self.is_open() else str(self.call.code().name)

    def is_open(self) -> bool:
        return self._reader.is_alive()

    def leave(self) -> None:
        self.call.cancel()
        self.end()


class BasicNode(FeatureNode):
    def __init__(self, test: unittest.TestCase, **settings: Any) -> None:
        super().__init__(test, **settings)
        self.reconnect()

    def reconnect(self) -> Self:
        """Opens a new channel, because the old one backs off after a restart."""
        self.channel = grpc.insecure_channel(
            self.address, [("grpc.use_local_subchannel_pool", 1), ("grpc.enable_http_proxy", 0)])
        self._test.addCleanup(self.channel.close)
        return self

    def _method(self, kind: Any, name: str) -> Any:
        return kind(f"/{SERVICE}/{name}", lambda request: request.SerializeToString(),
                    message_type(f"{name}Response").FromString)

    def basic(self, name: str, /, **fields: Any) -> Any:
        request = message_type(f"{name}Request")(**fields)
        return self._method(self.channel.unary_unary, name)(request, PATIENCE_S)

    def open(self, timeout: float | None = None, token: str = "", **fields: Any) -> Any:
        """Starts a Reserve call, and reads nothing."""
        request = message_type("ReserveRequest")(**{"queues": ["q"], **fields})
        metadata = [("authorization", f"Bearer {token}")] if token else []
        return self._method(self.channel.unary_stream, "Reserve")(request, timeout, metadata)

    def worker(self, **fields: Any) -> Worker:
        return Worker(self.open(**fields))

    def take_over(self, previous: str, jobs: Iterable[Any], **fields: Any) -> Worker:
        return self.worker(previous_call=previous, leases=[job.lease for job in jobs], **fields)

    def add(self, body: bytes = b"", **fields: Any) -> str:
        return str(self.basic("Enqueue", **{"queue": "q", "body": body, **fields}).id)

    def refusal(self, name: str, /, **fields: Any) -> str:
        """Returns "CODE: message" of a call that must fail."""
        with self._test.assertRaises(grpc.RpcError) as raised:
            next(self.open(**fields)) if name == "Reserve" else self.basic(name, **fields)
        return f"{raised.exception.code().name}: {raised.exception.details()}"

    def job(self, job_id: str) -> Any:
        return self.call("Peek", job_id=job_id, view="JOB_VIEW_FULL")["job"]

    def state(self, job_id: str) -> str:
        return str(self.job(job_id)["state"]).removeprefix("JOB_STATE_").lower()

    def await_state(self, job_id: str, state: str) -> None:
        wait_until(lambda: self.state(job_id) == state, f"job {job_id} to be {state}")

    def lease_left(self, job_id: str) -> float:
        return float(self.job(job_id)["lease_remaining"].rstrip("s"))

    def costs(self, job_id: str) -> tuple[int, ...]:
        """The job's attempts, failures and losses."""
        job = self.job(job_id)
        return tuple(int(job.get(name, 0)) for name in ("attempts", "failures", "losses"))

    def await_abandonment(self, job_id: str) -> None:
        """The job must have had a longer lease."""
        wait_until(lambda: self.lease_left(job_id) <= 30, f"job {job_id} to be abandoned")

    def causes(self, subject: str) -> list[str]:
        return [cause["kind"] for cause in self.ask("why", subject)["causes"]]

    def problem(self, kind: str) -> str:
        """The message of the first such problem, or ""."""
        return next((each["message"] for each in self.ask("problems") if each["kind"] == kind), "")

    def paste(self, advice: str) -> None:
        """Runs the one release command in a command's output."""
        (command,) = re.findall(r'holdfast (release [^"\n]+)', advice)
        self.text(command)

    def jobs_left(self) -> int:
        counts = self.call("GetQueue", name="q")["counts"]
        states = ("ready", "delayed", "reserved", "buried")
        return sum(int(counts.get(state, 0)) for state in states)

    def assert_gets_nothing(self, worker: Worker, job_id: str) -> None:
        """The job stays ready for several round trips, in which a free slot would have taken it."""
        for _ in range(20):
            self.add(queue="other")
            self._test.assertEqual(self.state(job_id), "ready")
        self._test.assertTrue(worker.jobs.empty())


def start_cluster(test: unittest.TestCase, size: int = 3, **settings: Any) -> list[BasicNode]:
    nodes = [BasicNode(test, **settings, **own) for own in member_settings(size)]
    return [node.wait_ready() for node in nodes]
