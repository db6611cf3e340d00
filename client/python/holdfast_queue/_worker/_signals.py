"""Lets workers catch signals, without passing their handlers on to forked children."""

from __future__ import annotations

import os
import signal
import threading
from collections.abc import Iterable
from types import FrameType
from typing import Any

from .._model import _real_time as time

_before: dict[int, Any] = {}  # for each signal that is caught, the handler that it had
_watches: list[Watch] = []
_masks: dict[int, Any] = {}  # of the threads that are forking
_ignored_at: dict[int, float] = {}


class Watch:
    """Notes the first of some signals while its context lasts. The second has its usual effect.

    Only the main thread can catch signals: on any other, `received` stays False.
    """

    def __init__(self, numbers: Iterable[int]) -> None:
        is_main = threading.current_thread() is threading.main_thread()
        self._numbers = tuple(numbers) if is_main else ()
        self.received = False

    @property
    def is_active(self) -> bool:
        """Whether it catches signals. That stays true after the first has restored the handlers."""
        return bool(self._numbers)

    def __enter__(self) -> Watch:
        if self._numbers:
            _watches.append(self)
        for number in self._numbers:
            _catch(number, _on_signal)
        return self

    def __exit__(self, *_: object) -> None:
        if self in _watches:
            _watches.remove(self)
            if not _watches:
                _restore()


def is_unclaimed(number: int) -> bool:
    """Whether the program has left this signal alone."""
    return signal.getsignal(number) in (signal.SIG_DFL, _on_signal)


def ignore(numbers: Iterable[int]) -> None:
    """Unlike SIG_IGN, this is not inherited by the programs that this process starts."""
    for number in numbers:
        signal.signal(number, signal.SIG_DFL)
        _catch(number, _only_note)


def is_ignored(number: int) -> bool:
    """Whether ignore() is still in force."""
    return signal.getsignal(number) is _only_note


def has_ignored_since(moment: float) -> bool:
    """Whether an ignored signal has arrived since this time of time.monotonic."""
    return any(arrival >= moment for arrival in list(_ignored_at.values()))


def _catch(number: int, handler: Any) -> None:
    current = signal.getsignal(number)
    if current is not handler:
        _before[number] = signal.SIG_DFL if current is None else current
        signal.signal(number, handler)


def _only_note(number: int, frame: FrameType | None) -> None:
    _ignored_at[number] = time.monotonic()


def _on_signal(number: int, frame: FrameType | None) -> None:
    _restore()
    for watch in _watches:
        watch.received = True


def _restore() -> None:
    while _before:
        number, handler = _before.popitem()
        if signal.getsignal(number) in (_on_signal, _only_note):
            signal.signal(number, handler)


def _before_fork() -> None:
    # Otherwise a terminate() right after the fork could still reach our handler in the child.
    if _before:
        _masks[threading.get_ident()] = signal.pthread_sigmask(signal.SIG_BLOCK, list(_before))


def _after_fork() -> None:
    mask = _masks.pop(threading.get_ident(), None)
    if mask is not None:
        signal.pthread_sigmask(signal.SIG_SETMASK, mask)


def _in_child() -> None:
    _watches.clear()
    _restore()
    _after_fork()


if hasattr(os, "register_at_fork"):
    os.register_at_fork(before=_before_fork, after_in_parent=_after_fork, after_in_child=_in_child)
