"""What other modules need from a client, and what a fake supplies in place of a cluster."""

from __future__ import annotations

import abc
from typing import Any, NoReturn, Protocol

from .._model._codecs import Codec
from .._model._durations import Duration
from .._model._retry_policy import RetryPolicy
from .._model._specs import EnqueueResult
from .._model._warnings import Warnings
from .._transport._receipts import Outcome, Submitted


class Caller(Protocol):
    """The part of Client that the modules of its topics use."""

    codec: Codec
    timeout: float
    _warnings: Warnings

    def call(self, method: str, /, *, timeout: Duration | None = None, **fields: Any) -> Any: ...


class Sender(Protocol):
    """Adds a client's jobs. Producer describes the methods."""

    def add(self, queue: str, spec: Any, timeout: float) -> EnqueueResult | Submitted: ...

    async def try_on_loop(
        self, queue: str, spec: Any, timeout: float
    ) -> EnqueueResult | Submitted | None: ...

    def add_many(self, queue: str, specs: list[Any], timeout: float) -> list[Outcome]: ...

    def submit(self, queue: str, spec: Any, timeout: float, wait: bool = True) -> Submitted: ...

    def flush(self, timeout: float) -> bool: ...

    def close(self) -> None: ...


class StandIn(abc.ABC):
    """A client that sends nothing, and runs its workers' handlers itself, so they never start."""

    @abc.abstractmethod
    def _make_parts(self) -> tuple[Any, Sender, Any, Any]:
        """Returns replacements for the Calls, the Sender, the Watcher and the Pacer of progress.

        The client asks once. It keeps them after a fork, and after gevent's patch.
        """

    @abc.abstractmethod
    def _inherited_policy(self, queue: str) -> RetryPolicy | None:
        """Returns the default retry policy, or None if the queue has its own."""

    @abc.abstractmethod
    def _adopt(self, worker: Any) -> None:
        """Receives each new Worker of this client."""

    @abc.abstractmethod
    def _reject_start(self) -> NoReturn:
        """Raises an error that says how to run the handlers instead."""
