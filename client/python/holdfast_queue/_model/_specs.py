"""What a producer says of a job, as the message JobSpec."""

from __future__ import annotations

import time
import warnings
from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any

from . import _checks
from ._codecs import Codec, encode
from ._declared import DataMismatch
from ._durations import to_proto
from ._job_fields import CONVERSIONS, JobOptions
from ._protocol import messages

if TYPE_CHECKING:
    from typing_extensions import Unpack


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


def _fields(options: JobOptions) -> dict[str, Any]:
    _checks.known(options, CONVERSIONS, "job option")
    if options.get("run_at") is not None and options.get("delay") is not None:
        raise ValueError("a job can have run_at or delay, but not both")
    return {key: CONVERSIONS[key](one, key) for key, one in options.items() if one is not None}


def _merged(common: dict[str, Any], own: dict[str, Any]) -> dict[str, Any]:
    """An item's delay also overrides the call's run_at."""
    return {**common, "run_at": None, **own} if "delay" in own else {**common, **own}


def _spec(codec: Codec, data: Any, fields: dict[str, Any], trace: Mapping[str, str]) -> Any:
    if trace:
        typed = {one["name"] for one in fields.get("typed_attributes", ())}
        trace = {name: text for name, text in trace.items() if name not in typed}
        fields = {**fields, "attributes": {**trace, **fields.get("attributes", {})}}
    if (at := fields.get("run_at")) is not None:
        # The server prefers run_at. The delay lets check_job reject a time that is too far ahead.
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
            kind = next(k for k in (TypeError, DataMismatch, ValueError) if isinstance(error, k))
            raise kind(f"items[{index}]: {error}. No job was added") from error
    return specs
