"""Client and worker for Holdfast, a replicated job queue."""

import importlib
from typing import TYPE_CHECKING

from ._client._aio import AsyncBatch, AsyncClient
from ._client._batch import Batch
from ._client._client import Client
from ._client._groups import GroupInfo
from ._client._pending import AsyncPendingJob, PendingJob
from ._client._push import (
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
from ._client._schedules import ScheduleInfo
from ._client._wait_errors import JobFailed, ResultLost, WaitTimeout
from ._job._durable import Handle
from ._job._failures import FailureRecord
from ._job._follow_ups import FollowUp
from ._job._job import Job
from ._job._job_info import JobInfo
from ._job._outcomes import Bury, Retry, Skip, Snooze, Suspended
from ._job._progress import Progress
from ._job._step_rows import ChildFailed, ReceiveTimeout, StepFailed, StepInfo
from ._job._tracing import trace_jobs
from ._model import _released_names
from ._model._attributes import JobEnvelope, TypedAttribute
from ._model._codecs import Codec, TypedJson
from ._model._declared import DataMismatch
from ._model._errors import HoldfastError, LeaseLost, QueueFull, TooLarge, Unavailable
from ._model._events import Event
from ._model._matches import Prefix
from ._model._option_kinds import RateLimit
from ._model._option_table import QueueInfo
from ._model._queue_counts import QueueCounts
from ._model._retry_policy import RetryPolicy
from ._model._specs import EnqueueResult, Item
from ._model._tasks import Task, TaskFailed
from ._model._typed_queue import TypedQueue
from ._model._workflow_info import BatchInfo, JobOrigin

# Producers start sooner without these layers.
_ON_DEMAND = {
    "FakeHoldfast": "._testing._fake",
    "TemporaryNode": "._testing._temporary_node",
    "DrainError": "._testing._test_clock",
    "DrainResult": "._testing._test_clock",
    "WorkerStatus": "._worker._options",
    "Worker": "._worker._worker",
}

if TYPE_CHECKING:
    from ._testing._fake import FakeHoldfast
    from ._testing._temporary_node import TemporaryNode
    from ._testing._test_clock import DrainError, DrainResult
    from ._worker._options import WorkerStatus
    from ._worker._worker import Worker
else:

    def __getattr__(name: str) -> object:
        if name not in _ON_DEMAND:
            raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
        found = globals()[name] = getattr(importlib.import_module(_ON_DEMAND[name], __name__), name)
        return found

    def __dir__() -> list[str]:
        return sorted({*globals(), *_ON_DEMAND})


_released_names.keep_released_names()

__all__ = [
    "AsyncBatch",
    "AsyncClient",
    "AsyncPendingJob",
    "Batch",
    "BatchInfo",
    "Bury",
    "ChildFailed",
    "Client",
    "Codec",
    "DataMismatch",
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
    "PendingJob",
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
    "ReceiveTimeout",
    "ResultLost",
    "Retry",
    "RetryPolicy",
    "ScheduleInfo",
    "Skip",
    "Snooze",
    "StepFailed",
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
    "TypedQueue",
    "Unavailable",
    "WaitTimeout",
    "Worker",
    "WorkerStatus",
    "trace_jobs",
]
