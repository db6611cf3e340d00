"""Stops a recording that lacks something that its level can store.

Three lists say what that is: the gates in queue/model/feature_level.h, the commands in the codec's
FORMAT.md, and the fields and enum values in the node's description of its API.
"""

import json
import pathlib
import re
import struct
from collections.abc import Iterator
from typing import Any

from tests.data import placed, secured, standbys
from tests.data.features.table import FEATURES
from tests.data.json_node import JsonNode

# basics.py has the earlier levels.
FIRST_CHECKED_LEVEL = 6
# In a record of the log: the kind "entry", and the type "commands".
ENTRY, COMMANDS = 1, 1
# The message of each part of JsonNode.contents.
MESSAGES = {"defaults": "QueueDefaults", "queues": "Queue", "jobs": "Job", "groups": "JobGroup",
            "batches": "Batch", "pushes": "GetPushResponse", "statuses": "GetPushStatusResponse",
            "schedules": "Schedule", "steps": "Step", "tasks": "Task", "tokens": "Token"}
# Names that no recording can have, by reason.
EXEMPT = {
    "only a view of what is stored":
        "Job.json Job.text Job.omitted_body_bytes JobSpec.json JobSpec.text WorkResult.json "
        "WorkResult.text WorkResult.omitted_bytes QueueDefaults.mixed Job.steps "
        "Job.steps_offset",
    "only in a hand-out": "Job.allows_unread_rows Job.allows_waits Job.log_micros",
    "only in the response to a change":
        "JobGroup.warnings Queue.warnings QueueDefaults.warnings Task.warnings",
    "only in a node's memory": "Job.log",
    "needs megabytes of steps": "Step.steps_dropped",
    "observed by the node that responds":
        "Job.lease_remaining JobHolder.address JobHolder.worker Queue.activity "
        "QueueCounts.oldest_ready_age Token.last_use_time JOB_OUTCOME_PURGED JOB_OUTCOME_UNKNOWN "
        "GetPushResponse.activities GetPushResponse.progress PushStatus.activity",
    "never in a response":
        "PUSH_PACE_ADAPTIVE RESULT_FORMAT_NONE TaskSpec.origin_scope Step.on_abort",
    "not allowed in a schedule or a task":
        "JobSpec.envelope JobSpec.run_at JobSpec.typed_attributes JobFilter.outcome",
}


def require(kind: str, missing: set[str]) -> None:
    if missing:
        raise SystemExit(f"the recording does not use these {kind}: {', '.join(sorted(missing))}\n"
                         "Add a class to tests/data/features that uses them.")


def check_gates() -> None:
    text = pathlib.Path("queue/model/feature_level.h").read_text(encoding="utf-8")
    gates = {name for name, level in re.findall(r"kLevelOf(\w+)\((\d+)\)", text)
             if int(level) >= FIRST_CHECKED_LEVEL}
    assert gates
    require("gates", gates.difference(placed.GATES, secured.GATES, standbys.GATES,
                                      *(one.GATES for one in FEATURES.values())))


def check_commands(log: pathlib.Path) -> None:
    text = pathlib.Path("server/engine/codec/FORMAT.md").read_text(encoding="utf-8")
    rows = re.findall(r"(?m)^\| (\d+) ([a-z ]+) \(level (\d+)\) \|", text)
    names = {int(kind): name for kind, name, level in rows if int(level) >= FIRST_CHECKED_LEVEL}
    assert names
    logged = {kind for segment in log.glob("segment-*") for kind in _kinds(segment.read_bytes())}
    require("commands", {names[kind] for kind in names.keys() - logged})


def _kinds(segment: bytes) -> Iterator[int]:
    """Yields the kind of each command, as storage/FORMAT.md and the codec's FORMAT.md say."""
    offset = 64
    while any(header := segment[offset:offset + 40]):
        size, record_kind, entry_type = struct.unpack("<8xI8xBB18x", header)
        entry = segment[offset + 40:offset + 40 + size]
        offset += 40 + size + -size % 8
        if (record_kind, entry_type, entry[:1]) == (ENTRY, COMMANDS, b"\x01"):
            place = 13
            while place < size:
                length, kind = struct.unpack_from("<IB", entry, place)
                yield kind
                place += 4 + length


def check_fields(node: JsonNode, contents: dict[str, Any]) -> None:
    """Each field must have another value than its default somewhere, and each enum every value."""
    described = json.loads(node.fetch("/openapi.json"))["components"]["schemas"]
    schemas = {name.rpartition(".")[2]: schema for name, schema in described.items()}
    wanted: set[str] = set()
    used: set[str] = set()

    def target(field: Any) -> str:
        return str(re.split(r"[./]", field.get("items", field).get("$ref", ""))[-1])

    def visit(name: str, value: Any) -> None:
        if isinstance(value, list):
            for item in value:
                visit(name, item)
        elif "enum" in schemas[name]:
            wanted.update(word for word in schemas[name]["enum"] if "UNSPECIFIED" not in word)
            used.add(value)
        else:
            for key, field in schemas[name]["properties"].items():
                wanted.add(f"{name}.{key}")
                if value.get(key) and not re.fullmatch(r"0s?|\w+_UNSPECIFIED", str(value[key])):
                    used.add(f"{name}.{key}")
                    if target(field):
                        visit(target(field), value[key])

    for part, value in contents.items():
        by_key = isinstance(value, dict) and part != "defaults"
        visit(MESSAGES[part], list(value.values()) if by_key else value)
    require("fields and values", wanted - used - {name for names in EXEMPT.values()
                                                  for name in names.split()})
