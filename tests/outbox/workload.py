"""The transactions of the chaos run, and the check of the jobs that they gave."""

import collections
import time
from collections.abc import Iterable

import psycopg
from holdfast_queue.outbox import Outbox

from tests.harness.wait import wait_until

# Producer p runs the numbers n with n % PRODUCERS == p, so a group's transactions never overlap.
PRODUCERS = 4
QUEUES = ("first", "second", "third")


def queue_of(n: int) -> str:
    return QUEUES[n % len(QUEUES)]


def group_of(n: int) -> int | None:
    return n % (2 * PRODUCERS) if n % 7 < 4 else None


def rolls_back(n: int) -> bool:
    return n % 10 == 9


def produce(url: str, numbers: Iterable[int], pause_s: float = 0) -> dict[int, float]:
    """Runs a transaction for each number. Returns the time just before each COMMIT."""
    outbox, times, connection = Outbox(), {}, None
    for n in numbers:
        if connection is None or connection.closed:
            connection = wait_until(lambda: psycopg.connect(url), ignore=psycopg.OperationalError)
        # The window is too short to hide a duplicate.
        key = {"dedup_key": str(n), "dedup_window": "1ms"} if n % 11 < 3 else {}
        try:
            outbox.enqueue(connection, queue_of(n), n, group=group_of(n), lease="5s", **key)
            connection.execute("INSERT INTO orders VALUES (%s)", [n])
            times[n] = time.monotonic()
            (connection.rollback if rolls_back(n) else connection.commit)()
        except psycopg.OperationalError:
            connection.close()  # The table `orders` tells whether it has committed.
        if pause_s:
            time.sleep(pause_s)
    connection.close()
    return times


def violations(committed: set[int], jobs: Iterable[tuple[int, int]]) -> list[str]:
    """jobs: each job's id and number. A job that was handed out twice is still one job."""
    in_order = [n for _, n in sorted(set(jobs))]
    counts = collections.Counter(in_order)
    found = [f"{n} has no job" for n in committed - counts.keys()]
    found += [f"{n} did not commit" for n in counts.keys() - committed]
    found += [f"{n} has {count} jobs" for n, count in counts.items() if count > 1]
    latest: dict[tuple[str, int], int] = {}
    for n in in_order:
        if (group := group_of(n)) is not None:
            if latest.get((queue_of(n), group), n) > n:
                found.append(f"{n} was overtaken")
            latest[queue_of(n), group] = n
    return found
