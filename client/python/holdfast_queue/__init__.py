"""Client and worker for Holdfast, a replicated job queue."""

from ._aio import AsyncClient
from ._client import Client
from ._errors import HoldfastError, LeaseLost, QueueFull, TooLarge, Unavailable
from ._events import Event
from ._failures import FailureRecord
from ._fake import FakeHoldfast
from ._job import Job
from ._job_commands import JobInfo
from ._options import WorkerStatus
from ._outcomes import Bury, Retry, Return
from ._queue_commands import QueueCounts, QueueInfo, RateLimit, RetryPolicy
from ._schedule_commands import ScheduleInfo
from ._tracing import trace_jobs
from ._worker import Worker

__all__ = [
    "AsyncClient",
    "Bury",
    "Client",
    "Event",
    "FailureRecord",
    "FakeHoldfast",
    "HoldfastError",
    "Job",
    "JobInfo",
    "LeaseLost",
    "QueueCounts",
    "QueueFull",
    "QueueInfo",
    "RateLimit",
    "Retry",
    "RetryPolicy",
    "Return",
    "ScheduleInfo",
    "TooLarge",
    "Unavailable",
    "Worker",
    "WorkerStatus",
    "trace_jobs",
]
