"""The leaders that nodes have named, and a connection to each. proto/README.md has the protocol.

named ──▶ checked in the background ──same cluster──▶ in use ──a call fails──▶ avoided for 30 s
                       └─────────── no answer, or another cluster ───────────────▲

No call waits for a check, so a wrong address delays nothing. A leader that leaves a call silent for
a moment is checked again.
"""

from __future__ import annotations

import re
import threading
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any, Callable, NamedTuple

import grpc

from .._model import _real_time as time
from .._model._errors import HoldfastError
from .._model._protocol import METHODS
from ._endpoints import parse_endpoints
from ._grpc_use import using_grpc

if TYPE_CHECKING:
    from ._nodes import Node

KEYS_MAX = 10_000
NODES_MAX = 32
ROUTED = frozenset(
    ("Enqueue", "Reserve", "Delete", "Release", "Touch", "Bury", "Complete", "AddSteps")
)
_AVOID_S = 30.0
_IDLE_S = 60.0  # Then a node's connection is closed.
_ASK_S = 5.0
_SWEEP_S = 1.0


class Hint(NamedTuple):
    address: str  # "": stay at the node that gave the hint
    cluster: str
    shards: int


def read_hint(headers: Any) -> Hint | None:
    """None: the node gave no hint, or a malformed one."""
    found = dict(headers or ())
    address, cluster = found.get("holdfast-leader"), found.get("holdfast-cluster")
    shards = found.get("holdfast-shards", "")
    if not address or not cluster or not re.fullmatch(r"[1-9][0-9]{0,8}", shards):
        return None
    try:
        is_address = parse_endpoints(address) == [address]
    except ValueError:
        is_address = False
    return Hint(address if is_address else "", cluster, int(shards))


def asking_for_hint(queue: str) -> tuple[tuple[str, str], ...]:
    """The metadata with which any call or stream gets the queue's hint."""
    return (("holdfast-queue", queue),) if re.fullmatch(r"[!-~]{1,200}", queue) else ()


def ask(node: Node, queue: str) -> Hint | None:
    """Blocks for up to 5 s. None: the node does not serve, or gives no hints."""
    probe = METHODS["GetNodeInfo"]
    try:
        metadata = node.metadata + asking_for_hint(queue)
        with using_grpc():
            info, call = node.method(probe).with_call(probe.request(), _ASK_S, metadata)
    except (grpc.RpcError, HoldfastError, ValueError):  # ValueError: the channel is closed
        return None
    return None if info.draining else read_hint(call.initial_metadata())


def key_of(name: str, request: Any, shards: int) -> str:
    """The only queue of a ROUTED request, or the only shard of its leases. "": there is none."""
    if name == "Enqueue":
        return str(request.queue)
    if name == "Reserve":
        return str(request.queues[0]) if len(request.queues) == 1 else ""
    leases = [request.lease] if name in ("Complete", "AddSteps") else request.leases
    found = {lease.job_id % shards for lease in leases}
    return f"#{found.pop()}" if len(found) == 1 else ""


def _in_background(check: Callable[[], None]) -> None:
    try:
        threading.Thread(target=check, name="holdfast-leader", daemon=True).start()
    except RuntimeError:
        pass  # The interpreter is exiting, or has no more threads.


@dataclass(eq=False, repr=False)
class _Leader:
    node: Node
    key: str  # for which it was first named
    keep_until: float
    usable: bool = False


class Routes:
    """Thread-safe."""

    def __init__(self, connect: Callable[[str], Node]) -> None:
        self.shards = 0  # 0: no node has given a hint
        self._connect = connect
        self._lock = threading.Lock()
        self._addresses: dict[str, str] = {}  # by key
        self._leaders: dict[str, _Leader] = {}  # by address
        self._next_sweep = 0.0
        self._closed = False

    def find(self, key: str, busy_s: float = 0.0) -> Node | None:
        """None: use the configured endpoints. busy_s: how long the caller may need the node."""
        self._sweep()
        with self._lock:
            leader = self._leaders.get(self._addresses.get(key, ""))
        if leader is None or not leader.usable:
            return None
        self.keep(leader.node, busy_s)
        return leader.node

    def peek(self, key: str) -> Node | None:
        """Like `find`, but it takes no lock, and neither keeps nor closes a connection."""
        leader = self._leaders.get(self._addresses.get(key, ""))
        return leader.node if leader is not None and leader.usable else None

    def keep(self, node: Node, busy_s: float = 0.0) -> None:
        """Keeps the connection of a result of `find` open."""
        with self._lock:
            leader = self._leaders.get(node.endpoint)
            if leader is not None and leader.node is node and leader.usable:
                leader.keep_until = max(leader.keep_until, time.monotonic() + busy_s + _IDLE_S)

    def learn(self, key: str, hint: Hint) -> None:
        if not key or not hint.address:
            return
        self._sweep()
        with self._lock:
            self.shards = hint.shards
            if len(self._addresses) >= KEYS_MAX:
                self._addresses.clear()
            self._addresses[key] = hint.address
            if self._closed or hint.address in self._leaders or len(self._leaders) >= NODES_MAX:
                return
            leader = _Leader(self._connect(hint.address), key, time.monotonic() + _AVOID_S)
            self._leaders[hint.address] = leader
        _in_background(lambda: self._check(leader, hint))

    def avoid(self, node: Node) -> None:
        """A call or stream has failed at this result of `find`."""
        with self._lock:
            leader = self._leaders.get(node.endpoint)
            if leader is not None and leader.node is node:
                leader.usable, leader.keep_until = False, time.monotonic() + _AVOID_S

    def check_again(self, node: Node) -> None:
        """This result of `find` has been silent. It gets no calls until it responds to a probe."""
        with self._lock:
            leader = self._leaders.get(node.endpoint)
            if leader is None or leader.node is not node or not leader.usable:
                return
            leader.usable = False

        def check() -> None:
            if ask(node, leader.key) is None:
                self.avoid(node)
            else:
                leader.usable = True

        _in_background(check)

    def close(self) -> None:
        with self._lock:
            self._closed = True
            leaders, self._leaders = self._leaders, {}
        for leader in leaders.values():
            leader.node.close()

    def _check(self, leader: _Leader, named: Hint) -> None:
        hint = ask(leader.node, leader.key)
        if hint is not None and hint.cluster == named.cluster:
            leader.usable = True
        else:
            leader.node.close()

    def _sweep(self) -> None:
        now = time.monotonic()
        if now < self._next_sweep:
            return
        with self._lock:
            self._next_sweep = now + _SWEEP_S
            over = [address for address, one in self._leaders.items() if one.keep_until <= now]
            nodes = [self._leaders.pop(address).node for address in over]
        for node in nodes:
            node.close()
