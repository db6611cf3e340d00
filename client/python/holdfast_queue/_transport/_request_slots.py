"""Request ids in which each id releases the earlier ones: NAME/NUMBER, with rising numbers.

A shard remembers only the last id of such a slot. A snapshot may clone a process with its slots.
Random digits in each number keep the clones from getting each other's answers, but they can still
fail each other's calls. So a slot is dropped when it is 5 seconds old, and after a fork.

There is no lock, because a signal's handler may make a call. Each operation on the list is atomic.
"""

from __future__ import annotations

import os
import time

_AGE_MAX_S = 5.0
_free: list[RequestSlot] = []  # never more than the process had calls at one time


def new_request_id() -> str:
    return os.urandom(16).hex()


class RequestSlot:
    """Serves one call at a time. A slot that is never freed does no harm."""

    def __init__(self) -> None:
        self._name = new_request_id()
        self._calls = 0
        self._pid = os.getpid()  # A host such as uWSGI forks without running Python's hooks.
        self._created_at = time.time()  # Only the wall clock advances while a snapshot is stored.

    @staticmethod
    def take() -> RequestSlot:
        now, pid = time.time(), os.getpid()
        while True:
            try:
                slot = _free.pop()
            except IndexError:
                return RequestSlot()
            if slot._pid == pid and abs(now - slot._created_at) < _AGE_MAX_S:
                return slot

    def next_id(self) -> str:
        self._calls += 1
        digits = int.from_bytes(os.urandom(8), "little") % 1_000_000_000
        return f"{self._name}/{self._calls}{digits:09}"

    def free(self) -> None:
        """Call it once, when the slot's id will not be sent again."""
        _free.append(self)


if hasattr(os, "register_at_fork"):  # In a new namespace, a child can have its parent's pid.
    os.register_at_fork(after_in_child=_free.clear)
