"""What a fake keeps of a batch, and of a job on its way to a queue."""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import Any

from .._model._durations import from_proto, to_proto
from .._model._protocol import BATCH_CLOSED, BATCH_ENDED, BATCH_OPEN, messages

_KEEP_S = 86400.0


@dataclass(eq=False)
class OutboxEntry:
    """A job in the outbox. facts: the Job's `origin` or `ended_batch`."""

    queue: str
    spec: Any
    joins: FakeBatch | None = None
    facts: dict[str, Any] = field(default_factory=dict)
    failure_records: list[dict[str, Any]] = field(default_factory=list)


class FakeBatch:
    """info: the message Batch, which changes in place. gone_at: when it is forgotten."""

    def __init__(self, queue: str, name: str, now: float) -> None:
        self.info = messages.Batch(
            queue=queue, name=name, state=BATCH_OPEN, create_time=to_proto(now), strict=True
        )
        self.gone_at = float("inf")
        self._follow_ups: dict[str, Any] = {}
        self._keep = _KEEP_S

    def amend(self, spec: Any) -> None:
        self._keep = from_proto(spec.keep) or self._keep
        for name in filter(spec.HasField, ("on_success", "on_end")):
            self._follow_ups[name] = getattr(spec, name)

    def join(self) -> None:
        self.info.total += 1
        self.info.pending += 1

    def rejoin(self) -> bool:
        """For a buried job that is kicked. False: the batch waits no longer."""
        if self.info.state == BATCH_ENDED or self.info.cancel_requested:
            return False
        self.info.failed -= 1
        self.info.pending += 1
        return True

    def leave(self, end: str) -> None:
        """end: "done", "failed" or "cancelled"."""
        self.info.pending -= 1
        setattr(self.info, end, getattr(self.info, end) + 1)

    def end_if_due(self, outbox: list[OutboxEntry], now: float) -> None:
        """Puts its follow-ups into the outbox."""
        info = self.info
        if info.state != BATCH_CLOSED or info.pending or any(one.joins is self for one in outbox):
            return
        info.MergeFrom(messages.Batch(state=BATCH_ENDED, end_time=to_proto(now)))
        self.gone_at = now + self._keep
        succeeded = info.done == info.total and not info.cancel_requested
        ended = messages.Batch.FromString(info.SerializeToString())
        ended.strict = False
        for name in ("on_success", "on_end") if succeeded else ("on_end",):
            if (one := self._follow_ups.get(name)) is not None:
                outbox.append(OutboxEntry(one.queue, one.job, facts={"ended_batch": ended}))
