"""Checks that a library goes straight to the leader: direct.py HOLDFAST PROGRAM...

It runs the programs of the conformance suite, and gives them the address of only one node.
With HOLDFAST_DIRECT_CALLS=N, it instead counts how many of a new client's N calls are forwarded.
"""

import collections
import contextlib
import itertools
import math
import os
import re
import sys
import urllib.request

from tests.clients.programs import Program
from tests.harness import ports
from tests.harness.cluster import Cluster
from tests.harness.node import Node
from tests.harness.wait import PATIENCE_S, wait_until

SHARDS, SHARD = 2, 1
WAIT = ("--wait", "--wait-timeout", PATIENCE_S)
ROUND = 60  # jobs. Each takes three commands: an enqueue, a reserve and a delete
LONG_MS = 2500  # of a job that runs while its worker moves
MEASURED_NODES, MEASURED_SHARDS, MEASURED_QUEUES = 6, 16, 64


class AdvertisingNode(Node):
    def __init__(self, binary, *flags, wrong=None, **settings):
        super().__init__(binary, *flags, advertise_client=wrong or settings["listen"],
                         listen_http="127.0.0.1:0", min_free_bytes="64MiB", **settings)


class Traffic:
    """A producer and a worker that know only the first of `nodes`."""

    def __init__(self, command, nodes, queue):
        self.nodes = list(nodes)
        self.producer = Program(command, "enqueue", nodes[0].address, queue, None)
        self.worker = Program(command, "work", nodes[0].address, queue, None)
        self.sent = 0

    def close(self):
        self.producer.kill()
        self.worker.kill()

    def send(self, ms=0):
        """Returns when the job has started, so that no two jobs share a command."""
        n, self.sent = self.sent, self.sent + 1
        self.producer.write({"n": n, "kind": "ok", "ms": ms})
        wait_until(lambda: n in numbers(self.worker, "start"), f"job {n} to start", pause_s=0.002)

    def forwarded_in_round(self):
        before = sum(map(forwarded, self.nodes))
        for _ in range(ROUND):
            self.send()
        return sum(map(forwarded, self.nodes)) - before

    def await_direct(self):
        wait_until(lambda: self.forwarded_in_round() < 0.01 * 3 * ROUND, "direct calls")

    def finish(self):
        """Every job was added once, and ran once to its end."""
        self.producer.end_of_input()
        assert self.producer.end(PATIENCE_S) == 0
        self.worker.ask_to_stop()
        assert self.worker.end(PATIENCE_S) == 0
        once = collections.Counter(range(self.sent))
        assert numbers(self.producer, "added") == once
        assert numbers(self.worker, "start") == once
        assert numbers(self.worker, "done") == once


def numbers(program, event):
    return collections.Counter(one["n"] for one in list(program.events) if one["event"] == event)


def forwarded(node):
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    with opener.open(f"http://{node.ports()['http']}/metrics", timeout=PATIENCE_S) as response:
        text = response.read().decode()
    return int(re.search(r"^holdfast_forwarded_commands_total (\d+)$", text, re.M)[1])


def queue_in_shard(node):
    for name in (f"direct-{n}" for n in itertools.count()):
        if int(node.cli("enqueue", name, "x").stdout) % SHARDS == SHARD:
            node.cli("purge", name)
            return name
    raise AssertionError


def check_following(holdfast, command):
    with Cluster(holdfast, 4, node_class=AdvertisingNode, shards=SHARDS, replicas=3) as cluster:
        first = cluster[0]
        first.cli("cluster", "placement", *WAIT)
        queue = queue_in_shard(first)

        def leader():
            return first.ask("cluster", "placement")["shards"][SHARD]["leader"]

        def keep_away_from(node):
            others = ",".join(str(other) for other in range(1, 5) if other != node)
            first.cli("cluster", "place", SHARD, others, *WAIT)

        keep_away_from(1)
        with contextlib.closing(Traffic(command, cluster, queue)) as traffic:
            traffic.await_direct()
            old = wait_until(leader)
            traffic.send(LONG_MS)
            keep_away_from(old)
            traffic.await_direct()

            # The node that the programs have followed stops.
            keep_away_from(1)
            traffic.await_direct()
            followed = cluster[wait_until(leader) - 1]
            traffic.nodes.remove(followed)
            followed.stop()
            traffic.forwarded_in_round()
            traffic.finish()
        counts = first.ask("queue", "get", queue)["counts"]
        assert (counts["ready"], counts["reserved"], counts["total_timeouts"]) == (0, 0, 0), counts


def check_wrong_address(holdfast, command):
    """Another cluster answers at the advertised address, and then nobody does."""
    with (AdvertisingNode(holdfast, listen=ports.reserve_address()) as stranger,
          Cluster(holdfast, node_class=AdvertisingNode, wrong=stranger.address,
                  shards=1) as cluster):
        # Node 1 is the preferred leader.
        cluster[0].cli("cluster", "transfer", 1)

        def run():
            with contextlib.closing(Traffic(command, cluster.nodes[::-1], "astray")) as traffic:
                assert traffic.forwarded_in_round() >= ROUND
                traffic.finish()

        run()
        assert "astray" not in stranger.cli("queue", "list").stdout
        stranger.kill()
        run()


def measure(holdfast, command, calls):
    """One new client enqueues, reserves and deletes a job in each of many queues in turn."""
    jobs = math.ceil(calls / 3)
    with (Cluster(holdfast, MEASURED_NODES, node_class=AdvertisingNode, shards=MEASURED_SHARDS,
                  replicas=3) as cluster, contextlib.ExitStack() as stack):
        first = cluster[0]
        first.cli("cluster", "placement", *WAIT)
        wait_until(lambda: all(shard["preferred_leader"] in (0, shard["leader"])
                               for shard in first.ask("cluster", "placement")["shards"]))
        # Each new leader costs further forwarded calls, so the leaders must stay where they are.
        first.cli("cluster", "set", "--balance", "off")
        before = sum(map(forwarded, cluster))
        program = Program(command, "cycle", first.address, "none", None)
        stack.callback(program.kill)
        for rounds, begin in enumerate(range(0, jobs, MEASURED_QUEUES), 1):
            end = min(begin + MEASURED_QUEUES, jobs)
            for n in range(begin, end):
                program.write({"n": n, "queue": f"many-{n % MEASURED_QUEUES}"})
            wait_until(lambda end=end: len(program.events) == end or not program.running())
            assert numbers(program, "done") == collections.Counter(range(end))
            if rounds.bit_count() == 1 or end == jobs:
                count = sum(map(forwarded, cluster)) - before
                print(f"{count} of {3 * end} calls forwarded: {count / (3 * end):.2%}", flush=True)
    assert count < 0.01 * 3 * jobs, "1 % or more of the calls were forwarded"


def check(holdfast, command):
    if calls := os.environ.get("HOLDFAST_DIRECT_CALLS"):
        measure(holdfast, command, int(calls))
        return
    check_following(holdfast, command)
    check_wrong_address(holdfast, command)


if __name__ == "__main__":
    check(sys.argv[1], sys.argv[2:])
