"""Client and worker for Holdfast, a replicated job queue."""

from ._aio import AsyncClient
from ._client import Client
from ._codecs import Codec, TypedJson
from ._errors import HoldfastError, LeaseLost, QueueFull, TooLarge, Unavailable
from ._events import Event
from ._failures import FailureRecord
from ._fake import FakeHoldfast
from ._group_commands import GroupInfo
from ._job import Job
from ._job_commands import JobInfo
from ._options import WorkerStatus
from ._outcomes import Bury, Retry, Return, Skip
from ._queue_commands import QueueCounts, QueueInfo, RateLimit
from ._retry_policy import RetryPolicy
from ._schedule_commands import ScheduleInfo
from ._specs import EnqueueResult, Item
from ._temporary_node import TemporaryNode
from ._tracing import trace_jobs
from ._worker import Worker

__all__ = [
    "AsyncClient",
    "Bury",
    "Client",
    "Codec",
    "EnqueueResult",
    "Event",
    "FailureRecord",
    "FakeHoldfast",
    "GroupInfo",
    "HoldfastError",
    "Item",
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
    "Skip",
    "TemporaryNode",
    "TooLarge",
    "TypedJson",
    "Unavailable",
    "Worker",
    "WorkerStatus",
    "trace_jobs",
]
