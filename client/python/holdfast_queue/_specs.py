"""What a producer says of a job, as the message JobSpec."""

from __future__ import annotations

import json
from collections.abc import Mapping
from typing import Any, Literal, TypedDict

from ._durations import Duration, seconds, to_proto
from ._protocol import messages


def encode(data: Any) -> bytes:
    """Bytes as they are, all else as JSON. Raises TypeError or ValueError for what has no JSON."""
    if isinstance(data, (bytes, bytearray, memoryview)):
        return bytes(data)
    text = json.dumps(data, ensure_ascii=False, allow_nan=False, separators=(",", ":"))
    return text.encode()


class JobOptions(TypedDict, total=False):
    """Client.enqueue describes them."""

    delay: Duration | None
    priority: int | None
    lease: Duration | None
    ttl: Duration | None
    attributes: Mapping[str, str] | None
    dedup_key: str | None
    dedup_window: Duration | None
    dedup_scope: Literal["window", "waiting", "done"] | None
    on_repeat: Literal["keep", "replace"] | None


_DURATIONS = ("delay", "lease", "ttl", "dedup_window")
_CHOICES = {"dedup_scope": ("window", "waiting", "done"), "on_repeat": ("keep", "replace")}
_OTHERS = ("priority", "attributes", "dedup_key", *_CHOICES)


def one_of(value: object, name: str, choices: tuple[str, ...]) -> int:
    """The number of an enum value. choices: the enum's names, from number 1 on."""
    if value not in choices:
        raise ValueError(f"{name}: {value!r} is not one of {', '.join(choices)}")
    return choices.index(value) + 1


def make_spec(data: Any, options: JobOptions) -> Any:
    """Returns a JobSpec."""
    fields: dict[str, Any] = {"body": encode(data)}
    for name, value in options.items():
        if name not in _DURATIONS and name not in _OTHERS:
            raise TypeError(f"unknown job option {name!r}")
        if value is not None and name in _CHOICES:
            fields[name] = one_of(value, name, _CHOICES[name])
        elif value is not None:
            duration: Any = value
            fields[name] = to_proto(seconds(duration)) if name in _DURATIONS else value
    return messages.JobSpec(**fields)
