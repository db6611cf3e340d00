"""The calls for batches."""

from __future__ import annotations

import uuid
from collections.abc import Iterator
from typing import Any

from .._job._follow_ups import FollowUp, to_message
from .._model._checks import Group, flag, group_name, optional_text, text
from .._model._durations import Duration, span
from .._model._read_back import codec_for
from .._model._workflow_info import BatchInfo, to_batch_info
from ._batch import Batch
from ._interfaces import Caller


def to_key(queue: str, name: Group) -> dict[str, Any]:
    return {"queue": text(queue, "queue"), "name": group_name(name, "name", "batch")}


def batch(
    client: Caller,
    queue: str,
    name: Group | None,
    *,
    on_success: FollowUp | None,
    on_end: FollowUp | None,
    keep: Duration | None,
    strict: bool,
) -> Batch:
    options: dict[str, Any] = {
        field: to_message(one, field, client.codec)
        for field, one in (("on_success", on_success), ("on_end", on_end))
        if one is not None
    }
    if keep is not None:
        options["keep"] = span(keep, "keep")
    if flag(strict, "strict"):
        options["strict"] = True
    key = to_key(queue, uuid.uuid4() if name is None else name)
    return Batch(client.call, codec_for(queue, client.codec), options=options, **key)


def list_batches(client: Caller, queue: str, *, only_running: bool) -> Iterator[BatchInfo]:
    fields: dict[str, Any] = {
        "queue": optional_text(queue, "queue"),
        "only_running": flag(only_running, "only_running"),
    }
    token = ""
    while True:
        page = client.call("ListBatches", page_token=token, page_size=1000, **fields)
        yield from map(to_batch_info, page.batches)
        token = page.next_page_token
        if not token:
            return
