"""The calls for queues that push their jobs to URLs and to other queues."""

from __future__ import annotations

import base64
import os
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field
from datetime import datetime
from typing import Any, Literal

from .._model._checks import (
    UINT64_MAX,
    flag,
    one_of,
    optional_text,
    several,
    text,
    whole,
    wrong_type,
)
from .._model._durations import Duration, from_proto, span, time_of
from .._model._errors import HoldfastError, add_history_hint
from .._model._matches import Match, match_from_proto, match_to_proto
from ._interfaces import Caller

_MODES = ("multicast", "unicast")
_PACES = ("adaptive", "fixed")
_STATES = ("pending", "accepted", "done", "failed", "skipped")
_SECRET_BYTES = 32


@dataclass(frozen=True)
class Subscriber:
    """A receiver of a queue's jobs. Set either url or queue.

    name: unique in its queue. Default: the queue, or the URL without its credentials and query.
    redacted: get_push has left out its header values and the credentials and query of its URL.
    match: its filter; see Client.subscribe. In a response, each attribute has a list.
    """

    url: str = field(default="", repr=False)
    queue: str = ""
    name: str = ""
    headers: Mapping[str, str] = field(default_factory=dict, repr=False)
    redacted: bool = False
    match: Match = field(default_factory=dict)


@dataclass(frozen=True)
class PushSecret:
    """secret: "whsec_" and the key; empty unless secrets are shown. expires_at: None is never."""

    secret: str = field(repr=False)
    expires_at: datetime | None


@dataclass(frozen=True)
class Subscription:
    """The result of Client.subscribe.

    name: the subscriber's, for unsubscribe. created: the topic had no subscriber with this name.
    version: of the topic's push settings. secrets: its own, with secret_per_subscriber.
    """

    name: str
    created: bool
    version: int
    secrets: list[PushSecret]


@dataclass(frozen=True)
class IronMqQueue:
    """A queue's project id and name, as IronMQ's clients spell them."""

    project: str
    name: str


@dataclass(frozen=True)
class SubscriberActivity:
    """How the node is pushing to a subscriber now.

    limit: how many requests it may have in flight. It adapts, from 1 up to the concurrency.
    hold_ends_at: the end of the hold that it has asked for, or None. resume_queue ends it sooner.
    down_since: None unless it is down. reason: its last failure, while on hold, down or failing.
    paced: the adaptive pace allows no further request now, although the concurrency would.
    unfinished_responses: 2xx responses without a length that did not end cleanly.
    """

    subscriber: str
    limit: int
    in_flight: int
    hold_ends_at: datetime | None
    down_since: datetime | None
    reason: str
    paced: bool = False
    unfinished_responses: int = 0


@dataclass(frozen=True)
class SubscriberBacklog:
    """The jobs that a subscriber has yet to receive.

    lag: the longest time for which one of them has been due, in seconds.
    missed_jobs: those that it has failed for good, and that still wait for other subscribers.
    missed_reason: the latest failure among them.
    """

    subscriber: str
    jobs: int
    lag: float
    missed_jobs: int = 0
    missed_reason: str = ""


@dataclass(frozen=True)
class PushProgress:
    """How far a queue's subscribers are with its jobs.

    estimated: the queue has too many jobs to read them all, and the lags are lower bounds.
    unmatched_jobs: those that matched no filter. A new leader of the shard counts from 0.
    """

    backlogs: list[SubscriberBacklog]
    estimated: bool
    unmatched_jobs: int


@dataclass(frozen=True)
class PushInfo:
    """How a queue pushes. Durations are in seconds. secrets: the newest first.

    subscriber_secrets: by name. With secret_per_subscriber, these sign instead of secrets.
    activities: only with show_activity. Empty if the leader is silent.
    progress: only with show_activity.
    """

    subscribers: list[Subscriber]
    mode: str
    ack_later: bool
    ack_time: float
    timeout: float
    concurrency: int
    secrets: list[PushSecret]
    error_queue: str
    version: int
    ironmq: IronMqQueue | None = None
    send_attributes: bool = False
    no_retry_statuses: list[int] = field(default_factory=list)
    secret_per_subscriber: bool = False
    subscriber_secrets: dict[str, list[PushSecret]] = field(default_factory=dict)
    activities: list[SubscriberActivity] = field(default_factory=list)
    pace: str = "adaptive"
    progress: PushProgress | None = None


@dataclass(frozen=True)
class PushStatus:
    """One subscriber's progress with one job.

    state: "pending", "accepted" (it has answered 202), "done", "failed", or "skipped" (the job
    does not match its filter).
    status_code: of the last answer; 0: there was none. message: why the last try failed.
    due_at: the earliest time of the next try, or the deadline of an acknowledgement.
    activity: the subscriber's pace and hold. None unless the state is "pending".
    """

    subscriber: str
    state: str
    tries: int
    status_code: int
    message: str
    last_try_at: datetime | None
    due_at: datetime | None
    activity: SubscriberActivity | None = None


def _subscriber(given: object, name: str) -> dict[str, Any]:
    if isinstance(given, str):
        return {"url": text(given, name)}
    if not isinstance(given, Subscriber):
        raise wrong_type(name, given, "a URL or a Subscriber")
    if given.redacted:
        raise ValueError(f"{name} would lose its hidden values; read it with show_secrets=True")
    if not isinstance(given.headers, Mapping):
        raise TypeError(f"{name}.headers must be a dict of strings")
    return {
        **{
            key: optional_text(getattr(given, key), f"{name}.{key}")
            for key in ("url", "queue", "name")
        },
        "headers": {
            text(key, f"{name}.headers"): text(value, f"{name}.headers[{key!r}]")
            for key, value in given.headers.items()
        },
        "match": match_to_proto(given.match, f"{name}.match"),
    }


def _subscribers(given: object, name: str) -> list[dict[str, Any]]:
    return [_subscriber(one, f"{name}[{i}]") for i, one in enumerate(several(given, name))]


def _statuses(given: object, name: str) -> list[int]:
    return [whole(one, f"{name}[{i}]") for i, one in enumerate(several(given, name))]


def _ironmq(given: object, name: str) -> dict[str, str] | None:
    if given is False:
        return None
    if not isinstance(given, IronMqQueue):
        raise wrong_type(name, given, "an IronMqQueue or False")
    return {key: text(getattr(given, key), f"{name}.{key}") for key in ("project", "name")}


def _secret(secret: object, name: str = "secret") -> str:
    """An empty one, as from an unset variable, would silently stand for a random one."""
    if given := text(secret, name):
        return given
    raise ValueError(f"{name} is empty; pass a secret, or None")


def _subscriber_secrets(given: object) -> dict[str, str]:
    name = "subscriber_secrets"
    if not isinstance(given, Mapping):
        raise TypeError(f"{name} must be a dict of strings")
    return {text(key, name): _secret(value, f"a value of {name}") for key, value in given.items()}


def _rotation(queue: str, secret: str | None, keep_old: Duration | None) -> dict[str, Any]:
    if secret is None:
        # If the server chose it, each retry of the call would add another.
        secret = "whsec_" + base64.b64encode(os.urandom(_SECRET_BYTES)).decode()
    limit = {} if keep_old is None else {"keep_old": span(keep_old, "keep_old")}
    return {"queue": text(queue, "queue"), "secret": _secret(secret), **limit}


def _to_secrets(secrets: Iterable[Any]) -> list[PushSecret]:
    return [PushSecret(one.secret, time_of(one, "expire_time")) for one in secrets]


def _to_activity(activity: Any) -> SubscriberActivity:
    return SubscriberActivity(
        subscriber=activity.subscriber,
        limit=activity.limit,
        in_flight=activity.in_flight,
        hold_ends_at=time_of(activity, "hold_end_time"),
        down_since=time_of(activity, "down_time"),
        reason=activity.reason,
        paced=activity.paced,
        unfinished_responses=activity.unfinished_responses,
    )


def _to_progress(answer: Any) -> PushProgress | None:
    if not hasattr(answer, "progress") or not answer.HasField("progress"):
        return None
    progress = answer.progress
    backlogs = [
        SubscriberBacklog(
            one.subscriber, one.jobs, from_proto(one.lag), one.missed_jobs, one.missed_reason
        )
        for one in progress.backlogs
    ]
    return PushProgress(backlogs, progress.estimated, progress.unmatched_jobs)


def _to_subscriber(one: Any, redacted: bool) -> Subscriber:
    hidden, match = redacted and bool(one.url), match_from_proto(one.match)
    return Subscriber(one.url, one.queue, one.name, dict(one.headers), hidden, match)


def _to_info(answer: Any, *, redacted: bool) -> PushInfo:
    settings = answer.settings
    iron = settings.ironmq
    return PushInfo(
        subscribers=[_to_subscriber(one, redacted) for one in settings.subscribers],
        mode=dict(enumerate(_MODES, 1)).get(settings.mode, "multicast"),
        ack_later=settings.ack_later,
        ack_time=from_proto(settings.ack_time),
        timeout=from_proto(settings.timeout),
        concurrency=settings.concurrency,
        pace=dict(enumerate(_PACES, 1)).get(settings.pace, "adaptive"),
        secrets=_to_secrets(settings.secrets),
        error_queue=settings.error_queue,
        version=answer.version,
        ironmq=IronMqQueue(iron.project, iron.name) if settings.HasField("ironmq") else None,
        send_attributes=settings.send_attributes,
        no_retry_statuses=list(settings.no_retry_statuses),
        secret_per_subscriber=settings.secret_per_subscriber,
        subscriber_secrets={
            one.name: _to_secrets(one.secrets) for one in settings.subscribers if one.secrets
        },
        activities=[_to_activity(one) for one in getattr(answer, "activities", ())],
        progress=_to_progress(answer),
    )


def _to_status(status: Any) -> PushStatus:
    return PushStatus(
        subscriber=status.subscriber,
        state=dict(enumerate(_STATES, 1)).get(status.state, "pending"),
        tries=status.tries,
        status_code=status.status_code,
        message=status.message,
        last_try_at=time_of(status, "last_try_time"),
        due_at=time_of(status, "due_time"),
        activity=_to_activity(status.activity) if status.HasField("activity") else None,
    )


def update_push(
    client: Caller,
    queue: str,
    *,
    subscribers: Iterable[Subscriber | str] | None,
    mode: Literal["multicast", "unicast"] | None,
    ack_later: bool | None,
    ack_time: Duration | None,
    timeout: Duration | None,
    concurrency: int | None,
    secret: str | None,
    expected_version: int,
    send_attributes: bool | None,
    no_retry_statuses: Iterable[int] | None,
    secret_per_subscriber: bool | None,
    subscriber_secrets: Mapping[str, str] | None,
    error_queue: str | None,
    ironmq: IronMqQueue | Literal[False] | None,
    pace: Literal["adaptive", "fixed"] | None,
) -> PushInfo:
    given: dict[str, tuple[Any, Any]] = {
        "subscribers": (subscribers, _subscribers),
        "mode": (mode, lambda value, name: one_of(value, name, _MODES)),
        "ack_later": (ack_later, flag),
        "ack_time": (ack_time, span),
        "timeout": (timeout, span),
        "concurrency": (concurrency, whole),
        "send_attributes": (send_attributes, flag),
        "no_retry_statuses": (no_retry_statuses, _statuses),
        "secret_per_subscriber": (secret_per_subscriber, flag),
        "error_queue": (error_queue, text),
        "ironmq": (ironmq, _ironmq),
        "pace": (pace, lambda value, name: one_of(value, name, _PACES)),
    }
    settings = {key: to(value, key) for key, (value, to) in given.items() if value is not None}
    answer = client.call(
        "UpdatePush",
        queue=text(queue, "queue"),
        settings=settings,
        update_mask={"paths": list(settings)},
        secret="" if secret is None else _secret(secret),
        subscriber_secrets=(
            {} if subscriber_secrets is None else _subscriber_secrets(subscriber_secrets)
        ),
        expected_version=whole(expected_version, "expected_version", 0, UINT64_MAX),
    )
    return _to_info(answer, redacted=False)


def subscribe(
    client: Caller,
    topic: str,
    queue: str | None,
    *,
    url: str | None,
    name: str | None,
    match: Match | None,
    headers: Mapping[str, str] | None,
) -> Subscription:
    if bool(queue) == bool(url):
        raise ValueError("a subscriber needs either queue or url")
    if isinstance(queue, str) and "://" in queue:
        raise ValueError("queue is a URL; pass it as url=")
    given = Subscriber(url or "", queue or "", name or "", headers or {}, match=match or {})
    topic = text(topic, "topic")
    answer = client.call("PutSubscriber", queue=topic, subscriber=_subscriber(given, "subscriber"))
    now = answer.subscriber
    return Subscription(now.name, answer.created, answer.version, _to_secrets(now.secrets))


def unsubscribe(client: Caller, topic: str, name: str) -> bool:
    fields = {"queue": text(topic, "topic"), "name": text(name, "name")}
    return bool(client.call("DeleteSubscriber", **fields).deleted)


def get_push(
    client: Caller, queue: str, *, show_secrets: bool, show_activity: bool
) -> PushInfo | None:
    shown = flag(show_secrets, "show_secrets")
    answer = client.call(
        "GetPush",
        queue=text(queue, "queue"),
        show_secrets=shown,
        show_activity=flag(show_activity, "show_activity"),
    )
    return _to_info(answer, redacted=not shown) if answer.HasField("settings") else None


def rotate_push_secret(
    client: Caller, queue: str, *, secret: str | None, keep_old: Duration | None
) -> str:
    answer = client.call("RotatePushSecret", **_rotation(queue, secret, keep_old))
    return str(answer.secrets[0].secret)


def rotate_subscriber_secret(
    client: Caller, queue: str, subscriber: str, *, secret: str | None, keep_old: Duration | None
) -> str:
    answer = client.call(
        "RotateSubscriberSecret",
        subscriber=text(subscriber, "subscriber"),
        **_rotation(queue, secret, keep_old),
    )
    return str(answer.secrets[0].secret)


def get_push_status(client: Caller, id: int) -> list[PushStatus]:
    try:
        answer = client.call("GetPushStatus", job_id=whole(id, "id", 1, UINT64_MAX))
    except HoldfastError as error:
        add_history_hint(error)
        raise
    return [_to_status(status) for status in answer.statuses]
