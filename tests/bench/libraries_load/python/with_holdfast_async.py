"""Holdfast's producer and worker, on asyncio."""

import asyncio
from collections.abc import Iterator

import holdfast_queue
import load

finish = asyncio.new_event_loop().run_until_complete
hf = holdfast_queue.AsyncClient.from_environment()


async def add_singly(queue: str, numbers: Iterator[int], width: int, gap: int) -> list[float]:
    ms = []

    async def caller() -> None:
        for number in numbers:
            if gap:
                await asyncio.sleep(gap / 1000)
            begin = load.now_ms()
            await hf.enqueue(queue, load.job(number, begin if gap else 0))
            ms.append(load.now_ms() - begin)

    await asyncio.gather(*(caller() for _ in range(width)))
    return ms


def left(queue: str) -> int:
    counts = finish(hf.get_queue(queue)).counts
    return counts.ready + counts.delayed + counts.reserved + counts.buried


if load.QUEUE:
    worker = holdfast_queue.Worker(hf, **load.worker_options())

    @worker.job(load.QUEUE)
    async def handle(job: holdfast_queue.Job) -> None:
        load.ran(job.data)

    finish(worker.run_async())
else:
    load.produce(lambda *request: finish(add_singly(*request)),
                 lambda queue, jobs: finish(hf.enqueue_many(queue, jobs)), left)
