"""What a workflow can wait for, apart from children: timers, messages, and the first of several.

Callers hold the run's lock.
"""

from __future__ import annotations

from collections.abc import Sequence
from concurrent.futures import CancelledError
from datetime import datetime, timedelta
from typing import Any

from .._model._durations import Duration, moment, seconds, to_proto
from .._model._limits import DELAY_MAX_S
from .._model._protocol import messages
from ._run import Run, text_row
from ._step_history import Position
from ._step_rows import CANCEL, CHOICE, FIRED, TIMER, ReceiveTimeout
from ._watched_task import serials

AT_ONCE: Position = (0, -1)
AFTER_ALL: Position = (float("inf"),)


def after(duration: Duration, name: str) -> dict[str, Any]:
    """Returns the fields of a TIMER or SLEEP row. The time until a date is negative in a replay."""
    given = duration.total_seconds() if isinstance(duration, timedelta) else duration
    if isinstance(given, (int, float)) and given < 0:
        duration = 0
    if (length := seconds(duration, name)) > DELAY_MAX_S:
        raise ValueError(f"{name}: {duration!r} is more than {DELAY_MAX_S // 86400} days")
    return {"delay": to_proto(length)}


def at_or_after(when: Duration | datetime, name: str) -> dict[str, Any]:
    if isinstance(when, datetime):
        return {"due_time": to_proto(moment(when, name))}
    return after(when, name)


class Wait:
    """is_dismissed: it has lost a race or was cancelled, so the handler may return without it."""

    name = ""
    is_dismissed = is_cancelled = has_won = False

    def position(self) -> Position | None:
        """Where its result stands among all results of the job. None: it has none yet."""
        raise NotImplementedError

    def deadline(self) -> int | None:
        """The log time at which it needs no further row to end, if that is known."""
        return None

    def enter(self) -> None:
        """A branch begins to wait for it."""

    def leave(self) -> None:
        """That branch has stopped waiting, without the result."""

    def take(self) -> None:
        """Its turn has come. From now on, its result stays the same."""

    def value(self) -> Any:
        """Returns or raises the result, after take()."""

    def cancel(self) -> None:
        self.is_dismissed = self.is_cancelled = True


class Turn(Wait):
    """A known position, such as that of a step's end."""

    def __init__(self, position: Position) -> None:
        self._position = position

    def position(self) -> Position:
        return self._position


class Pause(Wait):
    """Lasts until a log time that follows from a stored row."""

    def __init__(self, run: Run, due: tuple[int, int]) -> None:
        self._history, self._due = run.history, due

    def position(self) -> Position | None:
        return self._due if self._due[0] <= self._history.now else None

    def deadline(self) -> int:
        return self._due[0]


class Timer(Wait):
    """when: the `delay` or the `due_time` of its row."""

    def __init__(self, run: Run, name: str, when: dict[str, Any], is_sleep: bool = False) -> None:
        self._run, self.name, self.when, self.is_sleep = run, name, when, is_sleep
        self._is_taken = False

    @property
    def is_started(self) -> bool:
        return self.name in self._run.history.timers or self.name in self._run.sent

    def start(self) -> None:
        if not self.is_started and self.position() is None:
            self._run.sent.add(self.name)
            self._run.pending.append(messages.Step(kind=TIMER, name=self.name, **self.when))

    def position(self) -> Position | None:
        history = self._run.history
        if self.is_cancelled:
            return AT_ONCE
        if (due := history.timers.get(self.name)) is None:
            return history.position(self.name)  # of a SLEEP row
        return due if due[0] <= history.now else None

    def deadline(self) -> int | None:
        due = self._run.history.timers.get(self.name)
        return None if due is None or self.is_cancelled else due[0]

    def is_before(self, other: Position | None) -> bool:
        own = self.position()
        return own is not None and not self.is_cancelled and (other is None or own < other)

    def take(self) -> None:
        self._is_taken = True
        self._close(FIRED)

    def cancel(self) -> None:
        if not self._is_taken:
            super().cancel()
            self._close(CANCEL)

    def _close(self, kind: int) -> None:
        self._run.live.pop(self, None)
        if self.is_started:
            self._run.close_name(kind, self.name)

    def value(self) -> None:
        if self.is_cancelled:
            raise CancelledError(f"the timer {self.name!r} was cancelled")


class Mailbox:
    """The messages of one name. The nth receive in `line` gets the nth unread message."""

    def __init__(self, run: Run, name: str) -> None:
        self.name = name
        self.line: dict[Receive, None] = {}
        self._history = run.history
        self._unread: list[int] = []
        self._seen = 0

    @property
    def unread(self) -> list[int]:
        """The indexes of their rows."""
        arrived = self._history.messages.get(self.name, [])
        self._unread += arrived[self._seen :]
        self._seen = len(arrived)
        return self._unread

    def give_back(self, index: int) -> None:
        self._unread = sorted([*self._unread, index])

    def message_for(self, wanted: Receive) -> int | None:
        unread, place = self.unread, 0
        for receive in self.line:
            if place == len(unread):
                break
            index, limit = unread[place], receive.limit
            if limit is None or not limit.is_before((self._history.times[index], index)):
                if receive is wanted:
                    return index
                place += 1
        return None


class Receive(Wait):
    """taken: the index of its message's row."""

    def __init__(self, run: Run, name: str, mailbox: Mailbox, limit: Timer | None) -> None:
        self._run, self.name, self.mailbox, self.limit = run, name, mailbox, limit
        self.taken: int | None = None
        self.serial = next(serials)
        self._is_over = False
        mailbox.line[self] = None

    def enter(self) -> None:
        if not self._is_over:
            self.mailbox.line.setdefault(self)

    def leave(self) -> None:
        self.mailbox.line.pop(self, None)
        self._run.changes += 1

    def position(self) -> Position | None:
        if self.is_cancelled:
            return AT_ONCE
        index = self.taken if self._is_over else self.mailbox.message_for(self)
        if index is not None:
            return self._run.history.times[index], index
        return None if self.limit is None else self.limit.position()

    def deadline(self) -> int | None:
        return None if self.limit is None else self.limit.deadline()

    def take(self) -> None:
        if self._is_over:
            return
        self.taken = self.mailbox.message_for(self)
        if self.taken is not None:
            self.mailbox.unread.remove(self.taken)
        elif self.limit is not None:
            self.limit.take()
        self._end()

    def cancel(self) -> None:
        if not self._is_over:
            super().cancel()
            self._end()

    def _end(self) -> None:
        self._is_over = True
        self.mailbox.line.pop(self, None)
        self._run.live.pop(self, None)
        if self.limit is not None:
            self.limit.cancel()

    def value(self) -> Any:
        if self.is_cancelled:
            raise CancelledError(f"the receive of {self.mailbox.name!r} was cancelled")
        if self.taken is None:
            raise ReceiveTimeout(f"no message named {self.mailbox.name!r} arrived in time")
        return self._run.decode(self.taken)


class First(Wait):
    """Its value is the index of the winner among `parts`."""

    def __init__(self, run: Run, name: str, parts: Sequence[Wait]) -> None:
        self._run, self.name, self.parts = run, name, parts
        row = run.history.row(name)
        self.stored = None if row is None else row.result.value.decode(errors="replace")
        self.winner = next((part for part in parts if part.name == self.stored), None)

    @property
    def candidates(self) -> Sequence[Wait]:
        return self.parts if self.winner is None else [self.winner]

    def enter(self) -> None:
        for part in self.parts:
            part.enter()

    def leave(self) -> None:
        for part in self.parts:
            part.leave()

    def position(self) -> Position | None:
        return min(filter(None, (part.position() for part in self.candidates)), default=None)

    def take(self) -> None:
        if self.winner is None:
            self.winner = min(self.parts, key=lambda part: part.position() or AFTER_ALL)
            self._run.pending.append(text_row(CHOICE, self.name, self.winner.name))
        self.winner.has_won = True
        self.winner.take()
        for part in self.parts:
            if part is not self.winner:
                part.is_dismissed = True
                part.leave()

    def value(self) -> int:
        return self.parts.index(self.winner)
