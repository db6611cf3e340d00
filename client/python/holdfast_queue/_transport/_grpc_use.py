"""Knows when the library uses gRPC, so that it can stop gRPC for a fork.

gRPC's fork handlers race with its own threads: they can deadlock the parent, and leave a locked
mutex to the child (grpc/grpc issues 31885 and 38251). They do nothing while gRPC is shut down,
which it is once its last channel has closed.
"""

from __future__ import annotations

import contextlib
import pathlib
import threading
import weakref
from collections.abc import Iterator
from typing import Any, Callable, Protocol

import grpc

from .._model import _real_time as time
from .._model._forks import after_fork, notice_fork

_CALLS_END_S = 0.2
_THREADS_END_S = 1.0
_SHUTDOWN_S = 10.0
_CHECK_S = 0.005
# How the names of gRPC's native threads begin.
_THREAD_NAMES = ("grpc", "event_engine", "timer_manager", "default-exec", "resolver-exec")


class _ChannelOwner(Protocol):
    def disconnect(self) -> None:
        """Closes the channel. The next call opens a new one."""


_gate = threading.RLock()  # No use begins while it is held.
_uses: set[object] = set()
_owners: weakref.WeakSet[_ChannelOwner] = weakref.WeakSet()
_has_run = False
_kept: list[Any] = []


@contextlib.contextmanager
def using_grpc() -> Iterator[None]:
    """Must surround each call, from taking its channel until its end."""
    use = object()
    try:
        with _gate:
            _uses.add(use)
        yield
    finally:
        _uses.discard(use)


def note_channel(owner: _ChannelOwner) -> None:
    """Requires using_grpc()."""
    global _has_run  # noqa: PLW0603
    _has_run = True
    _owners.add(owner)


@contextlib.contextmanager
def grpc_stopped() -> Iterator[bool]:
    """Closes the library's channels, waits for gRPC's threads, and holds back new calls.

    It interrupts no call. So gRPC keeps running beside a long call or another worker's stream, and
    beside a channel of the program's own. Yields whether the fork must call restart_grpc().
    """
    notice_fork()
    _await(lambda: not _uses, _CALLS_END_S)
    with _gate:
        must_stop = _has_run and not _uses
        if must_stop:
            for owner in list(_owners):
                owner.disconnect()
            _await(lambda: not any(_grpc_threads()), _THREADS_END_S)
            # Idle threads serve the program's own channel. On a busy machine, others need longer.
            _await(lambda: not _is_shutting_down(), _SHUTDOWN_S)
        yield must_stop


def restart_grpc() -> None:
    """Gives each later fork of this process its own epoll set. Make no calls in this one.

    gRPC keeps the set through a shutdown, and only its fork handlers replace it. Processes that
    share the set take each other's events.
    """
    _kept.append(grpc.insecure_channel("dns:///localhost"))  # It never connects.


def _await(condition: Callable[[], bool], patience: float) -> None:
    deadline = time.monotonic() + patience
    while not condition() and time.monotonic() < deadline:
        time.sleep(_CHECK_S)


def _is_shutting_down() -> bool:
    return any(name == "grpc_shutdown" or state in "RD" for name, state in _grpc_threads())


def _grpc_threads() -> Iterator[tuple[str, str]]:
    """The name and the scheduler's state of each native thread. Only Linux shows them."""
    with contextlib.suppress(OSError):
        for thread in pathlib.Path("/proc/self/task").iterdir():
            with contextlib.suppress(OSError):
                stat = (thread / "stat").read_text(errors="replace")
                name, _, rest = stat.partition("(")[2].rpartition(") ")
                if name.startswith(_THREAD_NAMES):
                    yield name, rest[0]


def _in_child() -> None:
    global _gate  # noqa: PLW0603
    _gate = threading.RLock()
    _uses.clear()
    _owners.clear()  # To close the parent's channels would wait for threads that are not here.


after_fork(_in_child)
