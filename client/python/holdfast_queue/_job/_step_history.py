"""History: a job's rows of steps, indexed by name. docs/reference/workflows.md has the rules."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from typing import Any

from .._model import _rules as rules
from .._model._protocol import messages
from . import _step_rows as kinds

# Orders results: the log time in microseconds, the row's index, and a tie-breaker for errors.
Position = tuple[float, ...]
_NAMING = (kinds.VALUE, kinds.SLEEP, kinds.ERROR, kinds.CHOICE, kinds.ATTEMPT)
_ROW_OVERHEAD_BYTES = 1000


class History:
    """Not thread-safe. It outlives a run in the worker's cache, so it holds no objects of a run.

    confirmed: so many rows came from the server. The rest are the worker's own, with guessed times.
    now: the latest log time up to which all rows are here.
    is_exact: False if the index has a change that no row describes yet.
    """

    def __init__(self, rows: Iterable[Any] = (), now: int = 0) -> None:
        self.rows: list[Any] = []
        self.times: list[int] = []
        self.confirmed = 0
        self.now = 0
        self.is_exact = True
        self.decided: dict[str, int] = {}  # the index of the row that decides each name
        self.failed: set[str] = set()  # calls
        self.calls: dict[str, Any] = {}
        self.open: dict[str, str] = {}  # the calls without an END, with their queues
        self.timers: dict[str, tuple[int, int]] = {}  # the positions at which they fire
        self.closed: set[str] = set()  # names with a FIRED or CANCEL row
        self.attempts: dict[str, list[int]] = {}
        self.notes: dict[str, str] = {}
        self.messages: dict[str, list[int]] = {}  # without repeats
        self.message_ids: dict[str, None] = {}  # the oldest first
        # These three have the index of each name's first row.
        self.reached: dict[str, int] = {}  # the handler's names for all that it has begun
        self.awaited: dict[str, int] = {}  # messages; a receive has no row of its own
        self.patches: dict[str, int] = {}  # those that are true
        self.passed: set[str] = set()
        self.receives = self.aborts = 0
        self.restarts = 0
        self.suffix = ""  # of the stored names of calls
        # They save a replay from encoding and decoding the same data again.
        self.checked_data: dict[str, int] = {}
        self.values: dict[int, bytes] = {}
        self._compact_rows = self._bytes = 0
        self.read(list(rows), now)

    def matches(self, offset: int, rows: Sequence[Any]) -> bool:
        """Whether the server's rows from `offset` on continue these. offset: below `confirmed`."""
        if offset + len(rows) < len(self.rows):
            return False
        last = self.confirmed - 1
        return rows[last - offset].log_micros == self.times[last] and all(
            (ours.kind, ours.name) == (theirs.kind, theirs.name)
            and ours.result.value == theirs.result.value
            for ours, theirs in zip(self.rows[last:], rows[last - offset :])
        )

    def read(self, rows: Sequence[Any], now: int = 0) -> None:
        """Takes all of the server's rows from `confirmed` on."""
        for index, row in enumerate(rows, self.confirmed):
            if index < len(self.rows):
                self.times[index] = row.log_micros
            else:
                self.append(row)
        self.confirmed = len(self.rows)
        self.now = max([self.now, now, *self.times[-1:]])

    def append(self, row: Any) -> None:
        index, kind, name = len(self.rows), row.kind, row.name
        self.rows.append(row)
        self.times.append(row.log_micros or self.now)
        if kind == kinds.MESSAGE:  # A restart carries a whole backlog of them into each round.
            self._index_message(row, index)
            return
        if begun := self.name_in(row):
            self.reached.setdefault(begun, index)
        if kind == kinds.END:
            self.open.pop(name, None)
            if self.decided.setdefault(name, index) == index and kinds.has_failed(row):
                self.failed.add(name)
        elif kind == kinds.CALL:
            if self.calls.setdefault(name, row) is row and name not in self.decided:
                self.open[name] = row.queue
        elif kind in (kinds.VALUE, kinds.SLEEP, kinds.ERROR, kinds.CHOICE):
            self.decided.setdefault(name, index)
            if (
                kind == kinds.CHOICE
                and name.startswith(rules.PATCH_PREFIX)
                and row.result.value == b"true"
            ):
                self.patches.setdefault(name, index)
        elif kind == kinds.RESET:
            self.forget(name)
        else:
            self._index_event(row, index)

    def name_in(self, row: Any) -> str:
        """The handler's name for what it has begun with this row, or ""."""
        kind, name = row.kind, str(row.name)
        if kind == kinds.TIMER:
            return name.removesuffix(rules.TIMEOUT_SUFFIX).removesuffix(self.suffix)
        if kind == kinds.CALL:
            return name.removesuffix(self.suffix)
        return name if kind in _NAMING else ""

    def _index_message(self, row: Any, index: int) -> None:
        if (message_id := row.message_id) not in self.message_ids:
            self.messages.setdefault(row.name, []).append(index)
            if message_id:
                self.message_ids[message_id] = None

    def _index_event(self, row: Any, index: int) -> None:
        kind, name = row.kind, row.name
        self.message_ids.update(dict.fromkeys(row.received_ids))
        if kind == kinds.TIMER:
            self.timers.setdefault(name, (row.due_micros, index))
        elif kind in (kinds.FIRED, kinds.CANCEL):
            self.closed.add(name)
        elif kind == kinds.ATTEMPT:
            self.attempts.setdefault(name, []).append(index)
        elif kind == kinds.NOTE:
            self.notes[name] = row.result.value.decode(errors="replace")
            if name == rules.RECEIVES_NOTE:
                for message in filter(None, self.notes[name].split("\n")):
                    self.awaited.setdefault(message, index)
            elif name == rules.PASSED_NOTE:
                self.passed.add(self.notes[name])
            elif name == rules.RECEIVE_COUNT_NOTE and self.notes[name].isdecimal():
                self.receives = int(self.notes[name])
        elif kind == kinds.RESTART:
            self.restarts, self.suffix = row.restarts, f"@{row.restarts}"
        elif kind == kinds.ON_ABORT and name != rules.CARRIED_ABORT:
            self.aborts += 1

    def forget(self, name: str) -> None:
        for table in (self.decided, self.calls, self.open, self.timers, self.attempts):
            table.pop(name, None)
        self.timers.pop(name + rules.TIMEOUT_SUFFIX, None)
        self.patches.pop(name, None)
        self.passed.discard(name)
        self.closed -= {name, name + rules.TIMEOUT_SUFFIX}
        self.failed.discard(name)
        self.checked_data.clear()

    def row(self, name: str) -> Any:
        """The row that decides the name, or None."""
        return self.rows[self.decided[name]] if name in self.decided else None

    def has_succeeded(self, name: str) -> bool:
        """Whether the handler's step or call of this name has done its work."""
        step, call = self.row(name), self.row(name + self.suffix)
        if step is not None and step.kind == kinds.VALUE:
            return True
        return call is not None and call.kind == kinds.END and not kinds.has_failed(call)

    def position(self, name: str) -> Position | None:
        index = self.decided.get(name)
        return None if index is None else (self.times[index], index)

    def compact(self) -> int:
        """Copies the rows, because each keeps its whole response alive. Estimates their bytes."""
        for index in range(self._compact_rows, len(self.rows)):
            encoded = (old := self.rows[index]).SerializeToString()
            row = self.rows[index] = messages.Step.FromString(encoded)
            if self.calls.get(row.name) is old:
                self.calls[row.name] = row
            self._bytes += 2 * len(encoded) + _ROW_OVERHEAD_BYTES
        self._compact_rows = len(self.rows)
        return self._bytes
