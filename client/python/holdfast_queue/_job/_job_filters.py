"""The options that select jobs, for lists and for bulk tasks."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, Callable

from .._model._attributes import to_attributes
from .._model._checks import flag, group_name, text
from ._job_info import outcome_number

_FIELDS: dict[str, Callable[[Any, str], Any]] = {
    "group": group_name,
    "outcome": outcome_number,
    "attributes": to_attributes,
    "body_contains": lambda value, name: text(value, name).encode(),
    "error_contains": text,
    "batch": lambda value, name: group_name(value, name, "batch"),
    "suspended": flag,
}


def to_filter(options: Mapping[str, Any]) -> dict[str, Any] | None:
    """Returns the fields of a JobFilter, or None if the options select all jobs."""
    fields = {name: _FIELDS[name](one, name) for name, one in options.items() if one is not None}
    return {name: one for name, one in fields.items() if one} or None
