"""Logs or rejects the warnings and guards of one client. docs/warnings.md describes them."""

from __future__ import annotations

import logging
import os
import re
from collections.abc import Iterable
from typing import Any, Callable

from . import _checks
from ._errors import HoldfastError
from ._warning_table import WARNING_KINDS

log = logging.getLogger("holdfast_queue")

REJECTED = "WARNING_REJECTED"
CODES_MAX = 200
QUEUES_PER_CODE_MAX = 100
ZEROS_MAX = 10_000
_CODE = re.compile("[a-z0-9_]+")  # Other text could make a header invalid.


def _rejects(mode: str | None) -> bool:
    name = "warnings"
    if mode is None:
        name = "HOLDFAST_WARNINGS"
        mode = os.environ.get(name, "").strip() or "warn"
    word = mode.strip().lower() if isinstance(mode, str) else None
    if word not in ("warn", "error"):
        raise ValueError(f'{name} must be "warn" or "error", not {mode!r}')
    return word == "error"


def codes_of(given: str | Iterable[str] | None, name: str) -> frozenset[str]:
    """Reads the option `name`, or its environment variable if the option is None."""
    if given is None:
        given = os.environ.get(f"HOLDFAST_{name.upper()}", "")
    codes = given.split(",") if isinstance(given, str) else _checks.several(given, name)
    return frozenset(_checks.text(code, name).strip().lower() for code in codes) - {""}


def _message(code: str, detail: str) -> str:
    return f"{detail} {WARNING_KINDS[code].text}".lstrip()


def _line(code: str, queue: str, message: str) -> str:
    place = f"queue {queue}: " if queue else ""
    return " ".join(f"{place}{message} [{code}]".splitlines())


def _is_first(seen: dict[str, object], key: str) -> bool:
    """Adds the key. True for only one of all callers."""
    mark = object()
    return seen.setdefault(key, mark) is mark


class Warnings:
    """Logs each code once for each queue.

    Thread-safe without a lock, because forks and signal handlers use it too. Threads that race can
    exceed a bound by one entry each.

    silenced: the codes that are silenced or accepted, which has the same effect.
    rejects_calls: whether the server is asked to reject calls that would get a warning.
    headers: name those warnings, and the guards that the server must let pass.
    forward: in a worker's child process, passes a code, a queue and a message to the worker, and
    returns whether it could.
    """

    def __init__(
        self,
        mode: str | None,
        silenced: str | Iterable[str] | None,
        accepted: str | Iterable[str] | None,
    ) -> None:
        """Reads the environment for an argument that is None."""
        self._rejects = _rejects(mode)
        self.silenced = codes_of(silenced, "silence_warnings") | codes_of(accepted, "accept")
        rejected = [
            code
            for code, kind in WARNING_KINDS.items()
            if kind.from_server and self._is_rejected(code)
        ]
        self.rejects_calls = bool(rejected)
        lists = {
            "holdfast-reject-warnings": rejected,
            "holdfast-accept": sorted(filter(_CODE.fullmatch, self.silenced)),
        }
        self.headers = tuple((name, ",".join(codes)) for name, codes in lists.items() if codes)
        self.forward: Callable[[str, str, str], bool] | None = None
        self._queues: dict[str, dict[str, object]] = {}  # by code
        self._full: dict[str, object] = {}  # codes at their bound; "" for the bound of codes
        self._zeros: set[tuple[str, str, str]] = set()

    def note_zero(self, queue: str, group: str, limit: str) -> None:
        """Notes that the program has read a group's limit as 0. Starts over when it is full."""
        if len(self._zeros) >= ZEROS_MAX:
            self._zeros.clear()
        self._zeros.add((queue, group, limit))

    def has_read_zero(self, queue: str, group: str, limit: str) -> bool:
        return (queue, group, limit) in self._zeros

    def receive(self, warnings: Iterable[Any]) -> None:
        """Logs the CallWarnings of a response."""
        for warning in warnings:
            self.show(warning.code, warning.queue, warning.message)

    def warn(self, code: str, queue: str, detail: str = "") -> None:
        """Logs a warning that the library has found. detail: sentences before the table's text."""
        self.show(code, queue, _message(code, detail))

    def warn_or_reject(self, code: str, queue: str, detail: str) -> None:
        """Like warn, for a call that has not been sent. A guard or "error" makes it raise."""
        is_guarded = WARNING_KINDS[code].guard and code not in self.silenced
        if is_guarded or self._is_rejected(code):
            way_on = f" To go ahead anyway, give {code} in the client's option accept."
            line = _line(code, queue, _message(code, detail) + way_on * is_guarded)
            raise HoldfastError(
                line, reason=REJECTED, code="FAILED_PRECONDITION", outcome_known=True
            )
        self.warn(code, queue, detail)

    def show(self, code: str, queue: str, message: str) -> None:
        """Logs a whole message, unless it is silenced, repeated or beyond a bound."""
        if code in self.silenced or queue in self._queues.get(code, ()):
            return
        if code not in self._queues and len(self._queues) >= CODES_MAX:
            if _is_first(self._full, ""):
                self._write(code, "", "Further codes are not shown.")
        elif len(queues := self._queues.setdefault(code, {})) >= QUEUES_PER_CODE_MAX:
            if _is_first(self._full, code):
                self._write(code, "", "Further warnings with this code are not shown.")
        elif _is_first(queues, queue):
            self._write(code, queue, message)

    def _write(self, code: str, queue: str, message: str) -> None:
        if self.forward is None or not self.forward(code, queue, message):
            # Python's default handler does not print the level.
            log.warning("warning: %s", _line(code, queue, message))

    def _is_rejected(self, code: str) -> bool:
        return self._rejects and WARNING_KINDS[code].rejectable and code not in self.silenced
