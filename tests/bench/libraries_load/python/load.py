"""The part of Python's programs that is the same for each library. ../jobs.py has the contract."""

import json
import mmap
import os
import struct
import sys
import threading
import time
from collections.abc import Callable, Iterator
from typing import Any

Data = dict[str, Any]
# Takes the queue, the jobs' numbers, the width and the gap. Returns the ms of each call.
AddSingly = Callable[[str, Iterator[int], int, int], list[float]]

QUEUE = os.environ["QUEUE"]
_PAD = "x" * 60
if QUEUE:
    _runs = mmap.mmap(os.open(os.environ["RUNS"], os.O_RDWR), 0)
    _delays = mmap.mmap(os.open(os.environ["DELAYS"], os.O_RDWR), 0)


def now_ms() -> float:
    return time.monotonic() * 1000


def job(number: int, sent_ms: float = 0) -> Data:
    return {"i": number, "t": sent_ms, "pad": _PAD}


def ran(data: Data) -> None:
    if data["t"]:
        struct.pack_into("<d", _delays, 8 * data["i"], now_ms() - data["t"])
    if data["pad"] == _PAD:
        _runs[data["i"]] += 1


def worker_options() -> dict[str, int]:
    return {name.lower(): value
            for name in ("CONCURRENCY", "PREFETCH") if (value := int(os.environ[name]))}


def on_threads(add: Callable[[str, Data], object]) -> AddSingly:
    def add_singly(queue: str, numbers: Iterator[int], width: int, gap: int) -> list[float]:
        ms = []

        def caller() -> None:
            for number in numbers:
                if gap:
                    time.sleep(gap / 1000)
                begin = now_ms()
                add(queue, job(number, begin if gap else 0))
                ms.append(now_ms() - begin)

        threads = [threading.Thread(target=caller) for _ in range(width - 1)]
        for thread in threads:
            thread.start()
        caller()
        for thread in threads:
            thread.join()
        return ms

    return add_singly


def produce(add_singly: AddSingly, add_many: Callable[[str, list[Data]], object],
            count_left: Callable[[str], int]) -> None:
    for request in map(json.loads, sys.stdin):
        op, queue, first = request["op"], request["queue"], request.get("first", 0)
        numbers = range(first, first + request.get("count", 0))
        begin, ms, left = now_ms(), [], 0
        if op == "add":
            ms = add_singly(queue, iter(numbers), request["width"], request["gap"])
            assert len(ms) == len(numbers), "an enqueue failed"
        elif op == "bulk":
            for at in range(0, len(numbers), 1000):
                add_many(queue, [job(number) for number in numbers[at:at + 1000]])
        elif op == "left":
            left = count_left(queue)
        seconds = (now_ms() - begin) / 1000
        print(json.dumps({"seconds": seconds, "ms": ms, "left": left}), flush=True)
