"""The nodes that `neighbours` measures, and a client of their beanstalkd ports."""

import contextlib
import pathlib
import socket
from collections.abc import Sequence

from tests.bench.measured import MIB, Failed, Node, output
from tests.harness.ports import reserve_address, reserve_port

PATIENCE_S = 300
PIPELINE = 500


def put(body: bytes, delay_s: int = 0, ttr_s: int = 3600) -> bytes:
    return b"put 0 %d %d %d\r\n%s" % (delay_s, ttr_s, len(body), body)


class Connection:
    """Uses and watches one tube. A reply is a list of words, and then its data if it has any."""

    def __init__(self, port: int, tube: str) -> None:
        self.socket = socket.create_connection(("127.0.0.1", port), PATIENCE_S)
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self._replies = self.socket.makefile("rb")
        self.ask_all([b"use " + tube.encode(), b"watch " + tube.encode(), b"ignore default"])

    def send(self, request: bytes) -> None:
        self.socket.sendall(request + b"\r\n")

    def reply(self) -> list[bytes]:
        words = self._replies.readline().split()
        if not words:
            raise Failed("the node has closed a connection")
        if words[0] in (b"RESERVED", b"OK"):
            words.append(self._replies.read(int(words[-1]) + 2))
        return words

    def ask(self, request: bytes) -> list[bytes]:
        self.send(request)
        return self.reply()

    def ask_all(self, requests: Sequence[bytes]) -> None:
        for begin in range(0, len(requests), PIPELINE):
            some = requests[begin:begin + PIPELINE]
            self.send(b"\r\n".join(some))
            for _ in some:
                if (word := self.reply()[0]) in (b"OUT_OF_MEMORY", b"INTERNAL_ERROR"):
                    raise Failed(f"{some[0][:30]!r} was answered {word.decode()}")

    def finish_job(self) -> bool:
        """Reserves and deletes a job. False: that was refused."""
        job = self.ask(b"reserve-with-timeout 60")
        return job[0] == b"RESERVED" and self.ask(b"delete " + job[1])[0] == b"DELETED"

    def close(self) -> None:
        self._replies.close()
        self.socket.close()


class Nodes:
    """A cluster on loopback. Clients talk to node 1."""

    def __init__(self, binary: pathlib.Path, folder: pathlib.Path, count: int,
                 flags: Sequence[str] = (), cores: Sequence[int] = ()) -> None:
        self._prefix = ["taskset", "--cpu-list", ",".join(map(str, cores))] if cores else []
        self.binary, self.folder, self.count, self.flags = binary, folder, count, flags
        self.addresses = {node: reserve_address() for node in range(1, count + 2)}
        self.port = reserve_port()
        self.processes: dict[int, Node] = {}

    def start_all(self) -> None:
        first = range(1, self.count + 1)
        members = ",".join(f"{node}={self.addresses[node]}" for node in first)
        for node in first:
            self.start(node, "--initial-cluster", members)
        for node in first:
            self.await_serving(node)

    def start(self, node: int, *flags: str) -> None:
        self.processes[node] = Node(
            self.binary, *self.flags, *flags, folder=self.folder / str(node), node_id=node,
            listen=self.addresses[node], max_body_bytes=16 * MIB, prefix=self._prefix,
            listen_beanstalk=f"127.0.0.1:{self.port}" if node == 1 else "none")

    def await_serving(self, node: int) -> None:
        self.processes[node].wait_ready()

    def close(self) -> None:
        for process in self.processes.values():
            process.kill()

    def connect(self, tube: str = "load") -> Connection:
        return Connection(self.port, tube)

    def run(self, *arguments: object) -> None:
        output(self.binary, *arguments, "--endpoint", self.addresses[1])

    def sizes(self) -> dict[str, float]:
        """Memory, state and log of the largest node, in MiB."""
        sizes = {"rss": max(process.rss_bytes() for process in self.processes.values())}
        for part in ("state", "log"):
            sizes[part] = max(_bytes_in(node.data / part) for node in self.processes.values())
        return {name: size / MIB for name, size in sizes.items()}


def _bytes_in(folder: pathlib.Path) -> int:
    total = 0
    for path in folder.rglob("*"):
        with contextlib.suppress(FileNotFoundError):
            total += path.stat().st_size
    return total
