"""Reports the leases of a broken Work stream, so that the jobs that never arrived return at once.

A report only saves time: without it, those jobs return when their leases expire.
"""

from __future__ import annotations

import logging
import threading
from typing import Any

from .._model import _real_time as time
from .._model._errors import HoldfastError
from .._model._forks import jitter
from .._model._protocol import METHODS, messages
from .._transport._calls import Calls
from .._transport._latency import LIMIT_MAX_S
from .._transport._link import Link
from .._transport._nodes import Node

log = logging.getLogger("holdfast_queue")

_LEASES_MAX = 50_000
_REPORTS_MAX = 16  # in flight
_PATIENCE_S = 600.0
_ATTEMPT_S = 2.0
_PAUSE_MIN_S = 0.05
_PAUSE_MAX_S = 5.0
_GROWTH = 1.5
_REPORT = METHODS["ReportLeases"]


class LeaseReports:
    """For the streams of one subscription. Thread-safe. Each report has a daemon thread."""

    def __init__(self, calls: Calls, queues: list[str]) -> None:
        self._calls = calls
        self._queues = queues
        self._changed = threading.Condition()
        self._open = 0

    def start(self, link: Link, leases: list[tuple[int, int]]) -> None:
        """Does not block. Requires that the link's reader had ended before `leases` was read."""
        with self._changed:
            # A job that a shorter list left out would go to a second worker.
            if len(leases) > _LEASES_MAX or self._open >= _REPORTS_MAX:
                log.debug("no report of %d leases: %d are in flight", len(leases), self._open)
                return
            arguments = (link.node, link.stream_key, leases)
            thread = threading.Thread(
                target=self._run, args=arguments, name="holdfast-report", daemon=True
            )
            try:
                thread.start()
            except RuntimeError as error:  # The interpreter is exiting, or has no more threads.
                log.debug("could not report the leases of a stream: %s", error)
            else:
                self._open += 1

    def wait(self, timeout: float) -> None:
        """Returns when no report is in flight, or after the timeout."""
        with self._changed:
            time.wait_for(self._changed, lambda: self._open == 0, timeout)

    def _run(self, broken: Node, key: bytes, leases: list[tuple[int, int]]) -> None:
        try:
            request = messages.ReportLeasesRequest(
                stream_key=key,
                queues=self._queues,
                leases=[{"job_id": job_id, "token": token} for job_id, token in leases],
            )
            self._repeat(broken, request)
        finally:
            with self._changed:
                self._open -= 1
                self._changed.notify_all()

    def _repeat(self, broken: Node, request: Any) -> None:
        nodes, give_up = self._calls.nodes, time.monotonic() + _PATIENCE_S
        pause, limit = _PAUSE_MIN_S, _ATTEMPT_S
        while not self._calls.closed:
            for node in (*nodes.other_than(broken), broken):
                left = give_up - time.monotonic()
                if left <= 0 or self._is_over(node, request, nodes.writes.limit(limit, left)):
                    return
            self._calls.pause(pause * jitter.uniform(0.75, 1.25))
            pause, limit = min(pause * _GROWTH, _PAUSE_MAX_S), min(limit * _GROWTH, LIMIT_MAX_S)

    def _is_over(self, node: Node, request: Any, limit: float) -> bool:
        """Makes one attempt. False: a repeat may help."""
        try:
            error = self._calls.attempt(node, _REPORT, request, limit)
        except HoldfastError as unsent:  # The client is closed, or has no token.
            error = unsent
        if not isinstance(error, HoldfastError):
            return True
        log.debug("could not report the leases of a stream to %s: %s", node.endpoint, error)
        return not (error.retryable or node.is_hinted)
