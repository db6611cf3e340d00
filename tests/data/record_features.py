"""Records a node and a cluster that use every feature, their backups, and a failover.

The node gets everything twice. The queues `stored.*` are flushed, so they are rows of the state
store and are in the backup. The queues `logged.*` come after that flush and before a SIGKILL, so
they exist only as commands in the log. The cluster is placed, and is stopped cleanly.
"""

import contextlib
import pathlib
import re
import time
from typing import Any

from tests.data import completeness, placed, secured, standbys
from tests.data.features.basics import Basics
from tests.data.features.table import BACKLOG, FEATURES
from tests.data.json_node import JsonNode
from tests.data.receiver import receiving
from tests.data.recording import pack, write_json
from tests.harness.process import run
from tests.harness.receiver import Receiver


def flushes(node: JsonNode) -> list[str]:
    return re.findall(r"^holdfast_flushes_total .*", node.fetch("/metrics"), re.MULTILINE)


def create_admin(node: JsonNode) -> None:
    created = node.cli("token", "create", "admin", "--allow", "admin", "--data-dir", node.data)
    node.admin_token = created.stdout.strip()


def fill(node: JsonNode, receiver: Receiver, prefix: str, parts: dict[str, Any]) -> dict[str, Any]:
    """Adds the part `prefix`, and returns what a test needs to know of the node."""
    part = Basics(node, prefix, receiver).fill() | {"features": {
        name: feature(node, prefix, receiver).fill() for name, feature in FEATURES.items()}}
    return {"parts": parts | {prefix: part}, "admin_token": node.admin_token,
            "contents": node.contents(), "time": time.time()}


def record_features(binary: str, data: pathlib.Path, out: pathlib.Path) -> None:
    with (receiving() as receiver,
          JsonNode(binary, data / "node", shards=2, unflushed_bytes="64MiB") as node):
        create_admin(node)
        known = fill(node, receiver, "stored", {})
        completeness.check_gates()
        completeness.check_fields(node, known["contents"])
        node.cli("backup", "create", data / "backup")
        (data / "encrypted.key").write_text(node.cli("backup", "key").stdout)
        encrypted = (data / "encrypted", "--backup-key-file", data / "encrypted.key")
        node.cli("backup", "create", *encrypted)
        write_json(out / "backup.json", known | {
            "summary": node.ask("backup", "show", data / "backup"),
            "encrypted_summary": node.ask("backup", "show", *encrypted)})
        before = flushes(node)
        write_json(out / "features.json", fill(node, receiver, "logged", known["parts"]))
        if flushes(node) != before:
            raise RuntimeError("the node flushed the queues logged.*; record on a quieter machine")
    completeness.check_commands(data / "node/log")
    pack(data, ["node"], out / "features.tar.xz")
    pack(data, ["backup", "encrypted", "encrypted.key"], out / "backup.tar.xz")


def record_backlog(binary: str, data: pathlib.Path, out: pathlib.Path) -> None:
    """Unfinished work in a killed node, in its backup, and in a node that was restored from it."""
    with (receiving() as receiver,
          JsonNode(binary, data / "node", shards=2, unflushed_bytes="64MiB") as node):
        parts = {"backlog": {"features": {
            name: FEATURES[name](node, "backlog", receiver).fill() for name in BACKLOG}}}
        node.cli("backup", "create", data / "backup")
        write_json(out / "backlog.json", {"parts": parts, "admin_token": "",
                                          "contents": node.contents(), "time": time.time()})
    run(binary, "backup", "restore", data / "backup", "--data-dir", data / "restored")
    pack(data, ["node", "backup", "restored"], out / "backlog.tar.xz")


def record_placed(binary: str, data: pathlib.Path, out: pathlib.Path) -> None:
    with receiving() as receiver, contextlib.ExitStack() as stack:
        nodes = placed.start(stack, binary, data, {}, shards=4, initial_cluster=placed.MEMBERS)
        create_admin(nodes[0])
        placement = placed.arrange(nodes[0])
        known = fill(nodes[0], receiver, "placed", {})
        write_json(out / "placed.json", known | {"placement": placement})
        placed.stop(nodes)
    pack(data, [node.data.name for node in nodes], out / "placed.tar.xz")


def record_standbys(binary: str, data: pathlib.Path, out: pathlib.Path) -> None:
    with receiving() as receiver, contextlib.ExitStack() as stack:
        nodes = standbys.create(stack, binary, data)
        parts = {"standby": {"features": {
            name: FEATURES[name](nodes[0], "standby", receiver).fill()
            for name in standbys.FEATURES}}}
        standbys.wait_protected(nodes[0])
        write_json(out / "standbys.json", {"parts": parts, "admin_token": "",
                                           "contents": nodes[0].contents(), "time": time.time()})
        placed.stop(nodes)
        standbys.fail_over_copies(stack, binary, data)
    pack(data, [*(node.data.name for node in nodes), "recovered", "fenced"],
         out / "standbys.tar.xz")


def record_secured(binary: str, data: pathlib.Path, out: pathlib.Path) -> None:
    with contextlib.ExitStack() as stack:
        node = secured.start(stack, binary, data / "node", {}, shards=1, auth="required",
                             tls_client_auth="required")
        secured.wait_healthy(node)
        token = node.cli("token", "create", "admin", "--allow", "admin", "--data-dir",
                         node.data).stdout.strip()
        node.client_env["HOLDFAST_TOKEN"] = token
        node.cli("enqueue", secured.QUEUE, secured.BODY)
        node.wait_until(lambda: secured.required(node.data) == secured.SAFEGUARDS)
        node.cli("backup", "create", data / "backup")
        write_json(out / "secured.json", {"admin_token": token, "time": time.time()})
    pack(data, ["node", "backup"], out / "secured.tar.xz")
