"""Nodes for the tests: one or three, each with its own data directory, on loopback."""

import itertools
import os
import pathlib
import signal
import socket
import subprocess
import tempfile
import threading
import time
from types import TracebackType
from typing import Any, Self

import grpc

from tests.contract.stubs import v1

START_S = 60


def free_port() -> int:
    with socket.socket() as probe:
        probe.bind(("127.0.0.1", 0))
        port: int = probe.getsockname()[1]
        return port


def _bytes_of(message: Any) -> bytes:
    serialized: bytes = message if isinstance(message, bytes) else message.SerializeToString()
    return serialized


class Node:
    """A running `holdfast serve`, and a client for each of its services."""

    def __init__(self, command: list[str], port: int, log: pathlib.Path) -> None:
        self._log = log
        self.port = port
        with log.open("ab") as output:
            self._process = subprocess.Popen(command, stdout=output, stderr=output)
        self.channel = grpc.insecure_channel(
            f"127.0.0.1:{port}",
            options=[
                ("grpc.max_receive_message_length", 64 << 20),
                ("grpc.use_local_subchannel_pool", 1),
            ],
        )
        self.stubs = [
            v1.HoldfastStub(self.channel),
            v1.AdminStub(self.channel),
            v1.ClusterStub(self.channel),
        ]

    def await_start(self, deadline: float) -> None:
        """Until calls that need a leader are answered."""
        # gRPC would wait for seconds after a connection that was refused.
        while not (listening := self._listens()) or not self._serves():
            if not self.running() or time.monotonic() > deadline:
                raise RuntimeError(f"no start, listening: {listening}\n{self.log()}")
            threading.Event().wait(0.02)

    def _listens(self) -> bool:
        try:
            socket.create_connection(("127.0.0.1", self.port), timeout=5).close()
            return True
        except OSError:
            return False

    def _serves(self) -> bool:
        try:
            self.stubs[0].ListQueues(v1.ListQueuesRequest(), timeout=5)
            return True
        except grpc.RpcError:
            return False

    def log(self) -> str:
        return self._log.read_text(encoding="utf-8", errors="replace")[-4000:]

    def running(self) -> bool:
        return self._process.poll() is None

    def ask_to_stop(self) -> None:
        self._process.send_signal(signal.SIGTERM)

    def kill(self) -> None:
        self._process.kill()
        self._process.wait()
        self.channel.close()


class Nodes:
    """One node or a cluster; runs while the context lasts."""

    def __init__(self, binary: str, count: int, *flags: str) -> None:
        self._binary = os.path.abspath(binary)
        self._count = count
        self._flags = flags
        self._folder = tempfile.TemporaryDirectory(
            prefix="holdfast-contract-", dir=os.environ.get("TEST_TMPDIR")
        )
        self.nodes: list[Node] = []

    def __enter__(self) -> Self:
        ports = [free_port() for _ in range(self._count)]
        members = ",".join(f"{i}=127.0.0.1:{port}" for i, port in enumerate(ports, 1))
        for i, port in enumerate(ports, 1):
            folder = pathlib.Path(self._folder.name, str(i))
            command = [
                self._binary,
                "serve",
                "--data-dir",
                str(folder),
                "--node-id",
                str(i),
                "--listen",
                f"127.0.0.1:{port}",
                "--listen-beanstalk",
                "none",
                *self._flags,
            ]
            if self._count > 1:
                command += ["--initial-cluster", members]
            self.nodes.append(Node(command, port, folder.with_suffix(".log")))
        deadline = time.monotonic() + START_S
        try:
            for node in self.nodes:
                node.await_start(deadline)
        except BaseException:
            self.__exit__()
            raise
        self._turns = itertools.cycle(self.nodes)
        return self

    def __exit__(
        self,
        kind: type[BaseException] | None = None,
        error: BaseException | None = None,
        trace: TracebackType | None = None,
    ) -> None:
        for node in self.nodes:
            node.kill()
        self._folder.cleanup()

    def method(self, name: str) -> Any:
        """The method of the next node, in turn: every promise holds at each."""
        return next(getattr(stub, name) for stub in next(self._turns).stubs if hasattr(stub, name))

    def raw_method(self, name: str) -> Any:
        """The same of the service Holdfast, but it takes serialized messages, too."""
        service = v1.EnqueueRequest.DESCRIPTOR.file.pool.FindServiceByName("holdfast.v1.Holdfast")
        method = service.methods_by_name[name]
        channel = next(self._turns).channel
        kind = channel.stream_stream if name in ("EnqueueStream", "Work") else channel.unary_unary
        return kind(
            f"/{service.full_name}/{name}",
            request_serializer=_bytes_of,
            response_deserializer=getattr(v1, method.output_type.name).FromString,
        )
