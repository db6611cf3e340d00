"""What a producer says of a job, as the message JobSpec."""

from __future__ import annotations

import time
import warnings
from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from datetime import datetime
from typing import TYPE_CHECKING, Any, Literal, TypedDict

from . import _checks
from ._attributes import to_attributes, to_typed_messages
from ._codecs import Codec, encode
from ._durations import Duration, moment, span, to_proto
from ._protocol import messages

if TYPE_CHECKING:
    from typing_extensions import Unpack


class JobOptions(TypedDict, total=False):
    """Client.enqueue describes them."""

    delay: Duration | None
    priority: int | None
    lease: Duration | None
    ttl: Duration | None
    attributes: Mapping[str, str] | None
    typed_attributes: Mapping[str, tuple[str, str | bytes]] | None
    dedup_key: str | None
    dedup_window: Duration | None
    dedup_scope: Literal["window", "waiting", "done"] | None
    on_repeat: Literal["keep", "replace"] | None
    group: _checks.Group | None
    run_at: datetime | str | None
    max_delay: Duration | None
    keep_finished: Duration | None


class Item:
    """An item for enqueue_many with its own options. They override the options of the call.

    hf.enqueue_many("mail", [Item(user, dedup_key=user["email"]) for user in users])
    """

    def __init__(self, data: Any, **options: Unpack[JobOptions]) -> None:
        self.data = data
        self._fields = _fields(options)


@dataclass(frozen=True)
class EnqueueResult:
    """duplicate: the dedup_key was taken, so nothing was added and `id` is the earlier job's."""

    id: int
    duplicate: bool


_OPTIONS: dict[str, Any] = {
    "delay": span,
    "priority": _checks.whole,
    "lease": span,
    "ttl": span,
    "attributes": to_attributes,
    "typed_attributes": to_typed_messages,
    "dedup_key": _checks.text,
    "dedup_window": span,
    "dedup_scope": lambda value, name: _checks.one_of(value, name, ("window", "waiting", "done")),
    "on_repeat": lambda value, name: _checks.one_of(value, name, ("keep", "replace")),
    "group": _checks.group_name,
    "run_at": moment,
    "max_delay": span,
    "keep_finished": span,
}


def _fields(options: JobOptions) -> dict[str, Any]:
    _checks.known(options, _OPTIONS, "job option")
    if options.get("run_at") is not None and options.get("delay") is not None:
        raise ValueError("a job can have run_at or delay, but not both")
    return {name: _OPTIONS[name](one, name) for name, one in options.items() if one is not None}


def _merged(common: dict[str, Any], own: dict[str, Any]) -> dict[str, Any]:
    """An item's delay also overrides the call's run_at."""
    return {**common, "run_at": None, **own} if "delay" in own else {**common, **own}


def _spec(codec: Codec, data: Any, fields: dict[str, Any], trace: Mapping[str, str]) -> Any:
    if trace:
        typed = {one["name"] for one in fields.get("typed_attributes", ())}
        trace = {name: text for name, text in trace.items() if name not in typed}
        fields = {**fields, "attributes": {**trace, **fields.get("attributes", {})}}
    if (at := fields.get("run_at")) is not None:
        # Older servers know only the delay.
        fields = {**fields, "run_at": to_proto(at), "delay": to_proto(max(at - time.time(), 0))}
    return messages.JobSpec(body=encode(codec, data), **fields)


def make_spec(codec: Codec, data: Any, options: JobOptions, trace: Mapping[str, str]) -> Any:
    """Returns a JobSpec. trace: attributes that the job gets unless it sets them."""
    if isinstance(data, Item):
        return _spec(codec, data.data, _merged(_fields(options), data._fields), trace)
    return _spec(codec, data, _fields(options), trace)


def make_specs(
    codec: Codec, items: Iterable[Any], options: JobOptions, trace: Mapping[str, str]
) -> list[Any]:
    """Returns a JobSpec for each item, or raises an error that names the first wrong one."""
    if isinstance(items, Mapping):
        warnings.warn("items is a dict, so only its keys become jobs", stacklevel=4)
    common = _fields(options)
    # With "replace", the caller asks for the last item to win.
    drops = bool(common.get("dedup_key")) and options.get("on_repeat") != "replace"
    specs, with_common_key = [], 0
    for index, item in enumerate(_checks.several(items, "items")):
        data, own = (item.data, item._fields) if isinstance(item, Item) else (item, {})
        with_common_key += drops and "dedup_key" not in own
        if with_common_key > 1:
            raise ValueError(
                "one dedup_key for several items would turn them into one job; "
                "give each its own key with Item(data, dedup_key=...)"
            )
        try:
            specs.append(_spec(codec, data, _merged(common, own), trace))
        except (TypeError, ValueError) as error:
            kind = TypeError if isinstance(error, TypeError) else ValueError
            raise kind(f"items[{index}]: {error}. No job was added") from error
    return specs
