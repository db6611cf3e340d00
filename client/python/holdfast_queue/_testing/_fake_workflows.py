"""The follow-ups, batches and outbox of a fake. docs/follow-ups.md has the rules.

Its outbox has no limit, and a job arrives at the end of the call that makes room for it.
"""

from __future__ import annotations

from typing import Any

from .._model._errors import HoldfastError
from .._model._protocol import (
    BATCH_CLOSED,
    BATCH_ENDED,
    BATCH_OPEN,
    COMPLETE_BURY,
    COMPLETE_FAIL,
    GROUP_FAILURE_NEXT,
    OUTCOME_DONE,
    RELEASE_FAIL,
    messages,
)
from ._fake_batches import FakeBatch, OutboxEntry
from ._fake_rules import invalid, not_modelled
from ._fake_schedules import SchedulingFakeServer
from ._fake_state import FakeState, Stored


def _refusal(reason: str, code: str, message: str) -> HoldfastError:
    return HoldfastError(message, reason=reason, code=code, outcome_known=True)


class WorkflowFakeServer(SchedulingFakeServer):
    """Also answers Complete and the calls for batches."""

    def __init__(self, state: FakeState) -> None:
        super().__init__(state)
        state.run_workflows = self._deliver

    def _deliver(self) -> None:
        """Ends the batches that are due and empties the outbox, until nothing more can happen."""
        state = self._state
        while True:
            for batch in self._batches():
                batch.end_if_due(state.outbox, state.now)
            entries, state.outbox = state.outbox, []
            full: set[str] = set()  # A queue gets its jobs in order.
            for entry in entries:
                if entry.queue in full or not self._arrive(entry):
                    full.add(entry.queue)
                    state.outbox.append(entry)
            if len(state.outbox) == len(entries):
                return

    def _arrive(self, entry: OutboxEntry) -> bool:
        result = self._add_to(entry.joins, entry.queue, entry.spec)
        if result.get("deduplicated") is False:
            job = self._state.jobs[result["job_id"]]
            job.facts, job.failure_records = entry.facts, entry.failure_records
            if job.batch is not None and job.batch.info.cancel_requested:
                self._state.delete(job)
        return "error" not in result

    def _add_to(self, batch: FakeBatch | None, queue: str, spec: Any) -> dict[str, Any]:
        result = self._add(queue, spec)
        if batch is not None and result.get("deduplicated") is False:
            self._state.jobs[result["job_id"]].batch = batch
            batch.join()
        elif batch is not None and result.get("deduplicated"):
            earlier = self._state.jobs.get(result["job_id"])
            is_outside = earlier is not None and batch is not (earlier.batch or earlier.failed_in)
            if is_outside or result["job_id"] in self._state.lettered:
                raise not_modelled("a batch with a duplicate of a job outside it")
        return result

    def _is_ordered(self, name: str) -> bool:
        options = self._state.queue(name).options
        in_turn = options.group_max_reserved == 1 and options.group_failure > GROUP_FAILURE_NEXT
        return bool(options.group_runs or in_turn)

    def _Complete(self, request: Any) -> dict[str, Any]:
        is_done = request.mode not in (COMPLETE_FAIL, COMPLETE_BURY)

        def complete(job: Stored) -> None:
            entries = []
            for one in request.follow_ups:
                joins = job.batch if one.join_batch else None
                if joins is not None and one.queue != job.queue:
                    raise invalid("follow_ups", "has a job with join_batch for another queue")
                if not one.job.group and self._is_ordered(one.queue) and is_done:
                    one.job.group = job.spec.group
                entries.append(OutboxEntry(one.queue, one.job, joins))
            self._state.outbox += entries
            fields = {field.name: value for field, value in request.ListFields()}
            rest = {name: fields.get(name) for name in ("failure", "delay") if name in fields}
            leases = [request.lease]
            if request.mode == COMPLETE_FAIL:
                self._Release(messages.ReleaseRequest(leases=leases, mode=RELEASE_FAIL, **rest))
            elif request.mode == COMPLETE_BURY:
                self._Bury(messages.BuryRequest(leases=leases, **rest))
            else:
                result = fields.get("result")
                self._state.delete(job, OUTCOME_DONE, result=result, worker=request.worker)
                for one in request.follow_ups:
                    self._state.pass_key(job, one)

        return self._settle([request.lease], complete)

    # --- Batches.

    def _batches(self) -> list[FakeBatch]:
        batches = self._state.batches
        for key in [key for key, one in batches.items() if one.gone_at <= self._state.now]:
            del batches[key]
        return [batches[key] for key in sorted(batches)]

    def _batch(self, request: Any) -> FakeBatch:
        batch = self._state.batches.get((request.queue, request.name))
        if batch is None:
            raise _refusal("BATCH_NOT_FOUND", "NOT_FOUND", "There is no such batch.")
        return batch

    def _Enqueue(self, request: Any) -> dict[str, Any]:
        if not request.HasField("batch"):
            return super()._Enqueue(request)
        key, spec = (request.queue, request.batch.name), request.batch
        batch = self._state.batches.setdefault(key, FakeBatch(*key, self._state.now))
        if batch.info.state != BATCH_OPEN:
            has_follow_up = spec.HasField("on_success") or spec.HasField("on_end")
            if request.jobs or has_follow_up or not spec.close:
                raise _refusal("BATCH_CLOSED", "FAILED_PRECONDITION", "The batch is closed.")
            return {"batch_state": batch.info.state}
        self._state.queue(request.queue)
        batch.amend(spec)
        results = [self._add_to(batch, request.queue, job) for job in request.jobs]
        if spec.close and not any("error" in result for result in results):
            batch.info.state = BATCH_CLOSED
            batch.end_if_due(self._state.outbox, self._state.now)
        return {"results": results, "batch_state": batch.info.state}

    def _GetBatch(self, request: Any) -> dict[str, Any]:
        return {field.name: value for field, value in self._batch(request).info.ListFields()}

    def _ListBatches(self, request: Any) -> dict[str, Any]:
        found = [one.info for one in self._batches() if request.queue in ("", one.info.queue)]
        hidden = BATCH_ENDED if request.only_running else None
        return {"batches": [info for info in found if info.state != hidden]}

    def _CancelBatch(self, request: Any) -> dict[str, Any]:
        batch = self._batch(request)
        if batch.info.state != BATCH_ENDED and not batch.info.cancel_requested:
            batch.info.state, batch.info.cancel_requested = BATCH_CLOSED, True
            for job in self._state.of(request.queue):
                if job.batch is batch:
                    self._state.delete(job)
            batch.end_if_due(self._state.outbox, self._state.now)
        return self._GetBatch(request)

    def _DeleteQueue(self, request: Any) -> dict[str, Any]:
        deleted = super()._DeleteQueue(request)
        for key in [key for key in self._state.batches if key[0] == request.name]:
            del self._state.batches[key]
        for entry in self._state.outbox:
            if entry.queue == request.name:
                entry.joins = None
        return deleted
