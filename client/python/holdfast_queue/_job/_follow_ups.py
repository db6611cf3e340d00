"""Jobs that are added when another job, or a batch, ends."""

from __future__ import annotations

from collections.abc import Iterable
from typing import TYPE_CHECKING, Any

from .._model import _checks
from .._model._codecs import Codec
from .._model._job_fields import JobOptions
from .._model._limits import FOLLOW_UPS_MAX
from .._model._protocol import messages
from .._model._read_back import codec_for
from .._model._specs import Item, make_spec
from .._model._typed_queue import D, TypedQueue
from ._results import NONE, Result, lost_result
from ._tracing import trace_attributes

if TYPE_CHECKING:
    from typing_extensions import Unpack

_BYTES_MAX = 15 << 20  # Every server takes a message of 16 MiB.
_SPARE_BYTES = 32 << 10  # Beside the largest job, a message has room for twice this.


class FollowUp:
    """A job for a batch's on_success or on_end, or for Client.complete.

    It takes the arguments of Job.follow_up.
    """

    def __init__(
        self,
        queue: str | TypedQueue[D, Any],
        data: D | Item | None = None,
        *,
        join_batch: bool = False,
        **options: Unpack[JobOptions],
    ) -> None:
        self.queue = _checks.text(queue, "queue")
        self._declared = queue
        self.data: Any = data
        self.join_batch = _checks.flag(join_batch, "join_batch")
        self.options = options


def to_message(follow_up: object, name: str, codec: Codec) -> Any:
    if not isinstance(follow_up, FollowUp):
        raise _checks.wrong_type(name, follow_up, "a FollowUp(queue, data)")
    codec = codec_for(follow_up._declared, codec)
    spec = make_spec(codec, follow_up.data, follow_up.options, trace_attributes())
    return messages.FollowUp(queue=follow_up.queue, job=spec, join_batch=follow_up.join_batch)


class FollowUps:
    """The follow-ups of one Complete."""

    def __init__(self, given: Iterable[Any] = ()) -> None:
        self.messages: list[Any] = []
        self._totals = [0]  # the bytes of the first n messages
        for message in given:
            self.append(message)

    def __len__(self) -> int:
        return len(self.messages)

    def append(self, message: Any) -> None:
        """Raises a ValueError if one Complete could not carry them all."""
        if len(self) >= FOLLOW_UPS_MAX:
            raise ValueError(f"a job can have at most {FOLLOW_UPS_MAX} follow-ups; use a batch")
        total = self._totals[-1] + message.ByteSize()
        # A single job may be as large as the server allows.
        if self.messages and total > _BYTES_MAX:
            raise ValueError(
                f"the follow-ups of a job can have at most {_BYTES_MAX >> 20} MiB in all"
            )
        self.messages.append(message)
        self._totals.append(total)

    def keep_first(self, count: int) -> None:
        del self.messages[count:], self._totals[count + 1 :]

    def result_beside(self, result: Result) -> Result | None:
        """The result as one Complete can carry it with these follow-ups."""
        if result["format"] == NONE:
            return None
        if len(result["value"]) > _SPARE_BYTES and self._totals[-1] > _BYTES_MAX:
            return lost_result("the result does not fit into one message with the job's follow-up")
        return result
