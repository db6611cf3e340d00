"""What a job carries beside its body: attributes, typed attributes and its envelope."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from typing import Any, NamedTuple

from ._checks import text, wrong_type
from ._mappings import lost_contents


class TypedAttribute(NamedTuple):
    """type: how to read the value, such as "Number" or "Binary.png". Text is in UTF-8.

    Text of the type "String" arrives in Job.attributes instead, up to 16 KiB in total. Schedules
    and the outbox table reject typed attributes.
    """

    type: str
    value: bytes


@dataclass(frozen=True)
class JobEnvelope:
    """Facts about the SQS request that brought a job. A part that is unknown is empty."""

    sender: str = ""
    trace_header: str = ""
    dedup_id: str = ""


def _items(value: object, name: str, expected: str) -> Iterable[tuple[Any, Any]]:
    if not isinstance(value, Mapping):
        raise wrong_type(name, value, expected)
    if lost := lost_contents(value):
        raise TypeError(f"{name} is {lost}")
    return value.items()


def to_attributes(value: object, name: str) -> dict[str, str]:
    return {
        text(key, f"a key of {name}"): text(one, f"{name}[{key!r}]")
        for key, one in _items(value, name, "a dict of strings")
    }


def _to_typed(pair: object, name: str) -> TypedAttribute:
    if not isinstance(pair, (tuple, list)) or len(pair) != len(TypedAttribute._fields):
        raise wrong_type(name, pair, 'a type and a value, such as ("Number", "42")')
    kind, value = pair
    if isinstance(value, str):
        value = text(value, name).encode()
    if not isinstance(value, (bytes, bytearray, memoryview)):
        raise wrong_type(f"the value of {name}", value, "a string or bytes")
    return TypedAttribute(text(kind, f"the type of {name}"), bytes(value))


def to_typed_attributes(value: object, name: str) -> dict[str, TypedAttribute]:
    return {
        text(key, f"a key of {name}"): _to_typed(pair, f"{name}[{key!r}]")
        for key, pair in _items(value, name, "a dict of (type, value) pairs")
    }


def to_typed_messages(value: object, name: str) -> list[dict[str, Any]]:
    return [{"name": key, **one._asdict()} for key, one in to_typed_attributes(value, name).items()]


def typed_attributes_of(job: Any) -> dict[str, TypedAttribute]:
    return {one.name: TypedAttribute(one.type, one.value) for one in job.typed_attributes}


def envelope_of(job: Any) -> JobEnvelope | None:
    if not job.HasField("envelope"):
        return None
    return JobEnvelope(job.envelope.sender, job.envelope.trace_header, job.envelope.dedup_id)
