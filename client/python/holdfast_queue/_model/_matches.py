"""The filter of a subscriber: the attributes that a job must have to reach it."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from typing import Any, Union

from ._checks import text, wrong_type


@dataclass(frozen=True)
class Prefix:
    """In a subscriber's `match`: any value that begins with this text. Prefix("") matches all."""

    text: str


Match = Mapping[str, Union[str, Prefix, Iterable[Union[str, Prefix]]]]


def _condition(attribute: object, wanted: object, name: str) -> dict[str, Any]:
    is_list = isinstance(wanted, Iterable) and not isinstance(wanted, (str, bytes, Mapping))
    items = list(wanted) if is_list else [wanted]  # type: ignore[call-overload]
    if not items:
        raise ValueError(f"{name} is empty, so no job would match; give it at least one value")
    for one in items:
        if not isinstance(one, (str, bytes, Prefix)):
            raise wrong_type(name, one, "a string, a Prefix or a list of them")
    return {
        "attribute": text(attribute, f"the name in {name}"),
        "values": [text(one, name) for one in items if not isinstance(one, Prefix)],
        "prefixes": [text(one.text, name) for one in items if isinstance(one, Prefix)],
    }


def match_to_proto(match: object, name: str) -> list[dict[str, Any]]:
    if not isinstance(match, Mapping):
        raise wrong_type(name, match, 'a dict such as {"type": ["paid", Prefix("refund.")]}')
    return [_condition(key, wanted, f"{name}[{key!r}]") for key, wanted in match.items()]


def match_from_proto(conditions: Iterable[Any]) -> Match:
    return {one.attribute: [*one.values, *map(Prefix, one.prefixes)] for one in conditions}
