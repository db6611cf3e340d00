"""What a client and a worker tell their owner, for metrics and logs."""

from __future__ import annotations

import logging
import threading
from dataclasses import dataclass
from typing import Any, Callable

log = logging.getLogger("holdfast_queue")


@dataclass(frozen=True)
class Event:
    """Something that happened in a client or a worker.

    kind:
      "retry"         the client repeats a call, because `node` does not answer
      "disconnected"  the worker lost its stream to `node`, and opens another one
      "connected"     the worker receives jobs from `node`
      "drain"         `node` is about to stop, and the worker moves on
      "done"          `job` is done and deleted
      "failed"        the handler of `job` raised `error`, or took too long
      "buried"        `job` was set aside: no more attempts
      "returned"      `job` was given back without a failure
      "suspended"     `job` waits for its children, or sleeps
      "lease_lost"    the lease of `job` has ended: it was removed, or another worker may run it
      "cancelled"     `job` was cancelled in a queue with cancel_mode="wait", and has now ended
      "queue_blocked"    jobs of `queue` wait, because the limit in `error` rejects their follow-ups
      "queue_unblocked"  that wait has ended
      "blocked"       an `async def` handler blocked the event loop
      "stuck"         the handler of `job` did not stop when asked, and the worker abandoned it
      "refused"       the server refused the worker, and a retry cannot help: the worker ends

    The traceback of a handler's `error` has its files, functions and lines, but no variables.
    """

    kind: str
    message: str
    node: str = ""
    job: Any = None
    error: BaseException | None = None
    queue: str = ""


Listener = Callable[[Event], None]


def tell(listener: Listener | None, event: Event) -> None:
    """A listener that raises is logged: it must not stop the work."""
    if listener is None:
        return
    try:
        listener(event)
    except BaseException as error:
        if (
            not isinstance(error, Exception)
            and threading.current_thread() is threading.main_thread()
        ):
            raise  # Ctrl-C or sys.exit(), on the one thread where they end the program
        log.exception("on_event raised an exception for %s", event.kind)
