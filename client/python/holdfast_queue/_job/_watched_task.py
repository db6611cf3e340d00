"""A workflow's task, which knows whether it has lost asyncio.wait. _losers.py says why."""

from __future__ import annotations

import asyncio
import itertools
from collections.abc import Generator
from typing import Any, Callable

serials = itertools.count()  # orders lost waits and new receives


class WatchedTask(asyncio.Task):  # type: ignore[type-arg]
    """is_abandoned: a wait has stopped watching it, and nothing has asked for its end since."""

    is_abandoned = is_awaited = has_message = False
    lost_at = 0
    on_awaited: Callable[[], None] | None = None

    def remove_done_callback(self, fn: Callable[[Any], object], /) -> int:
        if not super().done():
            self.is_abandoned, self.is_awaited, self.lost_at = True, False, next(serials)
        return super().remove_done_callback(fn)

    def add_done_callback(self, fn: Callable[[Any], object], /, **options: Any) -> None:
        self._note_await()
        super().add_done_callback(fn, **options)

    def done(self) -> bool:
        self.is_abandoned &= not self.has_message  # The handler may only poll for it.
        return super().done()

    def result(self) -> Any:
        self.is_abandoned = False
        return super().result()

    def __await__(self) -> Generator[Any, None, Any]:
        self._note_await()
        return super().__await__()

    def _note_await(self) -> None:
        self.is_abandoned, self.is_awaited = False, True
        if self.on_awaited is not None:
            self.get_loop().call_soon(self.on_awaited)  # after the wait's other tasks

    @property
    def has_value(self) -> bool:
        """For a task that is done. Leaves an exception unretrieved."""
        return not self.cancelled() and self._exception is None and super().result() is not None
