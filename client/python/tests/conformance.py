"""The Python client's part in the conformance suite of tests/clients, which describes it.

conformance.py ROLE ENDPOINTS QUEUE

With ENQUEUE_FORM=async, lone jobs come from an AsyncClient. With WITHOUT_H2, streams use gRPC.
"""

from __future__ import annotations

import asyncio
import contextlib
import dataclasses
import json
import logging
import os
import sys
import threading
import time
from collections.abc import Iterable
from typing import Any

from conformance_endings import act_out
from conformance_features import IS_ASYNC, drive, hoard, pair, plain, say, serve
from conformance_warnings import warn

from holdfast_queue import (
    AsyncClient,
    Client,
    Event,
    FakeHoldfast,
    Job,
    RetryPolicy,
    Skip,
    Unavailable,
    Worker,
)

TWO_ERRORS = [OSError("first"), OSError("second")]
WORKERS = {"serve": serve, "plain": plain, "pair": pair, "endings": act_out, "hoard": hoard}
SLOW_S = 3.0  # longer than the suite's lease


def throw(error: BaseException, cause: BaseException | None = None) -> None:
    raise error from cause


async def fail_later(job: Job) -> None:
    raise RuntimeError("later")


# The kinds of tests/clients/endings.py.
ENDINGS = {
    "hang": lambda job: threading.Event().wait(),
    "give_up": lambda job: job.cancelled.wait(),
    # A traceback quotes the next line, so it must not have the word that the suite looks for.
    "caused": lambda job: throw(RuntimeError("outer"), KeyError("INNER".lower())),
    "garbled": lambda job: throw(RuntimeError("garbled \ud800" + "x" * (80 << 20))),
    "exit_process": lambda job: sys.exit(0),
    "overflow": lambda job: ENDINGS[job.data["kind"]](job),
    "no_memory": lambda job: bytes(1 << 60),
    "several": lambda job: throw(ExceptionGroup("", TWO_ERRORS)),  # noqa: F821
    "future": fail_later,
    "generator": lambda job: (yield),
}


def enqueue(client: Client, queue: str, lines: Iterable[str]) -> None:
    def added(n: int, future: Any) -> None:
        if future.exception() is None:
            say("added", n=n, id=str(future.result()))

    for line in lines:
        data = json.loads(line)
        future = client.submit(queue, data, timeout=60)
        future.add_done_callback(lambda future, n=data["n"]: added(n, future))
    client.flush(60)


async def enqueue_async(client: AsyncClient, queue: str) -> None:
    async def add(data: Any) -> None:
        say("added", n=data["n"], id=str(await client.enqueue(queue, data)))

    tasks = []
    while line := await asyncio.to_thread(sys.stdin.readline):
        tasks.append(asyncio.create_task(add(json.loads(line))))
    await asyncio.gather(*tasks)


def cycle(client: Client, lines: Iterable[str]) -> None:
    for data in map(json.loads, lines):
        client.enqueue(data["queue"], data)
        (job,) = client.reserve(data["queue"])
        client.delete(job)
        say("done", n=job.data["n"])


def handle(job: Job) -> Any:
    say("start", n=job.data["n"], attempt=job.attempt)
    kind = job.data["kind"]
    if kind in ENDINGS:
        return ENDINGS[kind](job)
    time.sleep(SLOW_S if kind == "slow" else job.data["ms"] / 1000)
    if kind == "poison" or (kind == "fail_once" and job.attempt == 1):
        raise RuntimeError(f"{kind} in attempt {job.attempt}")
    # The work is complete, even if the worker has had doubts about its lease during a failover.
    return Skip() if job.cancelled.is_set() else None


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


def connect(endpoints: str) -> Client:
    if endpoints == "environment":
        return Client.from_environment(timeout=60)
    return Client(endpoints, timeout=60)


def main() -> None:
    role, endpoints, queue = sys.argv[1:]
    if os.environ.get("WITHOUT_H2"):
        sys.modules["h2"] = None
    if role != "warn":  # Warnings must be visible with default logging.
        logging.basicConfig(format=f"%(asctime)s {role}: %(message)s", level=logging.INFO)
    with connect(endpoints) as client:
        if role == "fake":
            simulate(FakeHoldfast(), queue)
        elif role == "enqueue" and IS_ASYNC:
            asyncio.run(enqueue_async(AsyncClient(client), queue))
        elif role == "enqueue":
            enqueue(client, queue, sys.stdin)
        elif role == "cycle":
            cycle(client, sys.stdin)
        elif role in WORKERS:
            WORKERS[role](client, queue)
        elif role == "drive":
            drive(client, queue, sys.stdin)
        elif role == "warn":
            warn(client, sys.stdin)
        elif role == "unique":
            added = client.enqueue_with_result(queue, b"", dedup_key="key")
            print(json.dumps({"id": added.id, "duplicate": added.duplicate}))
        else:
            timeout = 2 if role == "hurry" else 0
            worker = Worker(client, concurrency=8, on_event=report, timeout=timeout)
            if timeout:
                worker.options = dataclasses.replace(worker.options, grace=0.5)
            worker.job(queue)(handle)
            worker.run()


if __name__ == "__main__":
    main()
