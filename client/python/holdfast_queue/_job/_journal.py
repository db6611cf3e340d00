"""Journal: sends what a run has noted to the server, before a step or with its suspension."""

from __future__ import annotations

import threading
from typing import Any

from .._model import _rules as rules
from .._model._errors import HoldfastError
from .._model._limits import CHILDREN_MAX
from .._model._protocol import COMPLETE_SUSPEND, messages
from ._caught import Caught
from ._child_calls import Calls
from ._outcomes import Bury, or_postponed
from ._paths import Paths
from ._run import Run, text_row
from ._step_rows import ATTEMPT, CANCEL, FIRED, NOTE, SLEEP, TIMER
from ._waits import First, Receive, Timer, Wait

_CHILDREN_BYTES_MAX = 15 << 20
_BATCH_BYTES_MAX = 512 << 10  # of the rows in one request, which one row may exceed
_BATCH_ROWS_MAX = 5000
_ROWS_MAX = 20_000  # the server's limit for one job
_NOTED_NAMES_MAX = 10


class Journal:
    """Thread-safe. One request at a time is in flight, so the history keeps the server's order."""

    def __init__(self, run: Run, caught: Caught, paths: Paths) -> None:
        self._run, self._history, self._caught, self._paths = run, run.history, caught, paths
        self._sending = threading.Lock()
        self._has_failed = False

    @property
    def _calls(self) -> list[Calls]:
        return [wait for wait in self._run.live if isinstance(wait, Calls)]

    def _timers(self) -> list[Timer]:
        """Those of the unfinished waits."""
        timers = []
        for wait in self._run.live:
            timer = wait.limit if isinstance(wait, (Calls, Receive)) else wait
            if isinstance(timer, Timer) and wait.position() is None:
                timers.append(timer)
        return timers

    # --- While the handler runs.

    @property
    def is_idle(self) -> bool:
        return not self._sending.locked()

    @property
    def may_have_news(self) -> bool:
        run = self._run
        return bool(run.pending or run.live or self._caught.has_unstored or not self.is_idle)

    def flush(self, *, starts: bool = False, reads: bool = False) -> None:
        """Blocks until the pending rows are stored. A failure becomes the run's signal.

        starts: also starts and cancels children and timers. reads: also looks for new rows.
        """
        run = self._run
        # A child must not get the id of a row that may be rolled back.
        starts = starts and not run.uncommitted
        with self._sending:
            with run.lock:
                starts = starts and not (run.signal or self._paths.skipped())
                fields = self._start() if starts else {}
                rows, run.pending = run.pending + self._caught.take_rows(), []
            *earlier, last = _batches(rows)
            for batch in earlier:
                self._add(messages.AddStepsRequest(steps=batch))
            if last or any(fields.values()):
                self._add(messages.AddStepsRequest(steps=last, **fields))
            elif reads:
                self._poll()

    def _poll(self) -> None:
        """A read's time may be ahead of uncommitted rows. So only a stored row fires timers."""
        run = self._run
        if isinstance(now := self._read(), HoldfastError):
            return  # The next poll makes up for it.
        with run.lock:
            for timer in self._timers():
                if (due := timer.deadline()) is not None and due <= now:
                    run.close_name(FIRED, timer.name)
            rows, run.pending = run.pending, []
        for batch in filter(None, _batches(rows)):
            self._add(messages.AddStepsRequest(steps=batch))

    def _add(self, request: Any) -> None:
        run, history, job = self._run, self._history, self._run.job
        if self._has_failed or job._store is None:
            return
        outcome = job._store.add(job, request)
        if isinstance(outcome, int) and self._must_read(request, outcome):
            outcome = self._read()
        elif isinstance(outcome, int):
            with run.lock:
                for row in request.steps:
                    history.append(row)
        if isinstance(outcome, HoldfastError):
            error, self._has_failed = or_postponed(outcome), True
            run.signal = run.signal or (lambda: error)

    def _must_read(self, request: Any, count: int) -> bool:
        """Whether the order of results depends on rows or times that only the server knows."""
        history = self._history
        return (
            count != len(history.rows) + len(request.steps)
            or any(row.kind in (TIMER, ATTEMPT) for row in request.steps)
            or not history.timers.keys() <= history.closed
        )

    def _read(self) -> int | HoldfastError:
        """Returns the log time of the read."""
        job = self._run.job
        assert job._store is not None
        page = job._store.read(job, self._history.confirmed)
        if isinstance(page, HoldfastError):
            return page
        with self._run.lock:
            self._history.read(page.steps)
            self._run.changes += 1
        return int(page.log_micros)

    # --- The caller of the other methods holds the run's lock.

    def _start(self, *, resends: bool = False) -> dict[str, list[Any]]:
        """Returns the `children` and `cancel` of a request, and notes the rows for them."""
        run, cancel = self._run, []
        for calls in self._calls:
            if calls.position() is not None:
                del run.live[calls]
                continue
            if calls.limit is not None and calls.limit.position() is not None:
                calls.limit.take()
            elif not calls.is_cancelled:
                continue
            cancel += self._cancel(calls.open, again=resends)
        children = self._children(resends)
        for timer in self._timers():
            timer.start()
        return {"children": children, "cancel": cancel}

    def _cancel(self, steps: list[str], again: bool) -> list[Any]:
        queues = self._history.open
        return [
            {"step": step, "queue": queues[step]}
            for step in steps
            if step in queues and (self._run.close_name(CANCEL, step) or again)
        ]

    def _children(self, resends: bool) -> list[Any]:
        """Open children come first. The rest of a long map waits for a later round."""
        again, new, unsent = [], [], 0
        earlier = self._history.open.keys() - self._run.sent if resends else set()
        for calls in self._calls:
            if earlier:
                again += [(calls, i) for i, s in enumerate(calls.steps) if s in earlier]
            waiting = calls.unsent
            unsent += len(waiting)
            room = max(calls.window - len(calls.open), 0) if calls.window else CHILDREN_MAX
            new += [(calls, index) for index in waiting[:room]]
        if self._run.is_throttled:
            # Tasks may get a semaphore in another order each time. The open children of those that
            # now wait for it still count toward its limit.
            reached = {step for calls in self._calls for step in calls.steps}
            del new[max(len(new) - len(self._history.open.keys() - reached), 0) :]
        opened = len(self._history.open)
        # The server checks only one round, so it would run the earlier rounds in vain.
        if unsent and (rows := len(self._history.rows) + opened + 2 * unsent) > _ROWS_MAX:
            why = (
                f"the job's calls would give it {rows} rows of steps, but the limit is "
                f"{_ROWS_MAX}, and a call takes two. Nest maps: let each child map a part"
            )
            self._run.signal = lambda: Bury(why)
            return []
        children: list[Any] = []
        size = 0
        for calls, index in again + new[: max(CHILDREN_MAX - opened, 0)]:
            child = calls.child_at(index)
            size += child.ByteSize()
            if children and size > _CHILDREN_BYTES_MAX:
                break
            children.append(child)
            self._run.sent.add(child.step)
        return children

    def suspension(self, *, for_all: bool, cancels_strays: bool = False) -> Any:
        """The Complete for the blocked waits. for_all: the run needs every one of them.

        cancels_strays: also cancels and awaits the children that this code no longer calls.
        """
        run, history = self._run, self._history
        waits = [
            part
            for wait in dict.fromkeys(run.blocked)
            for part in (wait.candidates if isinstance(wait, First) else [wait])
        ]
        self._note_receives(waits)
        if sleep := self._lone_sleep(waits):
            row = messages.Step(kind=SLEEP, name=sleep.name, **sleep.when)
            steps = [*run.pending, row]
            return messages.CompleteRequest(mode=COMPLETE_SUSPEND, steps=steps, delay=row.delay)
        fields = self._start(resends=run.job._resends_children)
        if cancels_strays:
            known = {step for calls in self._calls for step in calls.steps}
            fields["cancel"] += self._cancel(sorted(history.open.keys() - known), again=False)
        deadlines = [wait.deadline() for wait in (*waits, *self._calls)]
        if not for_all and any(wait.position() for wait in waits):
            deadlines.append(1)  # Another thread has read the result in the meantime.
        total = len(history.open) + sum(not child.resend for child in fields["children"])
        wait = {
            "open_children": len(history.open),
            "wake_after": self._rows_until_wake(waits, total, for_all),
            "wake_at_micros": min(filter(None, deadlines), default=0),
        }
        steps = run.pending
        return messages.CompleteRequest(mode=COMPLETE_SUSPEND, wait=wait, steps=steps, **fields)

    def _rows_until_wake(self, waits: list[Wait], total: int, for_all: bool) -> int:
        """0 stands for all `total` open children."""
        has_window = any(calls.window and calls.unsent for calls in self._calls)
        if has_window or any(isinstance(wait, Receive) for wait in waits):
            return 1
        counts = [len(wait.open) for wait in waits if isinstance(wait, Calls)]
        needed = sum(counts) if for_all else min(counts, default=total)
        return 0 if needed >= total or not counts else max(needed, 1)

    def _note_receives(self, waits: list[Wait]) -> None:
        names = sorted({wait.mailbox.name for wait in waits if isinstance(wait, Receive)})
        text = "\n".join(names[:_NOTED_NAMES_MAX])
        if names and self._run.receives > max(self._history.receives, 1):
            self._run.pending.append(
                text_row(NOTE, rules.RECEIVE_COUNT_NOTE, str(self._run.receives))
            )
        if text != self._history.notes.get(rules.RECEIVES_NOTE, ""):
            self._run.pending.append(text_row(NOTE, rules.RECEIVES_NOTE, text))

    def _lone_sleep(self, waits: list[Wait]) -> Timer | None:
        """A sleep with nothing beside it takes one row, where a timer takes two."""
        if len(waits) != 1 or not isinstance(sleep := waits[0], Timer) or self._history.open:
            return None
        unfinished = [wait for wait in self._run.live if wait.position() is None]
        return sleep if sleep.is_sleep and not sleep.is_started and unfinished == waits else None


def _batches(rows: list[Any]) -> list[list[Any]]:
    """Returns at least one."""
    batches: list[list[Any]] = [[]]
    size = 0
    for row in rows:
        if size > _BATCH_BYTES_MAX or len(batches[-1]) == _BATCH_ROWS_MAX:
            batches.append([])
            size = 0
        batches[-1].append(row)
        size += row.ByteSize()
    return batches
