"""Notices a message that only an abandoned loser of asyncio.wait has received.

asyncio.wait does not cancel its losers, so their receives still take messages. A message is
*dropped* if such a task ends with a value right after it, and nobody reads that value. The task may
have changed variables, so the message cannot be passed on. The job is buried when it awaits a
newer receive of that name, or restarts. At a return, the message is unread.
"""

from __future__ import annotations

import asyncio
import functools
from typing import Any, Callable

from ._outcomes import Bury
from ._paths import Paths
from ._run import Run
from ._step_names import Names
from ._waits import Mailbox, Receive
from ._watched_task import WatchedTask


class Losers:
    """Callers hold the run's lock."""

    def __init__(self, run: Run, names: Names, paths: Paths) -> None:
        self._run, self._names, self._paths = run, names, paths
        self._dropped: list[tuple[WatchedTask, Mailbox, int]] = []
        self._waiting: dict[Receive, WatchedTask | None] = {}

    def received(self, receive: Receive) -> None:
        """The running task has got the result of this receive."""
        task = asyncio.current_task()
        if not self._dropped:  # Otherwise, a later await of its task may still pass a message.
            self._waiting.pop(receive, None)
        if type(task) is WatchedTask and task.is_abandoned and receive.taken is not None:
            ended = functools.partial(self._ended, receive, len(self._names.used))
            asyncio.Task.add_done_callback(task, ended)

    def _ended(self, receive: Receive, used: int, task: Any) -> None:
        run = self._run
        with run.lock:
            if run.has_ended or not task.has_value or used != len(self._names.used):
                return
            task.has_message = True
            self._dropped.append((task, receive.mailbox, receive.taken or 0))
        self._check()

    def awaits(self, receive: Receive) -> None:
        """The running task begins to wait for this receive."""
        task = asyncio.current_task()
        self._waiting[receive] = task if type(task) is WatchedTask else None
        if type(task) is WatchedTask:
            task.on_awaited = self._check
        self._check()

    def _check(self) -> None:
        """A newer receive that nobody awaits yet proves nothing: the next wait may have both."""
        with self._run.lock:
            self._dropped = [one for one in self._dropped if one[0].is_abandoned]
            for loser, mailbox, index in () if self._run.has_ended else self._dropped:
                is_replaced = any(
                    receive.mailbox is mailbox
                    and receive.serial > loser.lost_at
                    and (task is None or (task.is_awaited and not task.cancelled()))
                    for receive, task in self._waiting.items()
                )
                # An earlier run may have gone on without the message, as version 0.4.0 does.
                if is_replaced and not self._paths.has_gone_past(index):
                    self._run.signal = self._run.signal or _burial(mailbox)

    def end(self, *, restarts: bool) -> None:
        dropped, self._dropped, self._waiting = self._dropped, [], {}
        for task, mailbox, index in dropped:
            if task.is_abandoned and restarts:
                self._run.stop(_burial(mailbox))
            elif task.is_abandoned:
                mailbox.give_back(index)


def _burial(mailbox: Mailbox) -> Callable[[], BaseException]:
    why = (
        f"a task that has lost asyncio.wait has taken the message {mailbox.name!r}, which would be "
        "lost. Cancel the losers or use job.first, and then kick the job"
    )
    return lambda: Bury(why)
