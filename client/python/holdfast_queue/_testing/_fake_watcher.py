"""Waits on a fake.

Nothing runs there by itself, so a wait runs the worker of the job's queue, and moves the clock to
the end of the job's delays.
"""

from __future__ import annotations

import asyncio
import functools
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any

from .._client._wait import Wait
from .._model._errors import closed
from .._model._protocol import messages
from .._model._states import STATES
from .._model._steps import Alarm, Step, Steps
from ._fake_history import FINISHED
from ._fake_rules import not_modelled
from ._fake_state import BURIED, DELAYED, ENDLESS, RESERVED, Stored

if TYPE_CHECKING:
    from ._fake import FakeHoldfast

_DELAYS_MAX = 100_000


@dataclass
class _Memo:
    job: Stored
    first_version: int  # Later progress was reported during the wait.


class FakeWatcher:
    """A Watcher. workers: those that were made with the fake, the newest first."""

    def __init__(self, fake: FakeHoldfast) -> None:
        self._fake = fake
        self._state = fake._state
        self._closed = False
        self.workers: list[Any] = []

    def now(self) -> float:
        return self._state.now

    def close(self) -> None:
        self._closed = True
        self._state.wake()

    def next(self, wait: Wait) -> Steps[Any]:
        fake = self._fake
        if wait.key is not None:
            raise not_modelled("a wait by dedup key")
        fake._server.refuse_if_disconnected()
        if wait.memo is None or wait.memo.job.id != wait.job_id:
            version = wait.memo.first_version if wait.memo else self._state.history.version
            wait.memo = _Memo(fake._server.find(wait.job_id), version)
        job = wait.memo.job
        for _ in range(_DELAYS_MAX):
            if self._closed:
                raise closed()
            if self._has_news(wait):
                return self._message(wait)
            yield Step(lambda: None, lambda: asyncio.sleep(0))  # Other tasks of the test go first.
            worker = next((one for one in self.workers if job.queue in one.handlers.queues), None)
            drained = worker is not None and (
                yield Step(
                    functools.partial(fake.drain, worker, retry=True),
                    functools.partial(fake.drain_async, worker, retry=True),
                )
            )
            if drained or self._has_news(wait):
                continue
            if worker is not None and job.state == DELAYED:
                fake.advance(max(min(job.ready_at, wait.deadline) - self.now(), 0))
            elif (yield from self._idle(wait)):
                return None
        raise RuntimeError(f"job {job.id} is delayed without end")

    def _idle(self, wait: Wait) -> Steps[bool]:
        """Only the test can change something now. Returns whether the time is up."""

        def block() -> bool:
            if wait.deadline == ENDLESS:
                raise RuntimeError(
                    f"the wait for job {wait.job_id} would never end, because no worker can run "
                    "it; create a Worker with this fake and a handler for the job's queue"
                )
            self._fake.advance(wait.deadline - self.now())
            return not self._has_news(wait)

        async def suspend() -> bool:
            await alarm.sleep(wait.deadline - self.now()).suspend()
            return alarm in self._state.sleepers

        alarm = Alarm()
        self._state.sleepers.add(alarm)
        try:
            # A thread of an AsyncClient may have changed the job just now.
            return not self._has_news(wait) and bool((yield Step(block, suspend)))
        finally:
            self._state.sleepers.discard(alarm)

    def _new_progress(self, wait: Wait) -> dict[str, Any] | None:
        job, known = wait.memo.job, wait.known_progress
        if known is None:
            return None
        # A handler has run to its end by now, so the wait catches up with its reports.
        last = max(wait.memo.first_version, known)
        missed = (one for one in job.reports if one["version"] > last)
        progress = next(missed, None if job.state == BURIED else job.progress)
        return progress if progress and progress["version"] != known else None

    def _has_news(self, wait: Wait) -> bool:
        is_over = wait.memo.job.state in (FINISHED, BURIED) or self.now() >= wait.deadline
        return is_over or self._new_progress(wait) is not None

    def _message(self, wait: Wait) -> Any:
        fields = self._fake._server.describe(wait.memo.job)
        if progress := self._new_progress(wait):
            fields.update(state=STATES[RESERVED], end=None, progress=progress)
        return messages.Job(**fields)
