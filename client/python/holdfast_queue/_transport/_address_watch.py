"""Moves a node's channel away from an address that hangs, if its host name has several.

A new channel skips such an address by itself, but keepalive needs 13 s to end a connected one.
So a silent channel gets a probe. If that is silent too, a new channel gets one, and takes over if
it responds first. In an evenly slow cluster, it does not.
"""

from __future__ import annotations

import contextlib
import ipaddress
import socket
import threading
from typing import TYPE_CHECKING, Any

import grpc

from .._model._errors import HoldfastError
from .._model._protocol import METHODS
from ._channel import open_channel
from ._grpc_use import using_grpc
from ._statuses import from_grpc
from ._unary import Unary

if TYPE_CHECKING:
    from ._nodes import Node

_SILENT_S = 0.5  # before the probe, and again before the new channel
_GRACE_S = 0.25
_WITNESS_S = 7.0  # Old versions of gRPC give each address 2 s.
_CHECKS_PER_LOOK_UP = 30
_REQUEST_BYTES_MAX = 1 << 20
_PROBE = METHODS["GetNodeInfo"]


def _is_address(host: str) -> bool:
    with contextlib.suppress(ValueError):
        return bool(ipaddress.ip_address(host))
    return False


class AddressWatch:
    """Thread-safe. Its thread runs only while calls are open."""

    def __init__(self, node: Node) -> None:
        self._node = node
        self._host = node.endpoint.rpartition(":")[0].strip("[]")
        self.is_name = not _is_address(self._host)
        self._open: dict[object, bool] = {}  # by call: whether a move may interrupt it
        self._running, self._checking = threading.Lock(), threading.Lock()
        self._has_several = False
        self._checks = 0

    def begin(self, method: Any, request: Any) -> object:
        """Returns the argument for `end`."""
        if not self.is_name:
            return None
        call = object()
        # A large request may delay the probe itself.
        self._open[call] = method.repeatable and request.ByteSize() <= _REQUEST_BYTES_MAX
        self._start()
        return call

    def end(self, call: object) -> None:
        self._open.pop(call, None)

    def name_has_several(self) -> bool:
        """May block for a look-up."""
        if self.is_name and self._checks % _CHECKS_PER_LOOK_UP == 0:
            # A fork must not copy the resolver's locks.
            with using_grpc(), contextlib.suppress(OSError, ValueError):
                found = socket.getaddrinfo(self._host, None, type=socket.SOCK_STREAM)
                self._has_several = len({one[4][0] for one in found}) > 1
        self._checks += 1
        return self._has_several

    def check(self) -> None:
        """Blocks while it finds out whether the channel must move."""
        if not self.name_has_several() or not self._checking.acquire(blocking=False):
            return
        try:
            # These errors mean that there is no token, or that a channel was closed.
            with using_grpc(), contextlib.suppress(HoldfastError, ValueError):
                self._compare()
        finally:
            self._checking.release()

    def _start(self) -> None:
        if self._running.acquire(blocking=False):
            try:
                threading.Thread(target=self._run, name="holdfast-address", daemon=True).start()
            except RuntimeError:  # The interpreter is exiting, or has no more threads.
                self._running.release()

    def _run(self) -> None:
        try:
            while not self._node.is_closed:
                calls = self._open.copy()
                threading.Event().wait(_SILENT_S)
                if not self._open:
                    break
                if any(call in self._open for call in calls):
                    self.check()
        finally:
            self._running.release()
        if self._open and not self._node.is_closed:  # This call has found the thread still running.
            self._start()

    def _compare(self) -> None:
        node, request, ended = self._node, _PROBE.request(), threading.Event()
        with contextlib.ExitStack() as stack:
            probe = node.method(_PROBE).future(request, 2 * _WITNESS_S, node.metadata)
            stack.callback(probe.cancel)
            probe.add_done_callback(lambda _: ended.set())
            if ended.wait(_SILENT_S):
                return
            witness = open_channel(node.endpoint, node.options)
            unused = stack.enter_context(contextlib.ExitStack())
            unused.callback(witness.close)
            try:
                Unary(witness.unary_unary(_PROBE.path))(b"", _WITNESS_S, node.metadata)
            except grpc.RpcError as error:
                if not from_grpc(error, node.endpoint)._is_from_node:
                    return
            if not ended.wait(_GRACE_S) and all(self._open.copy().values()):
                unused.pop_all()
                node.adopt(witness)
