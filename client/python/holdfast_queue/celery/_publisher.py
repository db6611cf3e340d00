"""Sends a message where its kind belongs: a task to queues, and anything else to a log."""

from __future__ import annotations

import contextlib
from collections.abc import Iterator
from typing import Any

from celery.utils.time import maybe_iso8601, maybe_make_aware
from kombu.exceptions import OperationalError
from kombu.serialization import loads
from kombu.utils.functional import maybe_list

from .._broker._logs import Entry
from .._model._errors import HoldfastError
from ._envelope import encode
from ._process import broker_for
from ._routes import is_control, is_reply, is_result_queue, routes_for
from ._url import Configuration

_USUAL_PRIORITY = 1024  # Holdfast's default
_PRIORITY_MAX = 255  # as in AMQP
_ATTRIBUTE_LENGTH_MAX = 1000


def publish(configuration: Configuration, message: dict[str, Any], exchange: str, key: str) -> None:
    """message: the arguments of a kombu Message. Raises HoldfastError."""
    settings, headers = configuration.settings, message["headers"]
    broker, routes = broker_for(settings), routes_for(settings)
    body = encode({**message, "delivery_info": {"exchange": exchange, "routing_key": key}})
    is_task = "task" in headers or "reply_to" in message["properties"]
    if is_reply(exchange):
        broker.post(routes.log_of(exchange), [Entry(body, key)])
    elif is_control(exchange):
        if revoked := _revoked_by(message):
            broker.revoke(revoked)
        broker.append(routes.log_of(exchange), [Entry(body)])
    elif not is_task and "hostname" in headers and routes.kinds.get(exchange) == "topic":
        broker.post(routes.log_of(exchange), [Entry(body)])  # an event
    elif not is_task and not exchange and is_result_queue(key):
        broker.append(routes.result_log(key), [Entry(body, key)])
    else:
        priority = _priority(message["properties"].get("priority"), configuration.zero_first)
        job = (body, _attributes(headers), priority, _timestamp(headers.get("eta")))
        queues = sorted(routes.queues_for(exchange, key)) if exchange else [key]
        for number, queue in enumerate(queues):
            with _without_repeats(reached=queues[:number]):
                if queue:
                    broker.enqueue(settings.queue(queue), *job)
                else:
                    broker.append(routes.log_of(exchange), [Entry(body)])


@contextlib.contextmanager
def _without_repeats(reached: list[str]) -> Iterator[None]:
    """kombu sends a message again after some errors, and that must not double a task."""
    try:
        yield
    except ConnectionError as error:
        raise OperationalError(f"the task may have been added, but {error}") from error
    except HoldfastError as error:
        if reached:
            raise OperationalError(f"the task was added to {reached}, but then: {error}") from error
        raise


def _revoked_by(command: dict[str, Any]) -> list[str]:
    """This process has just serialized the command, so it is safe to load in any format."""
    kind = command["content_type"]
    fields = loads(command["body"], kind, command["content_encoding"], accept={kind})
    if not isinstance(fields, dict) or fields.get("method") not in ("revoke", "terminate"):
        return []
    if fields.get("destination") or fields.get("pattern"):  # Other workers may run the task.
        return []
    return [str(one) for one in maybe_list(fields["arguments"].get("task_id")) or ()]


def _attributes(headers: dict[str, Any]) -> dict[str, str]:
    names = (name for name in ("task", "id") if name in headers)
    return {name: str(headers[name])[:_ATTRIBUTE_LENGTH_MAX] for name in names}


def _priority(priority: Any, zero_first: bool) -> int:
    steps = min(max(int(priority or 0), 0), _PRIORITY_MAX)
    return _USUAL_PRIORITY + (steps if zero_first else -steps)


def _timestamp(eta: Any) -> float | None:
    """Reads it as a worker does. That also reports one that is invalid."""
    try:
        return float(maybe_make_aware(maybe_iso8601(eta)).timestamp()) if eta else None
    except (AttributeError, OverflowError, TypeError, ValueError):
        return None
