"""The load of tests/bench/libraries for Python: libraries_load.py ADDRESS JOBS"""

import asyncio
import contextlib
import itertools
import json
import sys
import threading
import time
from collections.abc import Iterator

from holdfast_queue import AsyncClient, Client, Event, Worker

DATA = "x" * 98


@contextlib.contextmanager
def measure(load: str, jobs: int) -> Iterator[None]:
    begin, cpu = time.monotonic(), time.process_time()
    yield
    rate = jobs / (time.monotonic() - begin)
    print(json.dumps([load, rate, (time.process_time() - cpu) * 1e6 / jobs]))


async def enqueue_concurrently(hf: AsyncClient, jobs: int) -> None:
    async def add() -> None:
        for _ in range(jobs // 100):
            await hf.enqueue("b", DATA)

    await asyncio.gather(*(add() for _ in range(100)))


def work(hf: Client, queue: str, jobs: int, concurrency: int) -> None:
    """A job counts when the server has acknowledged its completion."""
    finished, done = threading.Event(), itertools.count(1)

    def count(event: Event) -> None:
        if event.kind == "done" and next(done) == jobs:
            finished.set()

    worker = Worker(hf, concurrency=concurrency, on_event=count)
    worker.job(queue)(lambda job: job.data)
    with measure(f"work, concurrency {concurrency}", jobs):
        worker.start()
        if not finished.wait(300):
            raise SystemExit("the jobs were not done within 300 s")
    worker.close()


def main(address: str, jobs: int) -> None:
    with Client(address) as hf:
        hf.enqueue("a", DATA)
        with measure("enqueue, one at a time", jobs // 10):
            for _ in range(jobs // 10):
                hf.enqueue("a", DATA)
        with measure("enqueue, 100 at a time", jobs):
            asyncio.run(enqueue_concurrently(AsyncClient(hf), jobs))
        with measure("enqueue, batches of 1,000", jobs):
            for _ in range(jobs // 1000):
                hf.enqueue_many("c", [DATA] * 1000)
        work(hf, "b", jobs, 10)
        work(hf, "c", jobs, 100)


if __name__ == "__main__":
    main(sys.argv[1], int(sys.argv[2]))
