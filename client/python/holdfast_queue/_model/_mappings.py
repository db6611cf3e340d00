"""Finds mappings that hold more than their items() show, such as form data and cookies."""

from __future__ import annotations

import sys
from typing import Any

_GETTERS = ("getlist", "getall", "get_list")


def lost_contents(mapping: Any) -> str:
    """Describes the mapping if a dict of its items would lose something. Otherwise it is empty."""
    kind = type(mapping)
    if kind is dict:
        return ""
    if isinstance(mapping, getattr(sys.modules.get("http.cookies"), "Morsel", ())):
        return f"a {kind.__name__} of a SimpleCookie, which would lose its value; pass its `value`"
    getter = next((name for name in _GETTERS if hasattr(kind, name)), None)
    if getter is None:
        return ""
    kept = dict(mapping.items())
    for key in kept:
        try:
            values = list(getattr(mapping, getter)(key))
        except (TypeError, ValueError):  # The method has another purpose in this class.
            continue
        if len(values) > 1 and not _has_all(kept, key, values):
            return f"a {kind.__name__} with several values for {key!r}; pass a dict that has all"
    return ""


def _has_all(kept: dict[Any, Any], key: Any, values: list[Any]) -> bool:
    """Some headers join their values, or keep them under keys that differ in case."""
    texts = [str(value) for value in values]
    if kept[key] in (values, ",".join(texts), ", ".join(texts)):
        return True
    return values == [one for name, one in kept.items() if str(name).lower() == str(key).lower()]
