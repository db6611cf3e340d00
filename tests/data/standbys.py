"""Three voters and a standby, and copies of two of them after a failover.

The folders 1, 2, 3 and 10 are the old cluster. `recovered` is node 10 after a recovery with a
fence, and `fenced` is node 1 after it has reached that node.
"""

import contextlib
import pathlib
from typing import Any

from tests.data.json_node import JsonNode, Refused
from tests.harness.process import ProcessFailed, run

GATES = ("Standbys", "TokenFloors")
FEATURES = ("Batches", "FollowUps", "Groups", "Waits", "Workflows")
VOTERS, STANDBY = (1, 2, 3), 10
# Not those of recording.py, because the two tests run side by side.
ADDRESSES = {number: f"127.81.3.{number}:7481" for number in (*VOTERS, STANDBY)}
MEMBERS = ",".join(f"{number}={ADDRESSES[number]}" for number in VOTERS)


def start(stack: contextlib.ExitStack, binary: str, data: pathlib.Path, number: int,
          env: dict[str, str] | None = None, **settings: Any) -> JsonNode:
    node = JsonNode(binary, data, env, node_id=number, listen=ADDRESSES[number], **settings)
    stack.callback(node.close)
    return node


def create(stack: contextlib.ExitStack, binary: str, folder: pathlib.Path) -> list[JsonNode]:
    nodes = [start(stack, binary, folder / str(number), number, shards=2, initial_cluster=MEMBERS)
             for number in VOTERS]
    first = nodes[0].wait_ready()
    first.wait_until(lambda: first.cli("cluster", "add", STANDBY, ADDRESSES[STANDBY], "--standby"),
                     ignore=ProcessFailed)
    nodes.append(start(stack, binary, folder / str(STANDBY), STANDBY, join=first.address))
    return [node.wait_ready() for node in nodes]


def wait_protected(node: JsonNode) -> None:
    """Waits until the standby is protected, and every node has applied the same entries."""
    def holds() -> bool:
        members = node.call("Cluster/GetCluster")["members"]
        protected = [member["node_id"] for member in members
                     if member.get("standby", {}).get("is_protected")]
        applied = {tuple(replica["applied_index"]
                         for replica in member.get("status", {}).get("replicas", []))
                   for member in members}
        return protected == [str(STANDBY)] and len(applied) == 1

    node.wait_until(holds, "the standby to be protected", ignore=Refused)


def recover(binary: str, data: pathlib.Path, env: dict[str, str] | None = None) -> None:
    run(binary, "cluster", "recover", "--unsafe", "--fence", "--data-dir", data, env=env)


def expect_fenced(node: JsonNode) -> None:
    assert node.wait() != 0 and "is fenced" in node.log_tail(), node.log_tail()


def fail_over_copies(stack: contextlib.ExitStack, binary: str, folder: pathlib.Path) -> None:
    """Makes `recovered` and `fenced`. All nodes must have stopped."""
    for number, copy in ((STANDBY, "recovered"), (VOTERS[0], "fenced")):
        run("cp", "-a", folder / str(number), folder / copy)
    recover(binary, folder / "recovered")
    recovered = start(stack, binary, folder / "recovered", STANDBY).wait_ready()
    expect_fenced(start(stack, binary, folder / "fenced", VOTERS[0]))
    recovered.stop()
