"""Five nodes in three zones, of which three keep each shard. The fifth is drained."""

import contextlib
import pathlib
import signal
from typing import Any

from tests.data.features.feature import DAY, expect
from tests.data.json_node import JsonNode, Refused

GATES = ("Placement",)
ZONES = {1: "a", 2: "b", 3: "c", 4: "a", 5: "b"}
# Not those of recording.py, because the two tests run side by side.
ADDRESSES = {number: f"127.81.1.{number}:7481" for number in ZONES}
MEMBERS = ",".join(f"{number}={address}" for number, address in ADDRESSES.items())
DRAINED, PINNED_SHARD, PINNED_NODES = 5, 1, ["2", "3", "4"]


def start(stack: contextlib.ExitStack, binary: str, folder: pathlib.Path, env: dict[str, str],
          **settings: Any) -> list[JsonNode]:
    nodes = []
    for number, zone in ZONES.items():
        nodes.append(JsonNode(binary, folder / str(number), env, node_id=number, zone=zone,
                              listen=ADDRESSES[number], **settings))
        stack.callback(nodes[-1].close)
    return [node.wait_ready() for node in nodes]


def stop(nodes: list[JsonNode]) -> None:
    """Stops all at once. A node that left alone would hand its shards and pushes to the others."""
    for node in nodes:
        node.signal(signal.SIGTERM)
    expect([node.wait() for node in nodes], [0] * len(nodes))


def settled(node: JsonNode) -> dict[str, Any]:
    """Waits until no shard moves. Returns the stored part of the placement."""
    def view() -> Any:
        now = node.call("Placement/GetPlacement")
        return now["settled"] and now

    found = node.wait_until(view, "the placement to settle", ignore=Refused)
    return {"settings": found["settings"],
            "nodes": [{name: one[name] for name in ("node_id", "zone", "draining", "replicas")}
                      for one in found["nodes"]],
            "shards": [{name: one[name] for name in ("voters", "pinned")}
                       for one in found["shards"]]}


def arrange(node: JsonNode) -> dict[str, Any]:
    node.call("Placement/UpdatePlacement", replicas=3, repair_after=DAY, balance=False)
    settled(node)
    node.call("Placement/PinShard", shard=PINNED_SHARD, nodes=PINNED_NODES)
    node.call("Placement/DrainNode", node_id=DRAINED)
    placement = settled(node)
    expect(placement["shards"][PINNED_SHARD]["voters"], PINNED_NODES)
    expect(placement["nodes"][DRAINED - 1]["replicas"], 0)
    return placement


def check_a_shard_can_return(node: JsonNode) -> None:
    """The drained node has dropped its replicas, and has only their tombstones."""
    node.call("Placement/DrainNode", node_id=DRAINED, undo=True)
    nodes = ["3", "4", str(DRAINED)]
    node.call("Placement/PinShard", shard=PINNED_SHARD, nodes=nodes)
    expect(settled(node)["shards"][PINNED_SHARD]["voters"], nodes)
