"""The load of tests/bench/libraries for Python.

    libraries_load.py holdfast|celery|dramatiq ADDRESS JOBS [START]

With START, it runs only the load of libraries_paced.py.

Celery and Dramatiq have no calls for asyncio, so threads make their concurrent enqueues. All
workers run their handlers on threads of this process, and acknowledge a job after its handler.
"""

import asyncio
import concurrent.futures
import contextlib
import itertools
import json
import statistics
import sys
import threading
import time
from collections.abc import Callable, Iterator

DATA = "x" * 98
BATCH = [DATA] * 1000
CALLERS = 100
PATIENCE_S = 600
WARM_UP_JOBS = 100


def repeat(times: int, step: Callable[[], object]) -> None:
    for _ in range(times):
        step()


def handle(data: str) -> None:
    pass


class Holdfast:
    def __init__(self, address: str) -> None:
        import holdfast_queue

        self.library = holdfast_queue
        self.hf = holdfast_queue.Client(address)

    def add(self, queue: str) -> None:
        self.hf.enqueue(queue, DATA)

    def add_concurrently(self, queue: str, jobs: int) -> None:
        hf = self.library.AsyncClient(self.hf)

        async def add() -> None:
            for _ in range(jobs // CALLERS):
                await hf.enqueue(queue, DATA)

        async def add_all() -> None:
            await asyncio.gather(*(add() for _ in range(CALLERS)))

        asyncio.run(add_all())

    def add_batch(self, queue: str) -> None:
        self.hf.enqueue_many(queue, BATCH)

    @contextlib.contextmanager
    def work(self, queue: str, concurrency: int, done: Callable[[], None]) -> Iterator[None]:
        """A job counts when the server has acknowledged its completion."""
        worker = self.library.Worker(
            self.hf, concurrency=concurrency, on_event=lambda event: event.kind == "done" and done()
        )
        worker.job(queue)(lambda job: job.data)
        worker.start()
        yield
        worker.close()


class Peer:
    def add(self, queue: str) -> None:
        raise NotImplementedError

    def add_concurrently(self, queue: str, jobs: int) -> None:
        def add(_caller: int) -> None:
            repeat(jobs // CALLERS, lambda: self.add(queue))

        with concurrent.futures.ThreadPoolExecutor(CALLERS) as pool:
            list(pool.map(add, range(CALLERS)))


class Celery(Peer):
    def __init__(self, address: str) -> None:
        import celery

        self.library = celery
        self.app = celery.Celery(broker=f"redis://{address}")
        self.app.conf.update(
            broker_pool_limit=CALLERS,
            task_acks_late=True,
            task_ignore_result=True,
        )
        self.task = self.app.task(name="job")(handle)

    def add(self, queue: str) -> None:
        self.task.apply_async((DATA,), queue=queue)

    def add_batch(self, queue: str) -> None:
        self.library.group(map(self.task.s, BATCH)).apply_async(queue=queue)

    @contextlib.contextmanager
    def work(self, queue: str, concurrency: int, done: Callable[[], None]) -> Iterator[None]:
        """Celery reports no acknowledgements, so a job counts when its handler has returned."""
        from celery.contrib.testing.worker import start_worker
        from celery.signals import task_postrun

        def count(**_facts: object) -> None:
            done()

        task_postrun.connect(count)
        options = {"pool": "threads", "perform_ping_check": False, "shutdown_timeout": PATIENCE_S}
        with start_worker(self.app, concurrency, queues=[queue], **options):
            yield
        task_postrun.disconnect(count)


class Dramatiq(Peer):
    def __init__(self, address: str) -> None:
        import dramatiq
        from dramatiq.brokers.redis import RedisBroker

        self.library = dramatiq
        # A broker serves one worker. Its pool has a connection for each thread.
        url = f"redis://{address}?max_connections={2 * CALLERS}"
        self.actors = {
            queue: dramatiq.actor(handle, queue_name=queue, broker=RedisBroker(url=url))
            for queue in "abc"
        }

    def add(self, queue: str) -> None:
        self.actors[queue].send(DATA)

    def add_batch(self, queue: str) -> None:
        actor = self.actors[queue]
        self.library.group(map(actor.message, BATCH), broker=actor.broker).run()

    @contextlib.contextmanager
    def work(self, queue: str, concurrency: int, done: Callable[[], None]) -> Iterator[None]:
        """A job counts when Redis has acknowledged its completion."""

        class Count(self.library.Middleware):
            def after_ack(self, _broker: object, _message: object) -> None:
                done()

        broker = self.actors[queue].broker
        broker.add_middleware(Count())
        worker = self.library.Worker(broker, worker_threads=concurrency)
        worker.start()
        yield
        worker.stop()


Library = Holdfast | Celery | Dramatiq


@contextlib.contextmanager
def measure(load: str, jobs: int) -> Iterator[None]:
    begin, cpu = time.monotonic(), time.process_time()
    yield
    rate = jobs / (time.monotonic() - begin)
    print(json.dumps([load, rate, (time.process_time() - cpu) * 1e6 / jobs]))


def work(library: Library, queue: str, jobs: int, concurrency: int) -> None:
    finished, done = threading.Event(), itertools.count(1)

    def count() -> None:
        if next(done) == jobs:
            finished.set()

    # The start of the worker is measured, and its end is not.
    with contextlib.ExitStack() as running, measure(f"work, concurrency {concurrency}", jobs):
        running.enter_context(library.work(queue, concurrency, count))
        if not finished.wait(PATIENCE_S):
            raise SystemExit(f"the jobs were not done within {PATIENCE_S} s")


def add_paced(library: Library, jobs: int, start: float) -> None:
    repeat(WARM_UP_JOBS, lambda: library.add("a"))
    # If the warm-up has taken too long, it keeps its part of a later second.
    time.sleep(max(start - time.time(), (start - time.time()) % 1))
    begin, cpu, latencies = time.monotonic(), time.process_time(), []
    for second in range(1, jobs + 1):
        sent = time.monotonic()
        library.add("a")
        latencies.append(time.monotonic() - sent)
        time.sleep(max(begin + second - time.monotonic(), 0))
    cpu_s = (time.process_time() - cpu) / jobs
    print(json.dumps([statistics.median(latencies) * 1e6, cpu_s * 1e6]))


def main(library: Library, jobs: int) -> None:
    repeat(WARM_UP_JOBS, lambda: library.add("a"))
    with measure("enqueue, one at a time", jobs // 10):
        repeat(jobs // 10, lambda: library.add("a"))
    with measure("enqueue, 100 at a time", jobs):
        library.add_concurrently("b", jobs)
    with measure("enqueue, batches of 1,000", jobs):
        repeat(jobs // len(BATCH), lambda: library.add_batch("c"))
    work(library, "b", jobs, 10)
    work(library, "c", jobs, 100)


if __name__ == "__main__":
    kind = {"holdfast": Holdfast, "celery": Celery, "dramatiq": Dramatiq}[sys.argv[1]]
    if len(sys.argv) > 4:
        add_paced(kind(sys.argv[2]), int(sys.argv[3]), float(sys.argv[4]))
    else:
        main(kind(sys.argv[2]), int(sys.argv[3]))
