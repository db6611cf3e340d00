"""The loads of tests/bench/replays for Python: replays_load.py ADDRESS LOADS

Prints the milliseconds for one workflow of each load, and fails if a result is wrong.
"""

import concurrent.futures
import functools
import json
import sys
import time
from typing import Any

from holdfast_queue import Client, Worker

CONCURRENCY = 32


async def increment(value: int) -> int:
    return value + 1


async def child(job: Any) -> int:
    return await increment(job.data)


async def parent(job: Any) -> Any:
    kind, size = job.data
    if kind == "map":
        return (await job.map("child", range(size)))[-1]
    value = 0
    for i in range(size):
        if kind == "steps":
            value = await job.step(f"step-{i}", functools.partial(increment, value))
        else:
            value = await job.call("child", value)
    return value


def measure(hf: Client, kind: str, size: int, together: int, times: int) -> dict[str, float]:
    def run(_: int) -> Any:
        return hf.enqueue_and_wait("parent", [kind, size], timeout="5m")

    with concurrent.futures.ThreadPoolExecutor(together) as pool:
        cpu, began = time.process_time(), time.monotonic()
        for _ in range(times):
            assert set(pool.map(run, range(together))) == {size}
    scale = 1000 / (together * times)
    return {"cpu": (time.process_time() - cpu) * scale, "wall": (time.monotonic() - began) * scale}


def main() -> None:
    with Client(sys.argv[1]) as hf:
        worker = Worker(hf, concurrency=CONCURRENCY)
        worker.job("parent")(parent)
        worker.job("child")(child)
        with worker:
            measure(hf, "children", 3, CONCURRENCY, 1)
            for load in json.loads(sys.argv[2]):
                print(json.dumps(measure(hf, *load)))


if __name__ == "__main__":
    main()
