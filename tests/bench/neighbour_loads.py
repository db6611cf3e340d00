"""The loads of `neighbours`.

Each is a generator: it prepares, yields, makes the load that is measured, and may yield once more
before it cleans up. `size` scales a count.
"""

import collections
import concurrent.futures
import functools
import os
import re
import selectors
import subprocess
import time
from collections.abc import Callable, Iterator

from tests.bench.measured import MIB, OWN_CALLS, Failed
from tests.bench.neighbour_calls import CALLS_MAX, Calls, field, seconds
from tests.bench.neighbour_nodes import PATIENCE_S, Nodes, put
from tests.harness.wait import wait_until

Size = Callable[[int], int]
Steps = Iterator[None]


def _await(what: str, holds: Callable[[], bool]) -> None:
    wait_until(holds, what, timeout_s=PATIENCE_S)


def _await_ready(nodes: Nodes, jobs: int) -> None:
    connection = nodes.connect()
    wanted = re.compile(b"current-jobs-ready: %d\n" % jobs)
    _await("ready jobs", lambda: bool(wanted.search(connection.ask(b"stats-tube load")[-1])))


def _purge(nodes: Nodes) -> None:
    nodes.run("purge", "load")


def bodies(nodes: Nodes, size: Size, jobs: int, body_bytes: int) -> Steps:
    """Eight clients put large jobs, and then work them off."""
    request = put(os.urandom(body_bytes))

    def one(number: int) -> None:
        connection = nodes.connect("load" if number < 4 else f"load{number}")
        share = range(number, size(jobs), 8)
        for _ in share:
            _await("room for a job", lambda: connection.ask(request)[0] == b"INSERTED")
        for _ in share:
            if not connection.finish_job():
                raise Failed("a large job could not be finished")

    yield
    with concurrent.futures.ThreadPoolExecutor(8) as pool:
        list(pool.map(one, range(8)))


def half_puts(nodes: Nodes, size: Size) -> Steps:
    """Clients fall silent near the end of a large body."""
    connections = [nodes.connect() for _ in range(size(60))]
    half = put(bytes(16 * MIB))[:15 * MIB]
    yield
    for connection in connections:
        connection.send(half)
    yield


def flood(nodes: Nodes, size: Size) -> Steps:
    """A producer keeps many gRPC enqueues in flight, on four connections at a time."""
    requests = [field(1, b"load") + field(2, field(1, bytes(100)))] * min(size(250), CALLS_MAX)
    flying: collections.deque[Calls] = collections.deque()
    rounds, accepted = size(200_000) // len(requests), 0
    yield
    for _ in range(rounds):
        flying.append(Calls(nodes.addresses[1], "Enqueue", requests))
        if len(flying) == 4:
            accepted += flying.popleft().finish()
    if accepted + sum(calls.finish() for calls in flying) < rounds * len(requests):
        raise Failed("an enqueue was refused")
    yield
    _purge(nodes)


def request_ids(nodes: Nodes, size: Size) -> Steps:
    """A producer sends 1.3 million request ids. Each is remembered for 50 s."""
    request = field(1, b"load") + field(2, field(1, b"x")) + field(4, seconds(50))
    accepted, run = 0, os.urandom(4).hex().encode()
    yield
    for batch in range(size(1_300_000 // CALLS_MAX)):
        requests = [request + field(3, b"%s.%d.%d" % (run, batch, n)) for n in range(CALLS_MAX)]
        accepted += Calls(nodes.addresses[1], "Enqueue", requests).finish()
    if accepted == 0:
        raise Failed("every enqueue was refused")
    yield
    _purge(nodes)


def waiters(nodes: Nodes, size: Size) -> Steps:
    """Many gRPC reserves arrive, wait in vain on eight queues, and time out."""
    wait = field(3, seconds(min(size(15), 60)))
    requests = [field(1, b"load%d" % (n % 8) if n % 8 else b"load") + wait
                for n in range(CALLS_MAX)]
    yield
    calls = [Calls(nodes.addresses[1], "Reserve", requests)
             for _ in range(size(100_000 // CALLS_MAX))]
    if (waited := sum(some.finish() for some in calls)) < len(calls) * CALLS_MAX // 2:
        raise Failed(f"only {waited} reserves could wait")


def capped(nodes: Nodes, size: Size) -> Steps:
    """Many workers wait for a queue that allows one lease."""
    nodes.run("queue", "set", "load", "--max-reserved", 1)
    left = size(2000)
    nodes.connect().ask_all([put(b"x")] * left)
    workers = [nodes.connect() for _ in range(left)]
    yield
    with selectors.DefaultSelector() as selector:
        for worker in workers:
            selector.register(worker.socket, selectors.EVENT_READ, worker)
            worker.send(b"reserve-with-timeout %d" % PATIENCE_S)
        while left > 0:
            for key, _ in selector.select():
                if (job := key.data.reply())[0] != b"RESERVED":
                    raise Failed("a worker got no job")
                key.data.ask(b"delete " + job[1])
                left -= 1
    yield


def closes(nodes: Nodes, size: Size) -> Steps:
    """Workers that each hold a job close together."""
    workers = [nodes.connect() for _ in range(size(18_000))]
    workers[0].ask_all([put(b"x")] * len(workers))
    for worker in workers:
        worker.send(b"reserve")
    for worker in workers:
        worker.reply()
    yield
    for worker in workers:
        worker.close()
    _await_ready(nodes, len(workers))
    yield
    _purge(nodes)


def due(nodes: Nodes, size: Size, jobs: int, leased: bool) -> Steps:
    """Delays or leases end within about a second."""
    nodes.run("queue", "set", "load", "--max-attempts", 100, "--backoff-min", "1ms",
              "--backoff-max", "1ms")
    connection = nodes.connect()

    def add_batch(left_s: int) -> None:
        if leased:
            connection.ask_all([put(b"x", ttr_s=left_s)] * 500)
            nodes.run("reserve", "load", "--max", 500)
        else:
            connection.ask_all([put(b"x", delay_s=left_s)] * 500)

    # A trial with a twentieth of the jobs shows how long all of them will take.
    batches = size(jobs // 500)
    trial, begin = batches // 20 + 1, time.monotonic()
    for _ in range(trial):
        add_batch(3600)
    expected_s = (time.monotonic() - begin) / trial * batches
    _purge(nodes)
    moment = time.monotonic() + 4 + 2 * expected_s
    for _ in range(batches):
        if (left_s := int(moment - time.monotonic()) + 1) < 2:
            raise Failed("the jobs came due before all were there")
        add_batch(left_s)
    time.sleep(max(0, moment - 1 - time.monotonic()))
    yield
    _await_ready(nodes, batches * 500)
    yield
    _purge(nodes)


def kick(nodes: Nodes, size: Size) -> Steps:
    connection = nodes.connect()
    connection.ask_all([put(b"x", delay_s=3600)] * size(500_000))
    yield
    connection.ask_all([b"kick %d" % size(500_000)])
    yield
    _purge(nodes)


def list_tubes(nodes: Nodes, size: Size) -> Steps:
    """Its queues keep their jobs, so memory and disk do not return."""
    nodes.run("bench", "enqueue", "--queues", size(100_000), "--jobs", size(100_000),
              "--in-flight", 64, "--seconds", 0, *OWN_CALLS)
    yield
    nodes.connect().ask_all([b"list-tubes"] * 5)


def purge(nodes: Nodes, size: Size, body_bytes: int, watch_s: int) -> Steps:
    """The jobs are collected within seconds, and their files compacted after the next flush."""
    connection = nodes.connect()
    for _ in range(size(1000)):
        connection.ask_all([put(os.urandom(body_bytes)) for _ in range(500)])
    yield
    _purge(nodes)
    time.sleep(size(watch_s))


def slow_disk(nodes: Nodes, size: Size) -> Steps:
    """Each sync of the last node's log takes 50 ms more. Needs strace."""
    yield
    thread = nodes.processes[nodes.count].thread("log_writer")
    with subprocess.Popen(["strace", "-qq", "-o", os.devnull, "-p", str(thread), "-e",
                           "inject=fsync,fdatasync:delay_exit=50000"]) as tracer:
        time.sleep(size(10))
        if tracer.poll() is not None:
            raise Failed("strace could not attach")
        tracer.terminate()


def snapshot(nodes: Nodes, size: Size) -> Steps:
    """A new member receives a backlog."""
    nodes.connect().ask_all([put(os.urandom(1000))] * size(500_000))
    new = nodes.count + 1
    yield
    nodes.run("cluster", "add", new, nodes.addresses[new])
    nodes.start(new, "--join", nodes.addresses[1])
    nodes.await_serving(new)
    yield
    _purge(nodes)


CLUSTER_ONLY = {"slow-disk"}  # a single node has no other disk to commit on
ONCE = {"snapshot"}  # they cannot be repeated on the same cluster
BRIEF = {"half-puts", "closes", "list-tubes", "snapshot"}  # far shorter than their preparation
LOADS: dict[str, Callable[[Nodes, Size], Steps]] = {
    "16mib": functools.partial(bodies, jobs=50, body_bytes=16 * MIB),
    "1mib": functools.partial(bodies, jobs=2000, body_bytes=MIB),
    "half-puts": half_puts,
    "flood": flood,
    "request-ids": request_ids,
    "waiters": waiters,
    "capped": capped,
    "closes": closes,
    "delays": functools.partial(due, jobs=500_000, leased=False),
    "leases": functools.partial(due, jobs=200_000, leased=True),
    "kick": kick,
    "list-tubes": list_tubes,
    "purge": functools.partial(purge, body_bytes=10, watch_s=5),
    "compaction": functools.partial(purge, body_bytes=1000, watch_s=30),
    "slow-disk": slow_disk,
    "snapshot": snapshot,
}
