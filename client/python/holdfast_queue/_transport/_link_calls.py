"""Makes the first attempt at a settlement on the Work stream, which costs far less than a call.

There are no retries here. Unless the result is final, the caller repeats the request as a call,
with the same request id.
"""

from __future__ import annotations

import queue
from typing import Any, Callable

from .._model import _real_time as time
from .._model._errors import from_status
from .._model._protocol import messages
from ._link import Link
from ._nodes import Nodes
from ._overlap import SILENT_S
from ._routes import key_of

_ACTIONS = {"Delete": "delete_jobs", "Complete": "complete_job", "AddSteps": "add_steps"}
_REQUEST_BYTES_MAX = 32 << 10  # A message beyond the server's limit would end the stream.
_HINT_S = 1.0
_VALUE = messages.Step(kind="STEP_KIND_VALUE").kind


def is_final(result: Any) -> bool:
    """result: a SettlementResult, or None if it is lost."""
    if result is None or result.HasField("error"):
        return False
    return not any(
        one.HasField("error") and from_status(one.error).retryable for one in result.results
    )


def may_be_done(result: Any) -> bool:
    """Whether a settlement may have had an effect that its result does not show."""
    return result is None or any(
        one.HasField("error") and not from_status(one.error).outcome_known
        for one in (result, *result.results)
    )


def _is_harmless_twice(steps: Any) -> bool:
    """A stream has no deadline, so a paused node may execute a message whose repeat is forgotten.

    Readers ignore a second copy of a value. But a child would run twice, an attempt would count
    twice, and a reset would drop a later result.
    """
    return not (steps.children or steps.cancel) and all(row.kind == _VALUE for row in steps.steps)


class LinkCalls:
    """Thread-safe."""

    def __init__(
        self, nodes: Nodes, current: Callable[[], Link | None], *, follows_leader: bool
    ) -> None:
        self._nodes = nodes
        self._current = current
        self._routes = None if follows_leader else nodes.routes
        self._hint_at = 0.0

    @property
    def is_open(self) -> bool:
        link = self._current()
        return link is not None and link.takes_settlements

    def link_for(self, method: str, request: Any) -> Link | None:
        """None: the request must travel as a call."""
        link = self._current()
        if link is None or not link.takes_settlements or method not in _ACTIONS:
            return None
        if method == "AddSteps" and not _is_harmless_twice(request):
            return None
        if request.ByteSize() > _REQUEST_BYTES_MAX:
            return None
        return link if self._is_direct(link, method, request) else None

    def _is_direct(self, link: Link, method: str, request: Any) -> bool:
        if (routes := self._routes) is None:
            return True
        if (now := time.monotonic()) >= self._hint_at:  # Only a call's response names the leader.
            self._hint_at = now + _HINT_S
            return False
        leader = routes.peek(key_of(method, request, routes.shards)) if routes.shards else None
        return leader is None or leader.endpoint == link.node.endpoint

    def start(
        self, link: Link, method: str, request: Any, on_result: Callable[[Any], None], limit: float
    ) -> Callable[[], None]:
        """Like Link.settle. Returns a function to call if no result has come within `limit`."""
        latency, began = self._nodes.writes, time.monotonic()

        def took() -> float:
            return min(time.monotonic() - began, limit)  # The process may have been frozen.

        def note(result: Any) -> None:
            if result is not None and not result.HasField("error"):
                latency.responded(took())
            on_result(result)

        def time_out() -> None:
            if link.give_up(sequence):
                latency.timed_out(took())
                self._nodes.doubt(link.node)
                on_result(None)

        sequence = link.settle(_ACTIONS[method], request, note)
        return time_out

    def limit(self, link: Link, usual: float) -> float:
        """A silent settlement soon gets a copy, if there is another node for it."""
        has_others = self._nodes.other_than(link.node)
        return self._nodes.writes.limit(min(usual, SILENT_S) if has_others else usual)

    def exchange(self, link: Link, method: str, request: Any, patience: float) -> Any:
        """Blocks, and returns the SettlementResult, or None if it is lost."""
        results: queue.SimpleQueue[Any] = queue.SimpleQueue()
        limit = self.limit(link, patience)
        time_out = self.start(link, method, request, results.put, limit)
        link.flush()
        try:
            return results.get(timeout=limit)
        except queue.Empty:
            time_out()
            return results.get()
