"""A cluster to measure, and a table of the results."""

import contextlib
import os
import pathlib
import shutil
import tempfile

from tests.bench.measured import Node, bench, client
from tests.harness.ports import reserve_address
from tests.harness.wait import Failed, WaitTimeout, wait_until

QUEUE = "bench"
DEGRADED = 6  # the exit code of `cluster status` while a member is missing or behind
SETTLE_SECONDS = 5
SPREAD_SECONDS_MAX = 30


class Cluster:
    """Nodes on loopback, each in a folder of its own, until the context ends."""

    def __init__(self, binary, folder, nodes, spares=0):
        self._binary = binary
        self._folder = pathlib.Path(tempfile.mkdtemp(dir=folder))
        self._first = range(1, nodes + 1)
        self.addresses = {node: reserve_address() for node in range(1, nodes + spares + 1)}
        self.nodes = {}

    def __enter__(self):
        members = ",".join(f"{node}={self.addresses[node]}" for node in self._first)
        for node in self._first:
            self.start(node, "--initial-cluster", members)
        for node in self._first:
            self.nodes[node].await_start(lambda node=node: self._leaders(node))
        with contextlib.suppress(WaitTimeout):  # An older build may spread them differently.
            # `cluster status` fails while a shard changes its leader.
            wait_until(self._leaders_are_spread, timeout_s=SPREAD_SECONDS_MAX, ignore=Failed,
                       pause_s=0.2)
        return self

    def __exit__(self, *_):
        for process in self.nodes.values():
            process.kill()
        shutil.rmtree(self._folder, ignore_errors=True)

    def start(self, node, *flags):
        self.nodes[node] = Node(self._binary, *flags, folder=self._folder / str(node), node_id=node,
                                listen=self.addresses[node])

    def lose_disk(self, node):
        self.nodes[node].kill()
        shutil.rmtree(self.nodes[node].data)

    def client(self, node, *arguments):
        return client(self._binary, self.addresses[node], *arguments)

    def bench(self, node, scenario, *arguments):
        before = sum(self.cpu_seconds().values())
        result = bench(self._binary, self.addresses[node], scenario, "--queue", QUEUE, *arguments)
        return result | {"nodes_cpu_seconds": sum(self.cpu_seconds().values()) - before}

    def view(self, node=1):
        return client(self._binary, self.addresses[node], "cluster", "status", codes=(0, DEGRADED))

    def _leaders(self, node):
        """Of each shard, if it is known of all; for await_start."""
        leaders = self.view(node)["leaders"]
        return leaders if all(int(leader) for leader in leaders) else None

    def _leaders_are_spread(self):
        """Whether the nodes lead the shards in turn, after which no leader moves."""
        return all(int(leader) == self._first[shard % len(self._first)]
                   for shard, leader in enumerate(self.view()["leaders"]))

    def leader(self):
        """The node that leads the queue's shard."""
        number = self.client(1, "enqueue", QUEUE, "x")[0]["id"]
        leaders = self.view()["leaders"]
        return int(leaders[number % len(leaders)])

    def cpu_seconds(self):
        return {node: process.cpu_seconds() for node, process in self.nodes.items()}


class Report:
    """Rows, printed as they come."""

    def __init__(self):
        self.rows = []

    def heading(self, text, columns):
        print(f"\n{text}\n{'':26}" + "".join(f" {column:>12}" for column in columns), flush=True)

    def add(self, part, name, figures, target=""):
        self.rows.append({"part": part, "name": name, "figures": figures, "target": target,
                          "load": os.getloadavg()[0]})
        texts = ["-" if figure is None else f"{figure:,.0f}" if figure >= 100 else f"{figure:.2f}"
                 for figure in figures]
        print(f"{name:26}" + "".join(f" {text:>12}" for text in texts) + f"  {target}", flush=True)
