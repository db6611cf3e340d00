"""The Python client's part in the conformance suite of tests/clients, which describes it.

conformance.py enqueue|work|cycle|fake ENDPOINTS QUEUE
"""

from __future__ import annotations

import contextlib
import json
import logging
import sys
import threading
import time
from collections.abc import Iterable
from typing import Any

from holdfast_queue import Client, Event, FakeHoldfast, Job, RetryPolicy, Unavailable, Worker

SLOW_S = 3.0  # longer than the suite's lease

_output = threading.Lock()


def say(event: str, **facts: Any) -> None:
    with _output:
        print(json.dumps({"event": event, **facts}), flush=True)


def enqueue(client: Client, queue: str, lines: Iterable[str]) -> None:
    def added(n: int, future: Any) -> None:
        if future.exception() is None:
            say("added", n=n, id=str(future.result()))

    for line in lines:
        data = json.loads(line)
        future = client.submit(queue, data, timeout=60)
        future.add_done_callback(lambda future, n=data["n"]: added(n, future))
    client.flush(60)


def cycle(client: Client, lines: Iterable[str]) -> None:
    for data in map(json.loads, lines):
        client.enqueue(data["queue"], data)
        (job,) = client.reserve(data["queue"])
        client.delete(job)
        say("done", n=job.data["n"])


def handle(job: Job) -> None:
    say("start", n=job.data["n"], attempt=job.attempt)
    kind = job.data["kind"]
    time.sleep(SLOW_S if kind == "slow" else job.data["ms"] / 1000)
    if kind == "poison" or (kind == "fail_once" and job.attempt == 1):
        raise RuntimeError(f"{kind} in attempt {job.attempt}")


def report(event: Event) -> None:
    names = {"done": "done", "failed": "failed", "buried": "failed", "lease_lost": "lost"}
    if event.job is not None and event.kind in names:
        say(names[event.kind], n=event.job.data["n"], attempt=event.job.attempt)


def simulate(fake: FakeHoldfast, queue: str) -> None:
    fake.update_queue(queue, retry_policy=RetryPolicy(8, backoff_min=0.1, backoff_max=1))
    worker = Worker(fake)

    @worker.job(queue)
    def attempt(job: Job) -> None:
        n, kind = job.data["n"], job.data["kind"]
        say("start", n=n)
        if kind == "slow" and job.attempt == 1:
            fake.expire_lease(job)
        fails = kind == "poison" or (kind == "fail_once" and job.attempt == 1)
        say("failed" if fails else "lost" if job.cancelled.is_set() else "done", n=n)
        if fails:
            raise RuntimeError(kind)

    for data in map(json.loads, sys.stdin):
        fake.disconnect()
        with contextlib.suppress(Unavailable):
            fake.enqueue(queue, data)
        fake.connect()
        say("added", n=data["n"], id=fake.enqueue(queue, data))
        while fake.drain(worker, retry=True):
            fake.advance(1)
    say("counts", **vars(fake.get_queue(queue).counts))


def main() -> None:
    role, endpoints, queue = sys.argv[1:]
    logging.basicConfig(format=f"%(asctime)s {role}: %(message)s", level=logging.INFO)
    with Client(endpoints, on_event=report) as client:
        if role == "fake":
            simulate(FakeHoldfast(), queue)
        elif role == "enqueue":
            enqueue(client, queue, sys.stdin)
        elif role == "cycle":
            cycle(client, sys.stdin)
        else:
            worker = Worker(client, concurrency=8, on_event=report)
            worker.job(queue)(handle)
            worker.run()


if __name__ == "__main__":
    main()
