"""A worker's side of its helper process."""

from __future__ import annotations

import contextlib
import functools
import itertools
import logging
import os
import queue
import socket
import subprocess
import sys
import threading
from typing import Any, Callable

from ._intake import News
from ._pipe import LOG, NEWS, ONE_WAY, Pipe
from ._settings import Settings

log = logging.getLogger("holdfast_queue")

# Terminals and service managers signal the whole group, but the helper must outlast the worker.
_PROGRAM = """
import signal, sys
for name in ("SIGINT", "SIGTERM", "SIGHUP", "SIGQUIT", "SIGUSR1", "SIGUSR2"):
    signal.signal(getattr(signal, name), signal.SIG_IGN)
sys.path[:] = sys.argv[2:]
from holdfast_queue._broker._serving import main
main(int(sys.argv[1]))
"""
_GONE = "the process that connects this worker to Holdfast has ended"


class RemoteBroker:
    """Has the methods of Broker. They raise ConnectionError once the helper has ended."""

    is_supported = os.name == "posix"

    def __init__(
        self, settings: Settings, on_news: Callable[[int, News], None], on_end: Callable[[], None]
    ) -> None:
        ours, theirs = socket.socketpair()
        with theirs:
            command = [sys.executable, "-c", _PROGRAM, str(theirs.fileno()), *map(str, sys.path)]
            self._process = subprocess.Popen(
                command, stdin=subprocess.DEVNULL, pass_fds=[theirs.fileno()]
            )
        self._pipe = Pipe(ours)
        self._numbers = itertools.count(1)
        self._calls: dict[int, queue.SimpleQueue[Any]] = {}
        self.has_ended = False
        threading.Thread(
            target=self._receive, args=(on_news, on_end), name="holdfast-helper", daemon=True
        ).start()
        try:
            self._call("start", settings)
        except BaseException:
            with contextlib.suppress(OSError):
                ours.shutdown(socket.SHUT_RDWR)
            raise

    def __getattr__(self, name: str) -> Callable[..., Any]:
        method = functools.partial(self._send, 0) if name in ONE_WAY else self._call
        return functools.partial(method, name)

    def forget(self) -> None:
        """For the child of a fork, whose copy of the socket would keep the helper alive."""
        self.has_ended = True
        self._pipe.socket.close()

    def _send(self, number: int, name: str, *arguments: Any) -> None:
        try:
            self._pipe.send(number, name, arguments)
        except OSError:
            raise ConnectionError(_GONE) from None

    def _call(self, name: str, *arguments: Any) -> Any:
        number = next(self._numbers)
        response = self._calls[number] = queue.SimpleQueue()
        try:
            if self.has_ended:
                raise ConnectionError(_GONE)
            self._send(number, name, *arguments)
            result, error = response.get()
        finally:
            del self._calls[number]
        if error is not None:
            raise error
        return result

    def _receive(self, on_news: Callable[[int, News], None], on_end: Callable[[], None]) -> None:
        try:
            for kind, first, second in self._pipe.receive():
                if kind == NEWS:
                    on_news(first, second)
                elif kind == LOG:
                    log.log(first, "%s", second)
                elif (response := self._calls.get(kind)) is not None:
                    response.put((first, second))
        finally:
            self.has_ended = True
            for response in list(self._calls.values()):
                response.put((None, ConnectionError(_GONE)))
            self._pipe.socket.close()
            on_end()
        self._process.wait()
