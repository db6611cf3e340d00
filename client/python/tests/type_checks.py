"""Only mypy reads this. Its strict mode fails if a line with `type: ignore` has no error."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Any

from typing_extensions import assert_type

from holdfast_queue import AsyncClient, Client, Item, Job, Skip, TypedQueue, Worker
from holdfast_queue.outbox import Outbox


@dataclass
class Bill:
    cents: int


BILLS = TypedQueue("bills", Bill, int)
EITHER: TypedQueue[Bill | str] = TypedQueue("either", Bill | str)


async def producers(hf: Client, aio: AsyncClient, job: Job) -> None:
    assert_type(hf.enqueue_and_wait(BILLS, Bill(1)), int)
    assert_type(await aio.enqueue_and_wait(BILLS, Bill(1)), int)
    assert_type(hf.wait_for_job(1, returns=Bill), Bill)
    assert_type(await job.call(BILLS, Bill(1)), int)
    assert_type(job.map(BILLS, [Bill(1)]).result(), list[int])
    hf.enqueue_many(BILLS, [Item(Bill(2))])
    hf.enqueue(EITHER, "text")
    hf.enqueue(BILLS, {"cents": 1})  # type: ignore
    hf.enqueue_many(BILLS, [1])  # type: ignore
    await aio.enqueue(BILLS, 1)  # type: ignore
    job.follow_up(BILLS, 1)  # type: ignore
    job.call(BILLS, 1)  # type: ignore
    Outbox().enqueue(None, BILLS, 1)  # type: ignore


async def programs_without_types(hf: Client, aio: AsyncClient, job: Job) -> None:
    assert_type(job.data, Any)
    assert_type(hf.enqueue_and_wait("q", []), Any)
    assert_type(await aio.enqueue_and_wait("q", {}), Any)
    assert_type(hf.wait_for_job(1), Any)
    assert_type(await job.call("q", None), Any)
    hf.enqueue_many("q", [1, "a", Item(None), {}])
    await aio.enqueue_many("q", [1, "a", Item(None), {}])


def handlers(worker: Worker) -> None:
    @worker.job(BILLS)
    async def right(job: Job[Bill]) -> int | Skip:
        return assert_type(job.data, Bill).cents

    @worker.job(BILLS)  # type: ignore[arg-type]
    def wrong_data(job: Job[str]) -> int:
        return 1

    @worker.job(BILLS)  # type: ignore[arg-type]
    def wrong_result(job: Job[Bill]) -> str:
        return ""

    @worker.jobs(BILLS)  # type: ignore[arg-type]
    def wrong_list(jobs: list[Job[str]]) -> None:
        pass
