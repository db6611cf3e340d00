"""Finds the caller's open `atomic` blocks, without importing Django."""

from __future__ import annotations

import inspect
import sys
import traceback
from contextvars import ContextVar
from typing import Any

from .._model._checks import text
from .._model._warnings import Warnings

# Set while the Django backend adds a task that it has decided not to hold back.
is_deliberate: ContextVar[bool] = ContextVar("holdfast_enqueue_at_once", default=False)


def is_atomic(connection: Any) -> bool:
    """Inside TestCase's own blocks, the outermost savepoint stands for the transaction."""
    blocks = connection.atomic_blocks
    if not any(block._from_testcase for block in blocks):
        return bool(connection.in_atomic_block)
    for block, savepoint in zip(reversed(blocks), reversed(connection.savepoint_ids)):
        if block._from_testcase or savepoint:
            return not block._from_testcase
    return False


def follows_other_commit(atomic: list[Any]) -> bool:
    """Whether an on_commit callback of a database outside `atomic` is running."""
    return any(
        frame.f_code.co_name == "run_and_clear_commit_hooks"
        and frame.f_locals.get("self") not in atomic
        for frame, _ in traceback.walk_stack(inspect.currentframe())
    )


def warn_if_atomic(warnings: Warnings, queue: Any) -> None:
    """Call it before an enqueue that does not wait for a commit."""
    if "django.db" not in sys.modules or is_deliberate.get():
        return
    connections = getattr(sys.modules["django.db"], "connections", None)
    # Django caches `settings` at the first use of a database. Reading it earlier would freeze it.
    if connections is None or "settings" not in vars(connections):
        return
    used = (getattr(connections._connections, alias, None) for alias in connections)
    atomic = [one for one in used if getattr(one, "atomic_blocks", ()) and is_atomic(one)]
    if atomic and not follows_other_commit(atomic):
        detail = "In atomic(), a Client adds its jobs at once, unlike a task or enqueue_pending."
        warnings.warn_or_reject("enqueue_outside_transaction", text(queue, "queue"), detail)
