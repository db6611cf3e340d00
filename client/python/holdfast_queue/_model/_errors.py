"""HoldfastError, and how it is made of a status.

Only an error with Holdfast's own ErrorInfo says whether the call was executed. Any other may come
from gRPC, from a proxy or from a broken connection, after the server has done its work.
"""

from __future__ import annotations

from typing import Any

import grpc
from google.rpc import error_details_pb2

from ._reasons import NOT_NOW, QUEUE_FULL, UNSURE, UNSURE_FINAL

_CODE_NAMES = {code.value[0]: code.name for code in grpc.StatusCode}
# If a node gives one of these, it would reject a repeat as well.
LASTING_CODES = {"INVALID_ARGUMENT", "UNAUTHENTICATED", "PERMISSION_DENIED", "UNIMPLEMENTED"}


class HoldfastError(Exception):
    """A call that failed.

    reason: a name in docs/errors-and-limits.md, such as "JOB_NOT_FOUND". Compare this.
    code: the gRPC status code, such as "NOT_FOUND".
    retryable: whether the same call may succeed later.
    outcome_known: True: nothing was done. False: it may have been executed.
    retry_after: how many seconds to wait before a retry; 0 if the server does not say.
    field: with INVALID_FIELD, the path of the field.
    results: from enqueue_many, an id or an error for each item.
    job_id: from a wait, the job that it was for. None: the enqueue, or the lookup of its key, has
    failed.
    """

    job_id: int | None = None
    _is_from_node = False  # It came with Holdfast's ErrorInfo.
    _is_foreign = False  # Something other than Holdfast has responded.
    _why = ""  # the end of the message, if the client has given up its retries

    def __init__(
        self,
        message: str,
        *,
        reason: str = "OUTCOME_UNKNOWN",
        code: str = "UNKNOWN",
        retryable: bool = False,
        outcome_known: bool = False,
        retry_after: float = 0.0,
        field: str = "",
    ) -> None:
        super().__init__(message)
        self.reason = reason
        self.code = code
        self.retryable = retryable
        self.outcome_known = outcome_known
        self.retry_after = retry_after
        self.field = field
        self.results: list[Any] = []

    def __str__(self) -> str:
        return f"{super().__str__()} ({self.reason})"


class QueueFull(HoldfastError):
    """The queue, or the outbox for it, is full. Try again when workers have made room."""


def lacks_room(error: HoldfastError) -> bool:
    """Whether a limit has refused the call for now, such as a full outbox or a storage quota."""
    return error.code == "RESOURCE_EXHAUSTED" and error.retryable and error.outcome_known


class LeaseLost(HoldfastError):
    """The lease has ended: another worker may have the job."""


class TooLarge(HoldfastError):
    """The job is larger than the server accepts."""


class Unavailable(HoldfastError):
    """No node could execute the call in time. Check outcome_known before you repeat it.

    The message has the time waited, and the latest cause that a node gave.
    """


def _class_of(reason: str, message: str, field: str, retryable: bool) -> type[HoldfastError]:
    if reason in QUEUE_FULL:
        return QueueFull
    if reason == "LEASE_INVALID":
        return LeaseLost
    # A body can be so large that the node rejects the whole message before it parses it.
    is_unparsed = field == "request" and "message_bytes_max" in message
    if reason == "INVALID_FIELD" and (field.endswith("body") or is_unparsed):
        return TooLarge
    return Unavailable if retryable else HoldfastError


def from_status(status: Any) -> HoldfastError:
    """`status`: a google.rpc.Status of any pool. For the status of a call, use from_grpc."""
    code = _CODE_NAMES.get(status.code, "UNKNOWN")
    reason, retry_after, field = "", 0.0, ""
    for detail in status.details:
        kind = detail.type_url.rpartition("/")[2]
        if kind == "google.rpc.ErrorInfo":
            info = error_details_pb2.ErrorInfo.FromString(detail.value)
            reason = info.reason if info.domain == "holdfast" else reason
        elif kind == "google.rpc.RetryInfo":
            delay = error_details_pb2.RetryInfo.FromString(detail.value).retry_delay
            retry_after = delay.seconds + delay.nanos / 1e9
        elif kind == "google.rpc.BadRequest":
            violations = error_details_pb2.BadRequest.FromString(detail.value).field_violations
            field = violations[0].field if violations else field
    if not reason:
        retryable = code not in LASTING_CODES
        kind_of = Unavailable if retryable else HoldfastError
        return kind_of(status.message, code=code, retryable=retryable)
    retryable = reason in NOT_NOW or reason in QUEUE_FULL or reason in UNSURE
    error = _class_of(reason, status.message, field, retryable)(
        status.message,
        reason=reason,
        code=code,
        retryable=retryable,
        outcome_known=reason not in UNSURE and reason not in UNSURE_FINAL,
        retry_after=retry_after,
        field=field,
    )
    error._is_from_node = True
    return error


def needs_upgrade(error: BaseException) -> bool:
    """Whether the call can succeed only after an upgrade of the servers or of their level."""
    reasons = ("SERVER_TOO_OLD", "FEATURE_LEVEL_TOO_LOW")
    return isinstance(error, HoldfastError) and error.reason in reasons


def add_history_hint(error: HoldfastError, with_finished: bool = True) -> None:
    """Adds to a JOB_NOT_FOUND why a finished job may have no record."""
    if error.reason != "JOB_NOT_FOUND":
        return
    gone = "no record was kept, or the record is gone"
    why = gone if with_finished else "pass with_finished to get its record"
    error.args = (
        f"{error.args[0].rstrip('.')}. If it has finished, {why}. A job leaves a record only "
        "while history is on: set keep_finished on the job or its queue",
    )


def closed(outcome_known: bool = True) -> HoldfastError:
    return HoldfastError(
        "the client is closed",
        reason="CALL_CANCELLED",
        code="CANCELLED",
        outcome_known=outcome_known,
    )
