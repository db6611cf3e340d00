"""Client and worker for Holdfast, a replicated job queue."""

from ._aio import AsyncBatch, AsyncClient
from ._attributes import JobEnvelope, TypedAttribute
from ._batch import Batch
from ._client import Client
from ._codecs import Codec, TypedJson
from ._durable import Handle
from ._errors import HoldfastError, LeaseLost, QueueFull, TooLarge, Unavailable
from ._events import Event
from ._failures import FailureRecord
from ._fake import FakeHoldfast
from ._follow_ups import FollowUp
from ._group_commands import GroupInfo
from ._job import Job
from ._job_info import JobInfo
from ._matches import Prefix
from ._options import WorkerStatus
from ._outcomes import Bury, Retry, Return, Skip, Snooze, Suspended
from ._progress import Progress
from ._push_commands import (
    IronMqQueue,
    PushInfo,
    PushProgress,
    PushSecret,
    PushStatus,
    Subscriber,
    SubscriberActivity,
    SubscriberBacklog,
    Subscription,
)
from ._queue_commands import QueueCounts, QueueInfo, RateLimit
from ._retry_policy import RetryPolicy
from ._schedule_commands import ScheduleInfo
from ._specs import EnqueueResult, Item
from ._step_rows import ChildFailed, StepInfo
from ._tasks import Task, TaskFailed
from ._temporary_node import TemporaryNode
from ._test_clock import DrainError, DrainResult
from ._tracing import trace_jobs
from ._wait_errors import JobFailed, ResultLost, WaitTimeout
from ._worker import Worker
from ._workflow_info import BatchInfo, JobOrigin

__all__ = [
    "AsyncBatch",
    "AsyncClient",
    "Batch",
    "BatchInfo",
    "Bury",
    "ChildFailed",
    "Client",
    "Codec",
    "DrainError",
    "DrainResult",
    "EnqueueResult",
    "Event",
    "FailureRecord",
    "FakeHoldfast",
    "FollowUp",
    "GroupInfo",
    "Handle",
    "HoldfastError",
    "IronMqQueue",
    "Item",
    "Job",
    "JobEnvelope",
    "JobFailed",
    "JobInfo",
    "JobOrigin",
    "LeaseLost",
    "Prefix",
    "Progress",
    "PushInfo",
    "PushProgress",
    "PushSecret",
    "PushStatus",
    "QueueCounts",
    "QueueFull",
    "QueueInfo",
    "RateLimit",
    "ResultLost",
    "Retry",
    "RetryPolicy",
    "Return",
    "ScheduleInfo",
    "Skip",
    "Snooze",
    "StepInfo",
    "Subscriber",
    "SubscriberActivity",
    "SubscriberBacklog",
    "Subscription",
    "Suspended",
    "Task",
    "TaskFailed",
    "TemporaryNode",
    "TooLarge",
    "TypedAttribute",
    "TypedJson",
    "Unavailable",
    "WaitTimeout",
    "Worker",
    "WorkerStatus",
    "trace_jobs",
]
