"""Warns of a worker's setup. Each check runs once for a worker."""

from __future__ import annotations

import contextlib
import os
import re
import signal
import socket

from .._model._errors import HoldfastError
from .._model._protocol import messages
from .._model._warnings import Warnings
from .._transport._calls import Calls

# SQL Server, Oracle, MySQL, PostgreSQL and PgBouncer. The clients of Redis notice a fork.
_DATABASE_PORTS = (1433, 1521, 3306, 5432, 6432)
_DATABASE_SOCKET = re.compile(r"(\.s\.PGSQL\.\d+|mysqld?\.sock)$")
_CALL_S = 5.0


def check_sigterm(warnings: Warnings) -> None:
    if signal.getsignal(signal.SIGTERM) == signal.SIG_DFL:
        detail = "The worker was not started with run() or run_async() on the main thread."
        warnings.warn("no_signal_handler", "", detail)


def check_rate(calls: Calls, queue: str, prefetch: int) -> None:
    """Blocks for a call."""
    with contextlib.suppress(HoldfastError):  # The token may lack the permission inspect.
        options = calls.call("GetQueue", messages.GetQueueRequest(name=queue), _CALL_S)
        if options.max_rate.jobs or options.group_max_rate.jobs:
            calls.warnings.warn("prefetch_with_rate", queue, f"The worker has prefetch={prefetch}.")


def _database_of(descriptor: int) -> str:
    """The address of the database that a descriptor is connected to, or ""."""
    try:
        # With SOCK_NONBLOCK, Python does not apply its default timeout to the program's socket.
        kind = socket.SOCK_STREAM | socket.SOCK_NONBLOCK
        # Not socket.socket, which test tools and proxy libraries replace.
        borrowed = socket.SocketType(type=kind, fileno=descriptor)
        try:
            peer = borrowed.getpeername()
        finally:
            borrowed.detach()
    except OSError:
        return ""
    if isinstance(peer, tuple):
        return f"{peer[0]}:{peer[1]}" if peer[1] in _DATABASE_PORTS else ""
    return peer if isinstance(peer, str) and _DATABASE_SOCKET.search(peer) else ""


def check_connections(warnings: Warnings) -> None:
    """Call it before the fork. It finds connections only on Linux."""
    with contextlib.suppress(OSError):
        for name in os.listdir("/proc/self/fd"):
            if address := _database_of(int(name)):
                warnings.warn("fork_shares_connection", "", f"The database is at {address}.")
