"""Job: what a handler gets."""

from __future__ import annotations

import copy
import logging
import threading
from collections.abc import Mapping
from typing import TYPE_CHECKING, Any, Callable

from ._attributes import JobEnvelope, TypedAttribute, envelope_of, typed_attributes_of
from ._checks import wrong_type
from ._codecs import PLAIN_JSON, Codec
from ._durations import from_proto
from ._failures import message_of
from ._follow_ups import FollowUp, FollowUps, to_message
from ._job_fields import JobOptions
from ._job_rules import check_job, check_queue
from ._log_tail import LOG_BYTES_MAX, LogTail
from ._outcomes import as_outcome, decisive
from ._progress import Reported, to_reported
from ._results import NO_RESULT
from ._workflow_info import BatchInfo, JobOrigin, ended_batch_of, origin_of

if TYPE_CHECKING:
    from typing_extensions import Unpack

_logger = logging.getLogger("holdfast_queue")


class JobError(Exception):
    """Recorded as the failure of a job whose handler has passed a text to job.fail."""


class Job:
    """The job that a handler works on.

    id: its number, the same for every attempt. queue: where it came from.
    body: the bytes as enqueued. data: the body as the client's codec reads it; default: JSON.
    attempt: 1 for the first. failures: how many attempts failed before.
    attributes, group: as enqueued. The group is None if the job has none.
    typed_attributes: those that are not plain text. envelope: of a job from SQS, or None.
    batch: the name of the batch that it belongs to. origin: where a dead letter came from.
    ended_batch: for the on_success or on_end job of a batch, its final counts. Otherwise None.
    token: rises with every attempt. If your store refuses tokens smaller than the largest one it
    has seen for this id, a worker that wakes up late cannot overwrite newer results.
    cancelled: a threading.Event. It is set when the work should stop: the lease has ended, so that
    another worker may have the job, or the job was cancelled, or the time is up, or the worker has
    to end. From then on, a handler that returns has not succeeded, unless it says Skip.

    What happens to a cancelled job depends on the cause. After a timeout, it fails with the type
    JobTimeout. If the worker is stopping, it goes back without a failure. If no node has renewed
    the lease in time, it goes back without a failure after a return, and fails after an exception.
    If the lease has ended or the job was deleted, nothing that the handler does counts.
    """

    # Most jobs never set these, so they cost a new job nothing.
    _log: LogTail | None = None
    _forward_log: Callable[[Job, bytes], None] | None = None  # from a child process
    _progress: Reported | None = None
    _in_list = False
    _follows = False  # In its list, an earlier job belongs to its run.
    _failure: BaseException | None = None
    _expires_at = float("inf")  # by time.monotonic; set only for a handler of many jobs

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
        batch: str | None = None,
        origin: JobOrigin | None = None,
        ended_batch: BatchInfo | None = None,
        typed_attributes: Mapping[str, TypedAttribute] | None = None,
        envelope: JobEnvelope | None = None,
    ) -> None:
        self.id = id
        self.queue = queue
        self.body = body
        self.attempt = attempt
        self.failures = failures
        self.token = token
        self.attributes = dict(attributes or {})
        self.typed_attributes = dict(typed_attributes or {})
        self.envelope = envelope
        self.group = group
        self.batch = batch
        self.origin = origin
        self.ended_batch = ended_batch
        self.cancelled = threading.Event()
        self._codec = codec
        self._key = (id, token)
        self._follow_ups = FollowUps()
        self._cancel_requested = False  # The server has cancelled it, and its lease continues.
        self._ended = False  # Its handler has ended, so a follow-up would be lost.
        # It keeps a record, or a later enqueue with its dedup key may ask for one.
        self._needs_result = True
        self._result = NO_RESULT
        self._report: Callable[[Job, Reported], None] | None = None
        # Progress renews the lease too, and must not cut short what Client.touch has asked for.
        self._lease = 0.0
        self._extended_until = 0.0
        self._touching = threading.Lock()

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

    def follow_up(
        self, queue: str, data: Any, *, join_batch: bool = False, **options: Unpack[JobOptions]
    ) -> None:
        """Notes a job to add when this one is done: both happen together, and exactly once.

        It takes the options of Client.enqueue, and does not block. If the handler does not succeed,
        nothing is added. A job can have 10,000 follow-ups, of 15 MiB in all. Raises a ValueError
        for a follow-up that no server would accept.

        join_batch: the new job joins this job's batch, if it has one. It needs the same queue.

        Call it before work that must not be repeated. Only the server can check permissions and its
        own limit for bodies.
        """
        if self._ended:
            raise RuntimeError(f"the handler of {self!r} has ended: it is too late for a follow-up")
        follow_up = FollowUp(queue, data, join_batch=join_batch, **options)
        if follow_up.join_batch and self.batch and follow_up.queue != self.queue:
            raise ValueError(f"join_batch: the batch is in {self.queue}, not in {follow_up.queue}")
        message = to_message(follow_up, "follow_up", self._codec)
        check_queue(message.queue)
        check_job(message.job)
        self._follow_ups.append(message)

    def progress(self, fraction: float | None = None, text: str | None = None) -> None:
        """Says how far the job has come: a fraction from 0 to 1, a text of up to 1 KiB, or both.

        Call it as often as you like. It does not block, and the server gets the latest one once a
        second.

        It also renews the lease, but keeps a longer one that Client.touch has set.
        """
        reported = to_reported(fraction, text)
        if self._ended:
            return
        self._progress = reported
        if self._report is not None:
            self._report(self, reported)

    def log(self, text: object) -> None:
        """Writes a line to the logger `holdfast_queue` at the level INFO. Thread-safe.

        The record has the attributes job_id and queue. If this attempt fails, its last 4 KiB of
        lines and its last progress follow the traceback in the job's failure record. Otherwise the
        server never gets them.
        """
        plain = text.decode(errors="backslashreplace") if isinstance(text, bytes) else text
        line = message_of(plain).encode(errors="backslashreplace")
        if not self._ended:
            # One more byte shows that the line was too long.
            (self._forward_log or Job._keep_line)(self, line[-LOG_BYTES_MAX - 1 :])
        facts = {"job_id": self.id, "queue": self.queue}
        _logger.info("%r: %s", self, line.decode(), extra=facts, stacklevel=2)

    def _keep_line(self, line: bytes) -> None:
        if not self._ended:
            (self._log or vars(self).setdefault("_log", LogTail())).add(line)

    def fail(self, error: BaseException | str) -> None:
        """In a handler for many jobs: fails this job when the call ends, and leaves the others.

        error: a text, or whatever a single handler could raise, such as Retry(delay=60), Return(),
        Bury("no such user") or Skip(). Only the first call counts.
        """
        if not self._in_list:
            raise RuntimeError("job.fail is for handlers of Worker.jobs; raise the error instead")
        if self._ended:
            raise RuntimeError(f"the handler of {self!r} has ended: it is too late to fail it")
        failure = JobError(error) if isinstance(error, str) else as_outcome(error) or error
        if not isinstance(failure, BaseException):
            raise wrong_type("error", error, "an exception or a text")
        vars(self).setdefault("_failure", decisive([failure]))

    def _again(self) -> Job:
        """The same attempt, without what a handler has done to it. That handler may still run."""
        job = copy.copy(self)
        for name in ("_data", "_log", "_progress", "_failure"):
            vars(job).pop(name, None)
        job.cancelled, job._follow_ups = threading.Event(), FollowUps()
        job._ended, job._result = False, NO_RESULT
        return job

    def __repr__(self) -> str:
        return f"<Job {self.id} of {self.queue}, attempt {self.attempt}>"


def from_message(message: Any, codec: Codec, report: Callable[[Job, Reported], None]) -> Job:
    job = Job(
        message.id,
        message.queue,
        message.body,
        attempt=message.attempts,
        failures=message.failures,
        token=message.lease.token,
        attributes=message.attributes,
        codec=codec,
        group=message.group or None,
        batch=message.batch or None,
        origin=origin_of(message),
        ended_batch=ended_batch_of(message),
        typed_attributes=typed_attributes_of(message),
        envelope=envelope_of(message),
    )
    job._needs_result = bool(message.keeps_record or message.dedup_key)
    job._lease = from_proto(message.lease_duration)
    job._report = report
    return job
