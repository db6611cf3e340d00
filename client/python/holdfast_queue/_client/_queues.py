"""The calls for queues: their options, counts and pauses."""

from __future__ import annotations

import abc
from collections.abc import Iterator
from typing import TYPE_CHECKING, Any

from .._model._checks import UINT64_MAX, flag, known, one_of, optional_text, text, whole
from .._model._durations import Duration, span, time_of
from .._model._errors import HoldfastError
from .._model._option_kinds import RateLimit
from .._model._option_table import OPTIONS, QueueInfo, QueueOptions
from .._model._queue_counts import QueueCounts, counts_from_proto
from .._model._retry_policy import (
    NEW_CLUSTER_POLICY,
    RetryPolicy,
    complete,
    given_parts,
    policy_from_proto,
    policy_to_proto,
)
from .._model._unlimited import check_zero
from .._model._warnings import Warnings

if TYPE_CHECKING:
    from typing_extensions import Unpack

__all__ = ["STATES", "QueueCommands", "QueueCounts", "QueueInfo", "RateLimit", "state_number"]

STATES = {"ready": 1, "delayed": 2, "reserved": 3, "buried": 4, "finished": 5}
_PAGE = 1000


def state_number(state: str) -> int:
    return one_of(state, "state", tuple(STATES))


def _to_info(queue: Any) -> QueueInfo:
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


class QueueCommands(abc.ABC):
    """A part of Client."""

    _warnings: Warnings

    @abc.abstractmethod
    def call(self, method: str, /, *, timeout: Duration | None = None, **fields: Any) -> Any:
        """Makes a call of the server."""

    def get_queue(self, name: str) -> QueueInfo:
        return _to_info(self.call("GetQueue", name=text(name, "name")))

    def update_queue(
        self,
        name: str,
        *,
        group_ordered: bool | None = None,
        expected_revision: int | None = None,
        retroactive_ttl: bool = False,
        **options: Unpack[QueueOptions],
    ) -> QueueInfo:
        """Sets the given options and leaves the others. Creates the queue if necessary.

        group_ordered: True sets group_max_reserved=1 and group_failure="wait", but a queue that has
        "stop" keeps it. False resets both.
        labels: replaces them as a whole.
        expected_revision: fails with QUEUE_CHANGED unless the queue has this QueueInfo.revision.
        retroactive_ttl: also applies the queue's ttl to the jobs that it already has, unless they
        have their own. It counts from their enqueue, so a shorter ttl can expire them at once.

        To change one label, edit the labels from get_queue, and pass its revision as
        expected_revision. To keep "stop", group_ordered needs the permission inspect.
        """
        name = text(name, "name")
        others = ("group_ordered", "expected_revision", "retroactive_ttl")
        known(options, [*OPTIONS, *others], "queue option")
        if group_ordered is not None:
            ordered, named = flag(group_ordered, "group_ordered"), "group_failure" in options
            options = _with_order(options, ordered)
            if ordered and not named and self._stops_groups(name):
                del options["group_failure"]
        queue = {key: OPTIONS[key].to_field(value, key) for key, value in options.items()}
        policy = options.get("retry_policy")
        if policy is not None and 0 < len(given_parts(policy)) < len(vars(policy)):
            # A policy with all parts may come from get_queue, which shows no limit as 0.
            check_zero(self._warnings, name, "The policy's max_attempts", policy.max_attempts)
            queue["retry_policy"] = policy_to_proto(complete(policy, self._followed_policy(name)))
        mask = {"paths": list(options)}
        request: dict[str, Any] = {"queue": {"name": name, **queue}, "update_mask": mask}
        if flag(retroactive_ttl, "retroactive_ttl"):
            request["retroactive_ttl"] = True
        if (revision := expected_revision) is not None:
            request["expected_revision"] = whole(revision, "expected_revision", 1, UINT64_MAX)
        return _to_info(self.call("UpdateQueue", **request))

    def _stops_groups(self, queue: str) -> bool:
        try:
            return self.get_queue(queue).group_failure == "stop"
        except HoldfastError as error:
            # The update itself reports an invalid name or a missing permission.
            if error.code not in ("NOT_FOUND", "PERMISSION_DENIED", "INVALID_ARGUMENT"):
                raise
            return False

    def _followed_policy(self, queue: str) -> RetryPolicy:
        lookups: dict[str, Any] = {"GetQueue": {"name": queue}, "GetQueueDefaults": {}}
        for method, fields in lookups.items():
            try:
                return policy_from_proto(self.call(method, **fields).retry_policy)
            except HoldfastError as error:
                if error.code not in ("NOT_FOUND", "PERMISSION_DENIED", "UNIMPLEMENTED"):
                    raise
        return NEW_CLUSTER_POLICY

    def list_queues(self, prefix: str = "") -> Iterator[QueueInfo]:
        """All queues by name, or those whose names begin with `prefix`."""
        prefix, token = optional_text(prefix, "prefix"), ""
        while True:
            page = self.call("ListQueues", prefix=prefix, page_token=token, page_size=_PAGE)
            yield from map(_to_info, page.queues)
            token = page.next_page_token
            if not token:
                return

    def delete_queue(self, name: str) -> int:
        """Deletes the queue, its options and all its jobs. Returns how many jobs there were."""
        return int(self.call("DeleteQueue", name=text(name, "name")).deleted_jobs)

    def purge_queue(self, queue: str, *states: str, forget_dedup_keys: bool = False) -> int:
        """Deletes all jobs, or those in the states, such as "buried". Returns how many.

        Only the state "finished" deletes the queue's records.
        forget_dedup_keys: also ends all of the queue's dedup windows.
        """
        wanted = [state_number(state) for state in states]
        queue, forget = text(queue, "queue"), flag(forget_dedup_keys, "forget_dedup_keys")
        purged = self.call("PurgeQueue", queue=queue, states=wanted, forget_dedup_keys=forget)
        return int(purged.deleted_jobs)

    def pause_queue(self, queue: str, duration: Duration | None = None) -> None:
        """Stops handing out jobs of the queue, for `duration` or until resume_queue."""
        limit: dict[str, Any] = {} if duration is None else {"duration": span(duration, "duration")}
        self.call("PauseQueue", queue=text(queue, "queue"), allow_missing=True, **limit)

    def resume_queue(self, queue: str) -> None:
        self.call("ResumeQueue", queue=text(queue, "queue"))
