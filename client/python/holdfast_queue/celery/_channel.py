"""The methods of AMQP that kombu calls."""

from __future__ import annotations

import contextlib
from collections.abc import Iterator
from typing import TYPE_CHECKING, Any, Callable

from amqp.protocol import queue_declare_ok_t
from kombu import Message
from kombu.exceptions import ChannelError, OperationalError
from kombu.transport import base
from kombu.utils.uuid import uuid

from .._broker._broker import Binding
from .._model._errors import HoldfastError
from ._consumers import Consumer, Consumers
from ._listeners import Listener, mailboxes, open_mailbox
from ._process import broker_for
from ._publisher import publish
from ._routes import is_control, is_reply, is_result_queue, routes_for

if TYPE_CHECKING:
    from ._transport import Transport

EXCHANGE_KINDS = frozenset({"direct", "topic", "fanout"})


@contextlib.contextmanager
def _as_kombu_errors() -> Iterator[None]:
    """A worker connects again after a ConnectionError, and ends after a ChannelError."""
    try:
        yield
    except HoldfastError as error:
        raise (ConnectionError if error.retryable else ChannelError)(str(error)) from error


class Channel(base.StdChannel):
    """Declarations stay in this process, because Holdfast creates a queue at its first job."""

    def __init__(self, transport: Transport, channel_id: int) -> None:
        self.connection: Any = transport
        self.channel_id = channel_id
        self.consumers = Consumers(self, transport.configuration, transport.wake)
        self._configuration = transport.configuration
        self._settings = transport.configuration.settings
        self._routes = routes_for(self._settings)
        self._temporary: dict[str, set[Binding]] = {}  # by queue

    def close(self) -> None:
        if (transport := self.connection) is not None:
            self.connection = None
            transport.close_channel(self)
            self.consumers.close()

    # --- Declarations.

    def exchange_declare(self, exchange: str, type: str = "direct", **_: Any) -> None:
        if type not in EXCHANGE_KINDS:
            raise ChannelError(f"{exchange!r} must be a direct, topic or fanout exchange")
        self._routes.kinds[exchange] = type

    def prepare_queue_arguments(self, arguments: Any, **options: Any) -> Any:
        return base.to_rabbitmq_queue_arguments(arguments, expires=options.get("expires"))

    @_as_kombu_errors()
    def queue_declare(self, queue: str = "", passive: bool = False, **options: Any) -> Any:
        queue = queue or f"amq.gen-{uuid()}"
        if passive:
            size = broker_for(self._settings).size(self._settings.queue(queue))
            return queue_declare_ok_t(queue, size, 0)
        if options.get("auto_delete") and is_result_queue(queue):
            open_mailbox(self._settings, queue, self._routes.result_log(queue), queue)
        elif options.get("auto_delete") or "x-expires" in (options.get("arguments") or ()):
            self._temporary.setdefault(queue, set())
        return queue_declare_ok_t(queue, 0, 0)

    @_as_kombu_errors()
    def queue_bind(self, queue: str, exchange: str, routing_key: str = "", **_: Any) -> None:
        binding = Binding(exchange, self._routes.kinds.get(exchange, "direct"), routing_key, queue)
        if is_reply(exchange):
            self._temporary.pop(queue, None)
            open_mailbox(self._settings, queue, self._routes.log_of(exchange), routing_key)
        elif queue in self._temporary:
            self._temporary[queue].add(binding)
        else:
            self._routes.bindings[queue] = self._routes.bindings.get(queue, frozenset()) | {binding}

    @_as_kombu_errors()
    def queue_unbind(self, queue: str, exchange: str, routing_key: str = "", **_: Any) -> None:
        binding = Binding(exchange, self._routes.kinds.get(exchange, "direct"), routing_key, queue)
        self._routes.bindings[queue] = self._routes.bindings.get(queue, frozenset()) - {binding}
        broker_for(self._settings).unbind(binding)

    @_as_kombu_errors()
    def queue_purge(self, queue: str, **_: Any) -> int:
        return broker_for(self._settings).purge(self._settings.queue(queue))

    def queue_delete(self, queue: str, **options: Any) -> int:
        """Keeps the queue's options and buried tasks. Holdfast removes an unused queue itself."""
        is_conditional = options.get("if_empty") or options.get("if_unused")
        if mailboxes.pop((self._settings, queue), None) or is_conditional:
            return 0
        for binding in self._routes.bindings.get(queue, ()):
            self.queue_unbind(queue, binding.exchange, binding.key)
        return self.queue_purge(queue)

    def after_reply_message_received(self, queue: str) -> None:
        mailboxes.pop((self._settings, queue), None)

    # --- Publishing.

    def prepare_message(  # noqa: PLR0917 (kombu passes them by position)
        self,
        body: Any,
        priority: Any = None,
        content_type: str | None = None,
        content_encoding: str | None = None,
        headers: dict[str, Any] | None = None,
        properties: dict[str, Any] | None = None,
    ) -> dict[str, Any]:
        properties = {} if properties is None else properties
        properties["priority"] = priority or 0
        fields = {"content_type": content_type, "content_encoding": content_encoding}
        return {"body": body, "headers": headers or {}, "properties": properties, **fields}

    def basic_publish(self, message: Any, exchange: str, routing_key: str, **_: Any) -> None:
        try:
            publish(self._configuration, message, exchange or "", routing_key or "")
        except HoldfastError as error:
            # kombu repeats a message after a ConnectionError, and that must not double a task.
            is_safe = error.retryable and error.outcome_known
            raise (ConnectionError if is_safe else OperationalError)(str(error)) from error

    # --- Consuming.

    @_as_kombu_errors()
    def basic_consume(
        self, queue: str, no_ack: bool, callback: Callable[..., None], consumer_tag: str, **_: Any
    ) -> str:
        consumer = Consumer(self._settings.queue(queue), callback, no_ack)
        bindings = frozenset(self._temporary.get(queue) or self._routes.bindings.get(queue) or ())
        first = next(iter(bindings), None)
        if (mailbox := mailboxes.get((self._settings, queue))) is not None:
            consumer = consumer._replace(listener=mailbox)
        elif first is not None and self._listens(first, no_ack):
            listener = Listener(self._settings, self._routes.log_of(first.exchange))
            consumer = consumer._replace(listener=listener, bindings=bindings)
            if first.kind == "fanout" and not is_control(first.exchange):
                self._routes.publish([first._replace(key="", queue="")])
        else:
            self._routes.publish(bindings)
        self.consumers.add(consumer_tag, consumer)
        return consumer_tag

    def _listens(self, binding: Binding, no_ack: bool) -> bool:
        """Whether the queue is a mailbox, a Broadcast or one for events. Tasks are acknowledged."""
        is_copied = binding.kind == "fanout" or (binding.kind == "topic" and no_ack)
        return is_control(binding.exchange) or (is_copied and binding.queue in self._temporary)

    def basic_cancel(self, consumer_tag: str, **_: Any) -> None:
        self.consumers.remove(consumer_tag)

    def basic_qos(
        self, prefetch_size: int = 0, prefetch_count: int = 0, *_: Any, **__: Any
    ) -> None:
        self.consumers.limit(prefetch_count)

    @_as_kombu_errors()
    def basic_get(self, queue: str, no_ack: bool = False, **_: Any) -> Message | None:
        if (mailbox := mailboxes.get((self._settings, queue))) is None:
            return self.consumers.get(self._settings.queue(queue), no_ack)
        if not mailbox.inbox:
            mailbox.read(wait=False)
        return self.consumers.take_copy(mailbox)

    def basic_ack(self, delivery_tag: Any, multiple: bool = False) -> None:
        if multiple:
            raise ChannelError("Holdfast acknowledges one message at a time")
        self.consumers.settle(delivery_tag, "done")

    def basic_reject(self, delivery_tag: Any, requeue: bool = False) -> None:
        if requeue:
            reason = "its process was lost or timed out, or it raised Reject(requeue=True)"
            self.consumers.settle(delivery_tag, "failed", reason)
        else:
            reason = "Celery has rejected it; the worker's log says why"
            self.consumers.settle(delivery_tag, "buried", reason)
