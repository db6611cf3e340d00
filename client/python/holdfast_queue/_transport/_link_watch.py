"""Decides when a Work stream must leave its node. Keepalive alone may need 20 s.

A late call or a quiet stream only starts a check: a node is silent if another one responds to a
probe and it does not. A stream whose end would release its running jobs has more patience.
"""

from __future__ import annotations

import threading
from typing import Callable

import grpc

from .._model import _real_time as time
from .._model._errors import HoldfastError
from .._model._forks import jitter
from .._model._protocol import METHODS
from ._grpc_use import using_grpc
from ._latency import LIMIT_MAX_S
from ._link import Link
from ._nodes import Node, Nodes
from ._statuses import from_grpc

_QUIET_S = 1.0
_SILENT_S = 0.75
_PATIENT_S = 3.0  # replaces both, if the stream's end releases jobs
_STALLED_S = 3.0
_SPREAD_S = 0.05  # The first stream to wake up probes for all streams at its node.
_PROBE_S = 3.0
_PROBE_AFTER_LATE_S = 0.3
_PROBE = METHODS["GetNodeInfo"]


class LinkWatch:
    """Thread-safe. Calls `leave` from its own thread."""

    def __init__(
        self,
        nodes: Nodes,
        current: Callable[[], Link | None],
        leave: Callable[[Link], None],
        *,
        keeps_leases: bool,
    ) -> None:
        """keeps_leases: whether running jobs outlive their stream."""
        self._nodes = nodes
        self._current = current
        self._leave = leave
        self._keeps_leases = keeps_leases
        self._quiet_s = _QUIET_S if keeps_leases else _PATIENT_S
        self._wake = threading.Event()
        self._stopped = False

    def start(self) -> None:
        self._nodes.on_late(self._on_late)
        threading.Thread(target=self._run, name="holdfast-watch", daemon=True).start()

    def stop(self) -> None:
        self._stopped = True
        self._wake.set()

    def _on_late(self, node: Node, is_overdue: bool) -> None:
        if (link := self._current()) is not None and link.node is node:
            link.had_late_call = True
            if is_overdue:
                self._wake.set()

    def _quiet_left(self, link: Link) -> float:
        """The seconds until a probe is due."""
        return max(link.heard_at, link.node.probed_at) + self._quiet_s - time.monotonic()

    def _run(self) -> None:
        while not self._stopped:
            left = 0.0 if (link := self._current()) is None else self._quiet_left(link)
            wait = left if left > 0 else self._quiet_s
            is_late = self._wake.wait(wait + jitter.uniform(0, _SPREAD_S))
            self._wake.clear()
            link = self._current()
            if link is not None and not self._stopped and self._must_leave(link, is_late):
                self._leave(link)
        self._nodes.forget(self._on_late)

    def _must_leave(self, link: Link, is_late: bool) -> bool:
        heard_at = link.heard_at
        if self._is_left_behind(link) or (not is_late and self._is_stalled(link)):
            return True
        if not is_late and self._quiet_left(link) > 0:
            return False
        if not (self._nodes.can_leave(link.node) or link.node.watch.name_has_several()):
            return False
        if self._keeps_leases and not is_late:
            patience = _SILENT_S
        else:
            patience = max(_PROBE_AFTER_LATE_S if is_late else _PATIENT_S, self._nodes.reads.ample)
        try:
            is_silent = self._is_silent(link.node, patience) and link.heard_at == heard_at
            return is_silent or self._is_left_behind(link)
        except (HoldfastError, ValueError):  # There is no token, or a channel was closed.
            return False

    def _is_left_behind(self, link: Link) -> bool:
        return link.is_left_behind and (self._keeps_leases or not link.answered)

    def _is_stalled(self, link: Link) -> bool:
        """A node with a hung disk, or without its peers, still responds to probes."""
        waited = time.monotonic() - max(link.heard_at, link.asked_at)
        is_overdue = link.credits > 0 and waited > self._nodes.writes.limit(_STALLED_S)
        return link.had_late_call and is_overdue and self._keeps_leases

    @using_grpc()
    def _is_silent(self, node: Node, patience: float) -> bool:
        ended = threading.Event()
        probe = node.method(_PROBE).future(_PROBE.request(), 2 * LIMIT_MAX_S, node.metadata)
        try:
            probe.add_done_callback(lambda _: ended.set())
            if ended.wait(patience):
                node.probed_at = time.monotonic()
            for other in self._nodes.other_than(node):
                if ended.is_set() or self._stopped:
                    break
                began = time.monotonic()
                if self._responds(other):
                    return not ended.wait(2 * (time.monotonic() - began))
            if not ended.is_set():
                node.watch.check()
            return False
        finally:
            probe.cancel()

    def _responds(self, node: Node) -> bool:
        try:
            node.method(_PROBE)(_PROBE.request(), self._nodes.reads.limit(_PROBE_S), node.metadata)
        except grpc.RpcError as error:
            return from_grpc(error, node.endpoint)._is_from_node
        return True
