"""Sends tasks, countdowns and chords to three nodes, first without faults and then with them.

    chaos.py HOLDFAST [--tasks 5000] [--seed N]

Leaders are killed and frozen, and workers are killed and restarted. No task may be lost or run
early, and the workers must go on within 15 s. Without faults, each task must run exactly once.
"""

import argparse
import collections
import concurrent.futures
import itertools
import os
import random
import signal
import sys
import threading
import time

from case import Shop
from celery import chord
from redis_server import redis_server

from tests.harness.cluster import Cluster
from tests.harness.wait import wait_until

LEASE_S = 2
RECOVERY_S = 15
RATE = 30  # tasks a second, so that they span many faults
POOLS = ("prefork", "prefork", "threads")
FAULTS = ("killed leader", "killed worker", "frozen leader", "stopped worker")


def produce(shop, count, rng, rate):
    """Returns the earliest start of each task. An error of delay() fails the run."""
    due, began, run = {}, time.monotonic(), shop["run"]
    shop.app.set_current()
    while len(due) < count:
        time.sleep(max(began + len(due) / rate - time.monotonic(), 0))
        name, draw = f"task {len(due)}", rng.random()
        if draw < 0.05:
            parts = [f"{name} part {number}" for number in range(4)]
            due.update(dict.fromkeys([*parts, name], time.time()))
            chord([run.si(part, 0.01) for part in parts], run.si(name)).delay()
        else:
            countdown = rng.uniform(0, 10) if draw < 0.4 else 0
            due[name] = time.time() + countdown
            run.apply_async([name, rng.choice([0, 0.02, 0.2])], countdown=countdown)
    return due


def judge(shop, due):
    """Returns how many runs were repeats."""
    wait_until(lambda: set(shop.names()) >= due.keys(), "every task", timeout_s=180, pause_s=1)
    shop.wait_until_empty()
    assert not shop.jobs("buried")
    early = [one for one in shop.runs() if one["time"] < due[one["name"]]]
    assert not early, early
    return len(shop.runs()) - len(due)


def calm(shop, count, rng):
    workers = [shop.worker("-P", pool, "-c", "4") for pool in POOLS]
    due = {"long countdown": time.time() + 10 * LEASE_S, "long run": time.time()}
    shop["run"].apply_async(["long countdown"], countdown=10 * LEASE_S)
    shop["run"].delay("long run", 10 * LEASE_S)
    due |= produce(shop, count, rng, 4 * RATE)
    repeats = judge(shop, due)
    print(f"without faults: {len(due)} tasks, {repeats} repeats", flush=True)
    assert repeats == 0 and all(worker.running() for worker in workers)


def disturb(shop, cluster, workers, rng, done):
    """Returns each fault with its time. A node's fault outlasts the time for the recovery."""
    faults = []
    for kind in itertools.cycle(FAULTS):
        if done.wait(2):
            return faults
        if kind.endswith("worker"):
            worker = rng.choice(workers)
            worker.kill() if kind == "killed worker" else worker.stop()
            worker.start()
            faults.append((kind, time.time(), 2))
            done.wait(5)
            continue
        shard = shop.hf.call("GetQueue", name=shop.queue()).shard
        leader = cluster[cluster[0].ask("cluster", "status")["leaders"][shard] - 1]
        leader.kill() if kind == "killed leader" else leader.signal(signal.SIGSTOP)
        began = time.time()
        done.wait(RECOVERY_S + 2)
        faults.append((kind, began, time.time() - began))
        leader.signal(signal.SIGCONT) if leader.running() else leader.start()
        cluster.wait_ready()


def stormy(shop, cluster, count, rng):
    """With one slot each, all workers are needed, so each worker's own pause shows."""
    workers = [shop.worker("-P", pool, "-c", "1", SHOP_WORKER=str(number))
               for number, pool in enumerate(POOLS)]
    done = threading.Event()
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        disturbing = pool.submit(disturb, shop, cluster, workers, random.Random(rng.random()), done)
        try:
            due = produce(shop, count, rng, RATE)
        finally:
            done.set()
    faults, repeats, runs = disturbing.result(), judge(shop, due), shop.runs()
    pauses = collections.defaultdict(list)
    for (kind, began, length), worker in itertools.product(faults, range(len(workers))):
        if kind.endswith("leader") and length > RECOVERY_S:
            times = [one["time"] for one in runs if one["worker"] == str(worker)]
            times = [began, *sorted(t for t in times if began < t < began + length), began + length]
            pauses[kind].append(max(later - t for t, later in itertools.pairwise(times)))
    print(f"with {dict(collections.Counter(fault[0] for fault in faults))}: {len(due)} tasks, "
          f"none lost or early, {repeats} repeats")
    print("longest pause of a worker:", {kind: f"{max(s):.1f} s" for kind, s in pauses.items()})
    assert pauses and max(map(max, pauses.values())) < RECOVERY_S
    assert len(shop.app.control.ping(timeout=30, limit=len(workers))) == len(workers)


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("holdfast")
    parser.add_argument("--tasks", type=int, default=5000)
    parser.add_argument("--seed", type=int, default=random.randrange(10**6))
    options = parser.parse_args()
    print("seed", options.seed, flush=True)
    rng = random.Random(options.seed)
    with Cluster(options.holdfast) as cluster, redis_server() as redis:
        with Shop(cluster.endpoints, f"lease={LEASE_S}", result_backend=redis) as shop:
            calm(shop, options.tasks, rng)
        with Shop(cluster.endpoints, "lease=20", result_backend=redis) as shop:
            stormy(shop, cluster, options.tasks, rng)


if __name__ == "__main__":
    main()
    sys.stdout.flush()
    os._exit(0)  # The finalizers of Celery's results would look for Redis, and print tracebacks.
