"""Batch: adds jobs that are counted together, and closes only if it has them all."""

from __future__ import annotations

import threading
from collections.abc import Iterable, Iterator
from types import TracebackType
from typing import TYPE_CHECKING, Any, Callable

from .._job._handler_watch import note_error
from .._job._tracing import trace_attributes
from .._model._codecs import Codec
from .._model._durations import Duration
from .._model._errors import HoldfastError, from_status
from .._model._job_fields import JobOptions
from .._model._limits import ITEMS_MAX
from .._model._specs import make_spec, make_specs
from .._transport._producer import MESSAGE_BYTES_MAX

if TYPE_CHECKING:
    from typing_extensions import Unpack


def _by_message(specs: list[Any]) -> Iterator[list[Any]]:
    part: list[Any] = []
    size = 0
    for spec in specs:
        size += spec.ByteSize()
        if part and (len(part) == ITEMS_MAX or size > MESSAGE_BYTES_MAX):
            yield part
            part, size = [], spec.ByteSize()
        part.append(spec)
    if part:
        yield part


class Batch:
    """Client.batch makes one. Thread-safe.

    As a context manager, it closes the batch at the end, unless an exception escapes.

    duplicates: how many of the jobs given to this object had a dedup key that was already taken.
    """

    def __init__(
        self, call: Callable[..., Any], codec: Codec, queue: str, name: str, options: dict[str, Any]
    ) -> None:
        """options: the fields of a BatchSpec that open it."""
        self.queue = queue
        self.name = name
        self.duplicates = 0
        self._call = call
        self._codec = codec
        self._options = options
        self._lock = threading.Lock()  # held while a call is on its way
        self._opened = self._closed = False
        self._unconfirmed: set[object] = set()  # adds that have failed, or have not ended

    def open(self) -> bool:
        """Opens the batch, as the first add would. False: a batch of this name is already closed.

        A handler that runs again learns from this whether an earlier attempt has added all jobs.
        """
        with self._lock:
            return self._try_open()

    def add(
        self, data: Any, *, timeout: Duration | None = None, **options: Unpack[JobOptions]
    ) -> int:
        """Adds a job as Client.enqueue does, and returns its id."""
        return self._begin_add(data, options, timeout)()

    def add_many(
        self,
        items: Iterable[Any],
        *,
        timeout: Duration | None = None,
        **options: Unpack[JobOptions],
    ) -> list[int]:
        """Adds jobs as Client.enqueue_many does. timeout: for each message of up to 1000 jobs."""
        return self._begin_add_many(items, options, timeout)()

    def close(self) -> None:
        """Lets the batch end when its jobs have ended. From now on, only they can add more.

        If an add has failed, this raises BATCH_INCOMPLETE and the batch stays open, so that no
        follow-up takes a part for the whole. Cancel it, or go on with a new Batch of the same name.
        """
        with self._lock:
            if self._closed:
                return
            if self._unconfirmed:
                raise HoldfastError(
                    f"the batch {self.name!r} of {self.queue} stays open, because an add has "
                    "failed or has not ended; cancel the batch, or go on with a new Batch object",
                    reason="BATCH_INCOMPLETE",
                    code="FAILED_PRECONDITION",
                    outcome_known=True,
                )
            self._enqueue([], None, close=True, **({} if self._opened else self._options))
            self._closed = True

    def __enter__(self) -> Batch:
        return self

    def __exit__(
        self,
        kind: type[BaseException] | None,
        error: BaseException | None,
        trace: TracebackType | None,
    ) -> None:
        if kind is None:
            self.close()

    # --- These two encode at once, and return the part that blocks.

    def _begin_add(
        self, data: Any, options: JobOptions, timeout: Duration | None
    ) -> Callable[[], int]:
        self._unconfirmed.add(ticket := object())
        spec = make_spec(self._codec, data, options, trace_attributes())
        return lambda: self._send([spec], timeout, ticket)[0]

    def _begin_add_many(
        self, items: Iterable[Any], options: JobOptions, timeout: Duration | None
    ) -> Callable[[], list[int]]:
        self._unconfirmed.add(ticket := object())
        specs = make_specs(self._codec, items, options, trace_attributes())
        return lambda: self._send(specs, timeout, ticket)

    def _send(self, specs: list[Any], timeout: Duration | None, ticket: object) -> list[int]:
        results: list[Any] = []
        with self._lock:
            try:
                self._open(timeout)
                for part in _by_message(specs):
                    added = self._enqueue(part, timeout)
                    self.duplicates += sum(one.deduplicated for one in added)
                    results += [
                        from_status(one.error) if one.HasField("error") else one.job_id
                        for one in added
                    ]
            except HoldfastError as error:
                error.results = results + [error] * (len(specs) - len(results))
                note_error(error)
                raise
            for result in results:
                if isinstance(result, HoldfastError):
                    result.results = results
                    note_error(result)
                    raise result
            self._unconfirmed.remove(ticket)
        return results

    def _try_open(self) -> bool:
        try:
            self._open(None)
        except HoldfastError as error:
            if error.reason != "BATCH_CLOSED":
                raise
            self._closed = True
        return not self._closed

    def _open(self, timeout: Duration | None) -> None:
        if not self._opened:
            self._enqueue([], timeout, **self._options)
            self._opened = True

    def _enqueue(self, specs: list[Any], timeout: Duration | None, **fields: Any) -> Any:
        batch = {"name": self.name, **fields}
        answer = self._call("Enqueue", timeout=timeout, queue=self.queue, jobs=specs, batch=batch)
        return answer.results
