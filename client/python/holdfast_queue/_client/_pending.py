"""Jobs that wait for the end of the producer's transaction."""

from __future__ import annotations

import asyncio
import contextlib
import threading
from collections.abc import Iterable
from concurrent.futures import Future
from typing import TYPE_CHECKING, Any

from .._model._checks import text
from .._model._errors import HoldfastError, from_status
from .._model._protocol import messages
from .._model._specs import EnqueueResult
from .._transport._calls import identify
from .._transport._pending_jobs import CANCEL, RELEASE, Ticket

if TYPE_CHECKING:
    from ._client import Client
    from ._sessions import Place

_UNDO_S = 3.0


class _Decision:
    """Keeps the first action that is chosen for a job. Thread-safe."""

    def __init__(self) -> None:
        self._lock = threading.Lock()
        self._action: int | None = None

    def make(self, action: int) -> bool:
        """Returns whether it is the first."""
        with self._lock:
            if is_first := self._action is None:
                self._action = action
            return is_first

    def check_not_cancelled(self, job_id: int) -> None:
        if self._action == CANCEL:
            raise RuntimeError(f"cannot release job {job_id} after cancel(); enqueue it again")


class PendingJob:
    """A stored job that no worker gets yet. Client.enqueue_pending returns it. Thread-safe.

    The process that added the job renews it for as long as this object exists. The job runs 60 s
    after the last renewal, so drop the object if you cannot tell whether the commit happened. The
    client then logs the warning pending_undecided, as it does if it closes before your decision.

    Only the first call of release() or cancel() counts. Neither raises a HoldfastError: if the
    cluster does not respond, the client logs that and retries in the background for 10 minutes.

    id: the job's id, which works at once.
    """

    def __init__(self, client: Client, ticket: Ticket, queue: str) -> None:
        self.id = ticket.job_id
        self._client, self._ticket = client, ticket
        self._decision = _Decision()
        self._result: EnqueueResult | None = None
        client._pending.renew(ticket, self, queue)

    def release(self) -> EnqueueResult | None:
        """Lets the job run. Call it after the commit. The job's dedup_key takes effect now.

        Returns None if the job was no longer pending, or if the cluster has not responded yet.
        Raises RuntimeError after cancel(), because the committed change then has no job.
        """
        if settle(RELEASE, [self]):
            return self._result
        self._decision.check_not_cancelled(self.id)
        return None

    def cancel(self) -> bool:
        """Removes the job. Call it after a rollback. Returns whether the cluster confirmed it."""
        return settle(CANCEL, [self]) and self._result is not None


def add_pending(client: Client, queue: str, spec: Any, limit: float) -> PendingJob:
    """After Ctrl-C, the caller rolls back, so this repeats the call to cancel its job."""
    named = messages.EnqueuePendingRequest(queue=text(queue, "queue"))
    slot = identify("EnqueuePending", named, limit)
    fields = {"jobs": [spec], **{field.name: value for field, value in named.ListFields()}}
    try:
        return PendingJob(client, _store(client, fields, limit), queue)
    except (KeyboardInterrupt, SystemExit):
        with contextlib.suppress(HoldfastError):
            client._pending.settle(CANCEL, [_store(client, fields, _UNDO_S)])
        raise
    finally:
        if slot:
            slot.free()


def _store(client: Client, fields: dict[str, Any], limit: float) -> Ticket:
    added = client.call("EnqueuePending", timeout=limit, **fields)
    (result,) = added.results
    if result.HasField("error"):
        raise from_status(result.error)
    return Ticket(result.job_id, added.token)


def place_in(session: Any, queue: Any) -> Place:
    """Joins the transaction of a SQLAlchemy session. Only this imports SQLAlchemy."""
    from ._sessions import reserve_place  # noqa: PLC0415

    return reserve_place(session, text(queue, "queue"))


def settle(action: int, jobs: Iterable[PendingJob]) -> bool:
    """Releases or cancels jobs together, in their order. False: all were already decided."""
    by_client: dict[Client, list[PendingJob]] = {}
    for job in jobs:
        if job._decision.make(action):
            by_client.setdefault(job._client, []).append(job)
    for client, own in by_client.items():
        client._follow_gevent()
        results = client._pending.settle(action, [job._ticket for job in own])
        for job in own:
            job._result = results.get(job._ticket)
    return bool(by_client)


def abandon(job: PendingJob) -> None:
    """Leaves the job to its timeout."""
    job._decision.make(RELEASE)
    job._client._pending.forget(job._ticket)


class AsyncPendingJob:
    """A PendingJob whose methods are coroutines; see there. A cancelled call still takes effect."""

    def __init__(self, job: PendingJob) -> None:
        self.id = job.id
        self._job = job
        self._decision = _Decision()

    async def release(self) -> EnqueueResult | None:
        """See PendingJob.release."""
        return await self._settle(RELEASE)

    async def cancel(self) -> bool:
        """See PendingJob.cancel."""
        return await self._settle(CANCEL) is not None

    async def _settle(self, action: int) -> EnqueueResult | None:
        # Decide here, because a later call could overtake this one on another thread.
        if not self._decision.make(action):
            if action == RELEASE:
                self._decision.check_not_cancelled(self.id)
            return None
        loop = asyncio.get_running_loop()
        await asyncio.shield(loop.run_in_executor(None, settle, action, [self._job]))
        return self._job._result


async def add_pending_async(client: Client, queue: str, spec: Any, limit: float) -> AsyncPendingJob:
    """A cancelled caller never gets the job, and rolls back, so this cancels the job too."""
    added: Future[PendingJob] = Future()
    try:
        await asyncio.to_thread(lambda: added.set_result(add_pending(client, queue, spec, limit)))
    except asyncio.CancelledError:
        added.add_done_callback(lambda _: threading.Thread(target=added.result().cancel).start())
        raise
    return AsyncPendingJob(added.result())
