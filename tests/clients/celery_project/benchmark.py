"""Measures Celery on Holdfast, Redis and RabbitMQ, which take turns in each round.

    benchmark.py HOLDFAST [--rounds 5] [--tasks 3000] [--only BROKER...]

lone: one thread calls delay(). drain: one prefork worker with two children, acks_late and Celery's
default prefetch runs that backlog of empty tasks. Results are ignored. It prints the median rates,
and the median of each round's ratio to Holdfast with as many nodes.
"""

import argparse
import contextlib
import pathlib
import statistics
import time

from case import Shop
from redis_server import CACHE, install_redis, redis_server

from tests.bench.libraries_load.servers import isolate
from tests.bench.replicated_load import clusters, install
from tests.harness.cluster import Cluster
from tests.harness.process import temporary_folder
from tests.harness.wait import wait_until

WARM_UP = 200


@contextlib.contextmanager
def holdfast(binary, size):
    with Cluster(binary, size) as cluster:
        yield {"broker_url": f"holdfast://{cluster.endpoints}"}


@contextlib.contextmanager
def redis(*flags):
    with redis_server(*flags) as url:
        yield {"broker_url": url}


@contextlib.contextmanager
def rabbitmq():
    with temporary_folder() as folder, contextlib.ExitStack() as stack:
        clusters.RabbitMq(clusters.Site(None, CACHE, None), pathlib.Path(folder), stack).start()
        yield {"broker_url": f"amqp://{clusters.ADDRESSES[0]}", "task_default_queue_type": "quorum",
               "broker_transport_options": {"confirm_publish": True}}


# Each has its start, and the broker with which it is compared.
BROKERS = {
    "holdfast": (lambda binary: holdfast(binary, 1), "holdfast"),
    "redis-synced": (lambda _: redis("--appendonly", "yes", "--appendfsync", "always"), "holdfast"),
    "redis-unsynced": (lambda _: redis(), "holdfast"),
    "holdfast-3": (lambda binary: holdfast(binary, 3), "holdfast-3"),
    "rabbitmq-3": (lambda _: rabbitmq(), "holdfast-3"),
}


def measure(settings, tasks):
    """Returns the two rates."""
    if not settings["broker_url"].startswith("holdfast"):
        settings = {**settings, "broker_transport": None}
    with Shop("127.0.0.1", result_backend=None, task_ignore_result=True, **settings) as shop:
        for number in range(WARM_UP):
            shop["run"].delay(number)
        began = time.perf_counter()
        for number in range(tasks):
            shop["run"].delay(number)
        lone = tasks / (time.perf_counter() - began)
        worker = shop.worker("-l", "warning", wait=False)
        runs = shop.folder / "runs"
        wait_until(lambda: runs.read_bytes().count(b"\n") >= WARM_UP + tasks, ignore=OSError,
                   timeout_s=600, pause_s=0.5)
        worker.stop()
        times = sorted(one["time"] for one in shop.runs())
        return lone, tasks / (times[WARM_UP + tasks - 1] - times[WARM_UP - 1])


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("holdfast")
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("--tasks", type=int, default=3000)
    parser.add_argument("--only", nargs="+", choices=BROKERS, default=list(BROKERS))
    options = parser.parse_args()
    install_redis()
    if "rabbitmq-3" in options.only:
        install.server(CACHE, "rabbitmq")
    if not isolate():
        raise SystemExit("the benchmark needs its own network namespace")
    rates = {name: [] for name in options.only}
    for _ in range(options.rounds):
        for name in rates:
            with BROKERS[name][0](options.holdfast) as settings:
                rates[name].append(measure(settings, options.tasks))
    print("| broker | lone, tasks/s | Holdfast's ratio | drain, tasks/s | Holdfast's ratio |")
    for name, rounds in rates.items():
        pairs = list(zip(rates.get(BROKERS[name][1], rounds), rounds, strict=True))
        cells = [f"{statistics.median(one[n] for one in rounds):,.0f} | "
                 f"{statistics.median(ours[n] / one[n] for ours, one in pairs):.2f}"
                 for n in (0, 1)]
        print(f"| {name} | {' | '.join(cells)} |")


if __name__ == "__main__":
    main()
