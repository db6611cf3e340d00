"""Notices a fork, even if the host forks from C and skips Python's hooks, as uWSGI does."""

from __future__ import annotations

import os
import random
import sys
import threading
from typing import Callable

# It has no state that the children of such a host would share.
jitter = random.SystemRandom()

_pid = os.getpid()
_resets: list[Callable[[], None]] = []
_locks: dict[int, threading.RLock] = {}  # by pid, because a parent's lock may be held forever


def after_fork(reset: Callable[[], None]) -> None:
    """Registers a function that drops the parent's state. Each child runs them in this order."""
    _resets.append(reset)


def notice_fork() -> None:
    """Call it before you use a client's locks, threads or connections. Thread-safe."""
    if (pid := os.getpid()) != _pid:
        with _locks.setdefault(pid, threading.RLock()):
            if pid != _pid:
                _reset()


def is_uwsgi_master() -> bool:
    """Keep no idle thread there. If one waits for the GIL during a fork, the child hangs."""
    uwsgi = sys.modules.get("uwsgi")
    return uwsgi is not None and all(
        getattr(uwsgi, name, lambda: None)() == 0 for name in ("worker_id", "mule_id")
    )


def _reset() -> None:
    global _pid  # noqa: PLW0603
    for reset in _resets:
        reset()
    _pid = os.getpid()
    _locks.clear()


if hasattr(os, "register_at_fork"):  # In a new namespace, a child can have its parent's pid.
    os.register_at_fork(after_in_child=_reset)
