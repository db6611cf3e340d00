"""Converts a program's own types, such as dataclasses and Pydantic models, to those of a codec."""

from __future__ import annotations

import dataclasses
import enum
import sys
from datetime import date, time
from decimal import Decimal
from typing import Any
from uuid import UUID

from ._codecs import Codec, TypedJson
from ._mappings import lost_contents


def _is_model(value: object) -> bool:
    """It never imports Pydantic. Version 1 has no model_dump."""
    model = getattr(sys.modules.get("pydantic"), "BaseModel", ())
    return isinstance(value, model) and hasattr(value, "model_dump")


def to_data(value: Any, codec: Codec) -> Any:
    """Returns a copy in which records are dicts, and enums are their values.

    Dates, decimals and UUIDs become text, unless TypedJson carries them. A Pydantic model takes
    its own JSON form. Unknown types stay, so that the codec's error names their path.
    """
    if isinstance(value, enum.Enum):
        return to_data(value.value, codec)
    if _is_model(value):
        return value.model_dump(mode="json", by_alias=True)
    if dataclasses.is_dataclass(value) and not isinstance(value, type):
        value = {one.name: getattr(value, one.name) for one in dataclasses.fields(value)}
    if isinstance(value, dict) and (type(value) is dict or not lost_contents(value)):
        return {key: to_data(part, codec) for key, part in value.items()}
    if isinstance(value, (list, tuple, set, frozenset)):
        return [to_data(part, codec) for part in value]
    if isinstance(value, (date, Decimal, UUID)) and isinstance(codec, TypedJson):
        return value
    if isinstance(value, (date, time)):
        return value.isoformat()
    return str(value) if isinstance(value, (Decimal, UUID)) else value
