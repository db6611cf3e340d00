"""Everything that the Celery transport asks of the cluster.

Arguments and results can be pickled, because a worker makes these calls through its helper.
"""

from __future__ import annotations

import functools
import hashlib
import json
import logging
from typing import Callable, NamedTuple

from .._model import _real_time as time
from .._model._durations import to_proto
from .._model._errors import HoldfastError
from .._model._protocol import messages
from . import _logs
from ._intake import Intake, Key, News, Task
from ._logs import Entry, may_be_missing
from ._revocations import CHECK_S, Revocations
from ._settings import Settings

log = logging.getLogger("holdfast_queue")

ANNOUNCE_S = 60.0  # between two calls of announce()
_PRESENCE_S = 2.5 * ANNOUNCE_S
_TRUST_S = 10.0  # for how long a listener that was seen counts without another look
_WARN_S = 60.0


class Log(NamedTuple):
    """keep: seconds for which an entry can be read. is_optional: write only while one listens."""

    name: str
    keep: float
    is_optional: bool = False


class Binding(NamedTuple):
    """queue: "" stands for the listeners of a fanout exchange."""

    exchange: str
    kind: str
    key: str
    queue: str


class Broker:
    """Thread-safe. Queues have the cluster's names. Methods raise HoldfastError."""

    def __init__(self, settings: Settings, on_news: Callable[[int, News], None]) -> None:
        """on_news: gets the number of an intake. It is called from other threads."""
        self._client = settings.connect()
        self._on_news = on_news
        self._bindings = settings.queue("celery.bindings")
        self._revocations = Revocations(self._client, settings.queue("celery.revoked"))
        self._intakes: dict[int, Intake] = {}
        self._heard_until: dict[str, float] = {}
        self._warn_at = 0.0

    def ping(self, timeout: float) -> None:
        self._client.call("GetNodeInfo", timeout=timeout)

    def close(self) -> None:
        """The remaining tasks count a failure, because nobody knows which of them ran."""
        for intake in list(self._intakes.values()):
            intake.close("failed", "its worker has died")
        self._client.close()

    # --- Tasks.

    def enqueue(
        self, queue: str, body: bytes, attributes: dict[str, str], priority: int, eta: float | None
    ) -> None:
        spec = messages.JobSpec(body=body, attributes=attributes, priority=priority)
        if eta is not None:
            spec.attributes["eta"] = f"{eta:.0f}"
            run_at = to_proto(max(min(eta, time.time() + CHECK_S), 0))
            spec.run_at.seconds, spec.run_at.nanos = run_at["seconds"], run_at["nanos"]
        self._client._add(queue, spec, self._client.timeout)

    def size(self, queue: str) -> int:
        with may_be_missing():
            return int(self._client.call("GetQueue", name=queue).counts.ready)
        return 0

    def purge(self, queue: str) -> int:
        with may_be_missing():
            return self._client.purge_queue(queue, "ready", "delayed")
        return 0

    def revoke(self, task_ids: list[str]) -> None:
        self._revocations.add(task_ids)

    def open_intake(self, number: int, name: str, lease: float | None) -> None:
        on_news = functools.partial(self._on_news, number)
        self._intakes[number] = Intake(
            self._client, self._revocations, on_news, name=name, lease=lease
        )

    def subscribe(self, number: int, queues: list[str], prefetch: int) -> None:
        self._intakes[number].subscribe(queues, prefetch)

    def get(self, number: int, queue: str) -> Task | None:
        return self._intakes[number].get(queue)

    def settle(self, number: int, key: Key, kind: str, reason: str) -> None:
        if (intake := self._intakes.get(number)) is not None:
            intake.settle(key, kind, reason)

    def close_intake(self, number: int) -> None:
        self._intakes[number].close()
        del self._intakes[number]

    # --- Bindings, which producers need although only a worker has declared them.

    def bindings(self) -> list[Binding]:
        jobs = _logs.newest_first(self._client, self._bindings, "delayed")
        return [Binding(**json.loads(job.body)) for job in jobs]

    def bind(self, binding: Binding) -> None:
        body = json.dumps(binding._asdict()).encode()
        _logs.add(self._client, self._bindings, [_logs.marker(_key_of(binding), body=body)])

    def unbind(self, binding: Binding) -> None:
        self._client.cancel_job(queue=self._bindings, dedup_key=_key_of(binding))

    # --- Logs.

    def append(self, to: Log, entries: list[Entry]) -> None:
        if not to.is_optional or self._has_listeners(to):
            _logs.append(self._client, to.name, entries, to.keep)

    def post(self, to: Log, entries: list[Entry]) -> None:
        """Like append, for messages that may be lost. It only logs errors."""
        try:
            self.append(to, entries)
        except HoldfastError as error:
            if time.monotonic() >= self._warn_at:
                self._warn_at = time.monotonic() + _WARN_S
                log.warning("could not write %d messages to %s: %s", len(entries), to.name, error)

    def flush(self) -> None:
        """Briefly waits for the calls of post() that still run in the background."""

    def announce(self, to: Log) -> None:
        """Makes the writers of an optional log write, for the next two and a half minutes."""
        _logs.append(self._client, f"{to.name}.listeners", [Entry(b"")], _PRESENCE_S)

    def end_of(self, of: Log) -> int:
        return _logs.end_of(self._client, of.name)

    def read(self, of: Log, position: int, to: str, wait: bool) -> tuple[list[bytes], int]:
        return _logs.read(self._client, of.name, position, to, wait)

    def _has_listeners(self, of: Log) -> bool:
        """Never remembers "no", so a new listener misses nothing."""
        if time.monotonic() >= self._heard_until.get(of.name, 0):
            records = _logs.newest_first(self._client, f"{of.name}.listeners", "finished")
            if next(records, None) is None:
                return False
            self._heard_until[of.name] = time.monotonic() + _TRUST_S
        return True


def _key_of(binding: Binding) -> str:
    identity = [binding.exchange, binding.key, binding.queue]
    return hashlib.sha256(json.dumps(identity).encode()).hexdigest()[:32]
