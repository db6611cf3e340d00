"""Runs Django's transactions on MariaDB while applications and nodes are killed.

Every commit must have its job, and no job may run before its commit. A job may run after a rollback
only if its enqueue failed, or its process was killed before the cluster had the cancellation.
"""

import argparse
import collections
import contextlib
import pathlib
import random
import sys

import pymysql

from tests.harness import ports
from tests.harness.cluster import Cluster
from tests.harness.mariadb import MariaDb
from tests.harness.process import Process

FAULTS = ("application", "cluster", "application", "node") * 3
PATIENCE_S = 300


class Chaos:
    def __init__(self, stack: contextlib.ExitStack, holdfast: str, seed: int) -> None:
        self.stack, self.seed, self.dice = stack, seed, random.Random(seed)
        port = stack.enter_context(MariaDb()).port
        self.sql = pymysql.connect(host=ports.HOST, port=port, user="test", database="shop",
                                   autocommit=True).cursor()
        self.sql.execute("CREATE TABLE orders (name varchar(40) PRIMARY KEY) ENGINE InnoDB")
        self.cluster = stack.enter_context(Cluster(holdfast, shards=1))
        path = self.cluster.folder / "journal"
        self.journal = stack.enter_context(path.open("w+"))
        self.unread = ""
        self.events: dict[str, set[str]] = collections.defaultdict(set)
        self.env = {"DJANGO_SETTINGS_MODULE": "orders.settings", "MARIADB_PORT": str(port),
                    "HOLDFAST_ENDPOINT": self.cluster.endpoints, "JOURNAL": str(path)}
        self.worker = self.manage("holdfast_worker")
        self.shops: dict[int, Process] = {}
        self.killed: set[str] = set()

    def manage(self, *arguments: str) -> Process:
        return self.stack.enter_context(Process([sys.executable, "-m", "django", *arguments],
                                                env=self.env, cwd=pathlib.Path(__file__).parent))

    def read(self, event: str) -> set[str]:
        *lines, self.unread = (self.unread + self.journal.read()).split("\n")
        for kind, name in map(str.split, lines):
            self.events[kind].add(name)
        return self.events[event]

    def reach(self, event: str, count: int) -> None:
        self.shops[max(self.shops)].wait_until(lambda: len(self.read(event)) >= count,
                                               f"{count} times {event}", timeout_s=PATIENCE_S)

    def start_shop(self) -> None:
        number = len(self.shops) + len(self.killed) + 1
        code = f"from orders import shop; shop.serve({number}, {self.seed})"
        self.shops[number] = self.manage("shell", "-c", code)
        self.reach("started", number)

    def inject(self, fault: str) -> None:
        if fault == "application":
            number = self.dice.choice(list(self.shops))
            self.shops.pop(number).kill()
            self.killed.add(str(number))
            self.start_shop()
            return
        nodes = self.dice.sample(self.cluster.nodes, 1 if fault == "node" else 3)
        for node in nodes:
            node.kill()
        event, more = ("ended", 50) if fault == "node" else ("unreachable", 3)
        self.reach(event, len(self.read(event)) + more)
        for node in nodes:
            node.start()
        self.cluster.wait_ready()

    def is_drained(self) -> bool:
        counts = self.cluster[0].ask("queue", "get", "default")["counts"]
        assert not counts["buried"], self.worker.log_tail()
        return not any(counts[state] for state in ("ready", "delayed", "reserved"))

    def run(self, transactions: int) -> None:
        self.start_shop()
        self.start_shop()
        for number, fault in enumerate(FAULTS, 1):
            self.reach("ended", transactions * number // (len(FAULTS) + 1))
            self.inject(fault)
        long = self.manage("shell", "-c", "from orders import shop; shop.long_transaction()")
        self.reach("ended", transactions)
        for shop in self.shops.values():
            shop.stop()
        assert long.wait(PATIENCE_S) == 0, long.log_tail()
        self.worker.wait_until(self.is_drained, timeout_s=PATIENCE_S)

    def is_excused(self, order: str) -> bool:
        name = order.partition("/")[0]
        is_open = name not in self.events["ended"] or name in self.events["unconfirmed"]
        return order in self.events["unreachable"] or (
            is_open and name.partition(".")[0] in self.killed)

    def check(self) -> None:
        self.sql.execute("SELECT name FROM orders")
        committed, missing = {name for (name,) in self.sql}, self.read("missing")
        print(len(committed), "orders;", {kind: len(names) for kind, names in self.events.items()})
        faults = {"ran before the commit": committed & missing,
                  "lost": committed - self.events["shipped"] - missing,
                  "ran after a rollback": {one for one in missing if not self.is_excused(one)}}
        assert not any(faults.values()), {kind: sorted(names)[:9] for kind, names in faults.items()}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("holdfast")
    parser.add_argument("--transactions", type=int, default=5000)
    parser.add_argument("--seed", type=int, default=random.randrange(10**6))
    options = parser.parse_args()
    print("seed", options.seed, flush=True)
    with contextlib.ExitStack() as stack:
        chaos = Chaos(stack, options.holdfast, options.seed)
        chaos.run(options.transactions)
        chaos.check()


if __name__ == "__main__":
    main()
