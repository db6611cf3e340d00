"""A connection that speaks beanstalkd's protocol, and a `holdfast beanstalkd -b` for it."""

import contextlib
import pathlib
import socket
from collections.abc import Iterator

from tests.harness import ports
from tests.harness.process import Process
from tests.harness.wait import PATIENCE_S


class Beanstalk:
    def __init__(self, address: str) -> None:
        self._connection = socket.create_connection(ports.split_address(address), PATIENCE_S)
        self._stream = self._connection.makefile("rwb")

    def close(self) -> None:
        """Ends the connection without `quit`, as a worker does that crashes."""
        self._stream.close()
        self._connection.close()

    def ask(self, command: str, body: bytes | None = None) -> list[str]:
        """The words of the reply's first line."""
        self._stream.write(command.encode() + b"\r\n" + (b"" if body is None else body + b"\r\n"))
        self._stream.flush()
        return self._stream.readline().decode().split()

    def ask_body(self, command: str) -> tuple[list[str], bytes]:
        words = self.ask(command)
        if not words or not words[-1].isdigit() or words[0] == "INSERTED":
            raise RuntimeError(f"{command}: {words}")
        return words, self._stream.read(int(words[-1]) + 2)[:-2]

    def put(self, tube: str, body: bytes, delay: int = 0) -> int:
        self.ask(f"use {tube}")
        words = self.ask(f"put 5 {delay} 3600 {len(body)}", body)
        if words[0] != "INSERTED":
            raise RuntimeError(str(words))
        return int(words[1])

    def reserve(self, tube: str) -> int:
        self.ask(f"watch {tube}")
        self.ask("ignore default")
        words, _ = self.ask_body("reserve-with-timeout 5")
        self.ask("watch default")
        self.ask(f"ignore {tube}")
        return int(words[1])


@contextlib.contextmanager
def drop_in(binary: str, folder: pathlib.Path,
            env: dict[str, str] | None = None) -> Iterator[Beanstalk]:
    """Yields a connection to a server on `folder`. Kills the server before the connection ends."""
    folder.mkdir(exist_ok=True)
    address = ports.reserve_address()
    host, port = ports.split_address(address)
    with Process([binary, "beanstalkd", "-l", host, "-p", port, "-b", folder], env=env) as server:
        client = server.wait_until(lambda: Beanstalk(address), ignore=ConnectionError)
        with contextlib.closing(client):
            yield client
            server.kill()
