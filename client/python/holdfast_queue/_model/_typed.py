"""Converts a program's own types to those of a codec. _declared.py converts them back.

A record is a dataclass or a Pydantic model.
"""

from __future__ import annotations

import dataclasses
import enum
import sys
from datetime import date, time, timedelta
from decimal import Decimal
from pathlib import PurePath
from typing import Any
from uuid import UUID

from ._mappings import lost_contents
from ._typing._alias_paths import add_at_paths
from ._typing._iso_durations import write_duration


def is_model(kind: type) -> bool:
    """It never imports Pydantic. Version 1 has no model_dump."""
    model = getattr(sys.modules.get("pydantic"), "BaseModel", ())
    return hasattr(kind, "model_dump") and issubclass(kind, model)


def is_record(value: object) -> bool:
    return dataclasses.is_dataclass(type(value)) or is_model(type(value))


def to_data(value: Any, *, tagged: bool) -> Any:
    """Returns a copy in which records are dicts, and enums are their values.

    Times, durations and paths become text. So do dates, decimals and UUIDs, unless TypedJson will
    tag them. A Pydantic model takes its own JSON form. Unknown types stay, so that the codec's
    error names their place.
    """
    if isinstance(value, enum.Enum):
        return to_data(value.value, tagged=tagged)
    if is_model(type(value)):
        # A commit expires the attributes of a SQLModel row, and a dump would leave them out.
        for name in type(value).model_fields.keys() - vars(value).keys():
            getattr(value, name, None)
        return _readable(value, value.model_dump(mode="json", by_alias=True, round_trip=True))
    if is_record(value):
        value = {one.name: getattr(value, one.name) for one in dataclasses.fields(value)}
    if isinstance(value, dict) and (type(value) is dict or not lost_contents(value)):
        parts = {_key(key): to_data(part, tagged=tagged) for key, part in value.items()}
        if len(parts) < len(value):
            raise ValueError("data has a dict with two keys that are the same in JSON")
        return parts
    if isinstance(value, (list, tuple, set, frozenset)):
        return _in_order(value, [to_data(part, tagged=tagged) for part in value])
    if tagged and isinstance(value, (date, Decimal, UUID)):
        return value
    if isinstance(value, (date, time)):
        return value.isoformat()
    if isinstance(value, timedelta):
        return write_duration(value)
    return str(value) if isinstance(value, (Decimal, UUID, PurePath)) else value


def _key(key: object) -> object:
    plain = to_data(key, tagged=False)
    return str(plain) if type(plain) in (str, int) else key


def _in_order(collection: object, parts: list[Any]) -> list[Any]:
    """A set has another order in each process, but a replay must give the same data."""
    return sorted(parts, key=repr) if isinstance(collection, (set, frozenset)) else parts


def _readable(value: Any, dumped: Any) -> Any:
    """Corrects the parts of Pydantic's JSON form that would be read back as something else."""
    if hasattr(value, "get_secret_value") and dumped and dumped == "*" * len(str(dumped)):
        return value  # The codec rejects it by name. Otherwise the handler would get the stars.
    if getattr(value, "__pydantic_root_model__", False):
        return _readable(value.root, dumped)
    if isinstance(dumped, dict) and is_record(value):
        names, parts = _field_names(type(value)), {}
        for key, part in dumped.items():
            attribute, read_as = names.get(key, (key, key))
            if part is None and key in names and _is_unset(value, attribute):
                continue  # Otherwise the receiver's exclude_unset would take it for an update.
            parts[read_as] = _readable(getattr(value, attribute, None), part)
        return add_at_paths(type(value), parts) if is_model(type(value)) else parts
    if isinstance(dumped, dict) and isinstance(value, dict) and len(value) == len(dumped):
        return dict(zip(dumped, map(_readable, value.values(), dumped.values())))
    is_list = isinstance(dumped, list) and isinstance(value, (list, tuple, set, frozenset))
    if is_list and len(value) == len(dumped):
        return _in_order(value, list(map(_readable, value, dumped)))
    return dumped


def _is_unset(model: Any, name: str) -> bool:
    return name not in model.model_fields_set and type(model).model_fields[name].default is None


def _field_names(kind: Any) -> dict[str, tuple[str, str]]:
    """For each key that a model writes: its attribute, and the key that the model reads."""
    names = {}
    for name, field in kind.model_fields.items() if is_model(kind) else ():
        alias = field.validation_alias if kind.model_config.get("validate_by_alias", True) else None
        choices = (one for one in getattr(alias, "choices", [alias]) if isinstance(one, str))
        names[field.serialization_alias or name] = name, next(choices, name)
    return names
