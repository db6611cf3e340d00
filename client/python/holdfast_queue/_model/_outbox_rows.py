"""Jobs as rows of the outbox table, which client/go/outbox/schema.sql defines.

All rows of a call travel as one JSON text, which every driver passes in the same way.
"""

from __future__ import annotations

import json
import re
from typing import Any

from . import _checks
from ._job_rules import check_job, check_queue

NO_ROWS = "[]"

_BYTES_MAX = 128 << 20
_TABLE = re.compile(r"([a-z_][a-z0-9_]{0,62}\.)?[a-z_][a-z0-9_]{0,49}")
_SPANS = ("delay", "lease", "ttl", "dedup_window", "keep_finished", "max_delay")
_COLUMNS = (
    "queue, body, priority, run_at, attributes, group_name, dedup_key, dedup_scope, on_repeat, "
    + ", ".join(_SPANS)
)
_FIELDS = {*_COLUMNS.split(", "), "group"}


def insert_statement(table: str) -> str:
    """The statement has {} where the driver's mark for the parameter goes."""
    name = _checks.text(table, "table").strip()
    if not _TABLE.fullmatch(name):
        raise ValueError(
            f"table: {table!r} is not NAME or SCHEMA.NAME, with up to 50 of a-z, 0-9 and _"
        )
    quoted = ".".join(f'"{part}"' for part in name.split("."))
    return (
        f"INSERT INTO {quoted} ({_COLUMNS}) SELECT {_COLUMNS} "
        f"FROM json_populate_recordset(NULL::{quoted}, CAST({{}} AS text)::json)"
    )


def _storable(text: str, name: str) -> str:
    if "\0" in text:
        raise ValueError(f"{name} contains a NUL character, which PostgreSQL cannot store")
    return text


def _interval(span: Any) -> str:
    return f"{span.seconds} seconds {(span.nanos + 999) // 1000} microseconds"


def _row(queue: str, spec: Any) -> dict[str, Any]:
    for field, _ in spec.ListFields():
        if field.name not in _FIELDS:
            advice = "; put them into the data" if field.name == "typed_attributes" else ""
            raise ValueError(f"the outbox table cannot hold {field.name}{advice}")
    check_job(spec)
    attributes = {
        _storable(key, "a key of attributes"): _storable(text, f"attributes[{key!r}]")
        for key, text in spec.attributes.items()
    }
    row = {
        "queue": queue,
        "body": "\\x" + spec.body.hex(),
        "priority": spec.priority if spec.HasField("priority") else None,
        "attributes": attributes or None,
        "group_name": spec.group or None,
        "dedup_key": _storable(spec.dedup_key, "dedup_key") or None,
        "dedup_scope": (None, "window", "waiting", "done")[spec.dedup_scope],
        "on_repeat": (None, "keep", "replace")[spec.on_repeat],
        **{name: _interval(getattr(spec, name)) for name in _SPANS if spec.HasField(name)},
    }
    if spec.HasField("run_at"):
        row.update(run_at=spec.run_at.ToJsonString(), delay=None)
    return {name: value for name, value in row.items() if value is not None}


def to_rows(queue: Any, specs: list[Any]) -> str:
    """Returns the parameter of the statement for these JobSpecs."""
    queue = _checks.text(queue, "queue")
    check_queue(queue)
    if sum(spec.ByteSize() for spec in specs) > _BYTES_MAX:
        raise ValueError(f"the jobs of one call can have at most {_BYTES_MAX >> 20} MiB")
    return json.dumps([_row(queue, spec) for spec in specs], ensure_ascii=False)
