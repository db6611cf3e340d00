"""The commands of `drive` for the table of abilities in tests/clients/CONTRACT.md."""

from __future__ import annotations

from typing import Any

from holdfast_queue import Batch, Client, FakeHoldfast, Snooze, TypedQueue

Answer = dict[str, Any]


class Abilities:
    """One method for each command."""

    def __init__(self, client: Client, queue: str) -> None:
        self._hf = client
        self._queue = queue

    def get_job(self, id: int) -> Answer:
        job = self._hf.get_job(id)
        names = ("state", "queue", "priority", "group", "failures", "data")
        return {name: getattr(job, name) for name in names}

    def list_jobs(self, state: str) -> Answer:
        return {"ids": [job.id for job in self._hf.list_jobs(self._queue, state)]}

    def get_queue(self) -> Answer:
        queue = self._hf.get_queue(self._queue)
        states = ("ready", "delayed", "reserved", "buried")
        return {"paused": queue.paused, **{name: getattr(queue.counts, name) for name in states}}

    def list_queues(self, prefix: str) -> Answer:
        return {"names": [queue.name for queue in self._hf.list_queues(prefix)]}

    def pause(self) -> None:
        self._hf.pause_queue(self._queue)

    def resume(self) -> None:
        self._hf.resume_queue(self._queue)

    def kick(self, id: int) -> None:
        (error,) = self._hf.kick_jobs([id])
        if error is not None:
            raise error

    def purge(self) -> None:
        self._hf.purge_queue(self._queue)

    def push(self, url: str) -> None:
        self._hf.update_push(self._queue, subscribers=[url])

    def unpush(self) -> None:
        self._hf.delete_push(self._queue)

    def reserve(self) -> Answer:
        (self._job,) = self._hf.reserve(self._queue, wait=5)
        return {"id": self._job.id, "data": self._job.data}

    def settle(self, how: str) -> None:
        getattr(self._hf, how)(self._job)

    def pend(self, data: Any) -> Answer:
        self._pending = self._hf.enqueue_pending(self._queue, data)
        return {"id": self._pending.id}

    def commit(self) -> None:
        self._pending.release()

    def bulk(self, action: str, **options: Any) -> Answer:
        start: Any = {
            "move": self._hf.move_jobs,
            "send_back": self._hf.send_back_jobs,
            "retry": self._hf.retry_jobs,
            "delete": self._hf.delete_matching_jobs,
        }[action]
        given = {name: value for name, value in options.items() if value is not None}
        return {"changed": self._hf.wait_for_task(start(self._queue, **given)).changed}

    def typed(self, data: Any) -> Answer:
        return {"id": self._hf.enqueue(TypedQueue(self._queue, dict), data)}

    def test_job(self, data: Any) -> Answer:
        return {"data": FakeHoldfast().make_job(data).data}

    def words(self) -> Answer:
        return {"snooze": Snooze.__name__, "close": Batch.close.__name__}
