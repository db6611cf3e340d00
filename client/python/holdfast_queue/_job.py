"""Job: what a handler gets."""

from __future__ import annotations

import threading
from collections.abc import Mapping
from typing import Any

from ._codecs import PLAIN_JSON, Codec


class Job:
    """The job that a handler works on.

    id: its number, the same for every attempt. queue: where it came from.
    body: the bytes as enqueued. data: the body as the client's codec reads it; default: JSON.
    attempt: 1 for the first. failures: how many attempts failed before.
    attributes, group: as enqueued. The group is None if the job has none.
    token: rises with every attempt. If your store refuses tokens smaller than the largest one it
    has seen for this id, a worker that wakes up late cannot overwrite newer results.
    cancelled: a threading.Event. It is set when the work should stop: the lease has ended, so that
    another worker may have the job, or the time is up, or the worker has to end.
    """

    def __init__(
        self,
        id: int,
        queue: str,
        body: bytes,
        *,
        attempt: int = 1,
        failures: int = 0,
        token: int = 1,
        attributes: Mapping[str, str] | None = None,
        codec: Codec = PLAIN_JSON,
        group: str | None = None,
    ) -> None:
        self.id = id
        self.queue = queue
        self.body = body
        self.attempt = attempt
        self.failures = failures
        self.token = token
        self.attributes = dict(attributes or {})
        self.group = group
        self.cancelled = threading.Event()
        self._codec = codec
        self._key = (id, token)

    @property
    def data(self) -> Any:
        """Decoded once. A body that the codec cannot read raises an error, and so fails the job."""
        if not hasattr(self, "_data"):
            self._data = self._codec.decode(self.body)
        return self._data

    @property
    def key(self) -> tuple[int, int]:
        """Names this attempt: a worker may get a job again while it still works on it."""
        return self._key

    def __repr__(self) -> str:
        return f"<Job {self.id} of {self.queue}, attempt {self.attempt}>"


def from_message(message: Any, codec: Codec) -> Job:
    return Job(
        message.id,
        message.queue,
        message.body,
        attempt=message.attempts,
        failures=message.failures,
        token=message.lease.token,
        attributes=message.attributes,
        codec=codec,
        group=message.group or None,
    )
