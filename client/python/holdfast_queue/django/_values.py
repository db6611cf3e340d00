"""Turns the arguments and the return value of a task into JSON's types."""

from __future__ import annotations

import json
import math
from collections.abc import Mapping, Sequence
from typing import Any

from .._model._mappings import lost_contents
from ._framework import normalize_json


def to_json(value: Any) -> Any:
    """Converts as Django does, but raises a TypeError or ValueError rather than lose contents."""
    if value is None or isinstance(value, (str, int)):
        return value
    kind = type(value).__name__
    if isinstance(value, float) and not math.isfinite(value):
        raise ValueError(f"JSON cannot represent the {kind} {value}")
    if isinstance(value, bytes) or not isinstance(value, (Mapping, Sequence)):
        return normalize_json(value)
    try:
        if isinstance(value, Mapping):
            _check_keys(value)
            return {to_json(key): to_json(part) for key, part in value.items()}
        return [to_json(part) for part in value]
    except RecursionError:
        raise ValueError(f"a {kind} contains itself, or is nested too deeply") from None


def _check_keys(mapping: Any) -> None:
    kind = type(mapping).__name__
    if lost := lost_contents(mapping):
        raise ValueError(f"JSON cannot represent {lost}")
    names = set()
    for key in mapping:
        if not (key is None or isinstance(key, (str, bytes, int, float))):
            raise TypeError(f"JSON cannot use a {type(key).__name__} as a key")
        plain = to_json(key)
        name = plain if isinstance(plain, str) else json.dumps(plain)
        if name in names:
            raise ValueError(f"a {kind} has two keys that are both {name!r} in JSON")
        names.add(name)
