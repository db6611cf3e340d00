"""The calls for queues: their options, counts and pauses."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

from .._model._checks import UINT64_MAX, flag, known, optional_text, text, whole
from .._model._durations import Duration, span, time_of
from .._model._errors import HoldfastError
from .._model._option_table import OPTIONS, QueueInfo, QueueOptions
from .._model._queue_counts import counts_from_proto
from .._model._retry_policy import (
    NEW_CLUSTER_POLICY,
    RetryPolicy,
    complete,
    given_parts,
    policy_from_proto,
    policy_to_proto,
)
from .._model._states import state_number
from .._model._unlimited import check_zero
from ._interfaces import Caller, StandIn

_PAGE = 1000


def to_info(queue: Any) -> QueueInfo:
    return QueueInfo(
        name=queue.name,
        paused=queue.paused,
        counts=counts_from_proto(queue.counts),
        held_until=time_of(queue, "hold_end_time"),
        pushes=queue.pushes,
        revision=queue.revision,
        **{name: kind.from_field(getattr(queue, name)) for name, kind in OPTIONS.items()},
    )


def _with_order(options: QueueOptions, ordered: bool) -> QueueOptions:
    """Adds the two options that group_ordered stands for."""
    if not ordered:
        return {"group_max_reserved": 0, "group_failure": "next", **options}
    full: QueueOptions = {"group_max_reserved": 1, "group_failure": "wait", **options}
    if full["group_max_reserved"] != 1 or full["group_failure"] == "next":
        raise ValueError(
            'group_ordered needs group_max_reserved=1 and group_failure="wait" or "stop"; '
            "leave these options out"
        )
    return full


def update_queue(
    client: Caller,
    name: str,
    options: QueueOptions,
    *,
    group_ordered: bool | None,
    expected_revision: int | None,
    retroactive_ttl: bool,
) -> QueueInfo:
    name = text(name, "name")
    others = ("group_ordered", "expected_revision", "retroactive_ttl")
    known(options, [*OPTIONS, *others], "queue option")
    if group_ordered is not None:
        ordered, named = flag(group_ordered, "group_ordered"), "group_failure" in options
        options = _with_order(options, ordered)
        if ordered and not named and _stops_groups(client, name):
            del options["group_failure"]
    queue = {key: OPTIONS[key].to_field(value, key) for key, value in options.items()}
    policy = options.get("retry_policy")
    if policy is not None and 0 < len(given_parts(policy)) < len(vars(policy)):
        # A policy with all parts may come from get_queue, which shows no limit as 0.
        check_zero(client._warnings, name, "The policy's max_attempts", policy.max_attempts)
        queue["retry_policy"] = policy_to_proto(complete(policy, _followed_policy(client, name)))
    mask = {"paths": list(options)}
    request: dict[str, Any] = {"queue": {"name": name, **queue}, "update_mask": mask}
    if flag(retroactive_ttl, "retroactive_ttl"):
        request["retroactive_ttl"] = True
    if (revision := expected_revision) is not None:
        request["expected_revision"] = whole(revision, "expected_revision", 1, UINT64_MAX)
    return to_info(client.call("UpdateQueue", **request))


def _stops_groups(client: Caller, queue: str) -> bool:
    try:
        return to_info(client.call("GetQueue", name=queue)).group_failure == "stop"
    except HoldfastError as error:
        # The update itself reports an invalid name or a missing permission.
        if error.code not in ("NOT_FOUND", "PERMISSION_DENIED", "INVALID_ARGUMENT"):
            raise
        return False


def _followed_policy(client: Caller, queue: str) -> RetryPolicy:
    if isinstance(client, StandIn) and (inherited := client._inherited_policy(queue)) is not None:
        return inherited
    lookups: dict[str, Any] = {"GetQueue": {"name": queue}, "GetQueueDefaults": {}}
    for method, fields in lookups.items():
        try:
            return policy_from_proto(client.call(method, **fields).retry_policy)
        except HoldfastError as error:
            if error.code not in ("NOT_FOUND", "PERMISSION_DENIED"):
                raise
    return NEW_CLUSTER_POLICY


def list_queues(client: Caller, prefix: str) -> Iterator[QueueInfo]:
    prefix, token = optional_text(prefix, "prefix"), ""
    while True:
        page = client.call("ListQueues", prefix=prefix, page_token=token, page_size=_PAGE)
        yield from map(to_info, page.queues)
        token = page.next_page_token
        if not token:
            return


def purge_queue(
    client: Caller, queue: str, states: tuple[str, ...], *, forget_dedup_keys: bool
) -> int:
    wanted = [state_number(state) for state in states]
    queue, forget = text(queue, "queue"), flag(forget_dedup_keys, "forget_dedup_keys")
    purged = client.call("PurgeQueue", queue=queue, states=wanted, forget_dedup_keys=forget)
    return int(purged.deleted_jobs)


def pause_queue(client: Caller, queue: str, duration: Duration | None) -> None:
    limit: dict[str, Any] = {} if duration is None else {"duration": span(duration, "duration")}
    client.call("PauseQueue", queue=text(queue, "queue"), allow_missing=True, **limit)
