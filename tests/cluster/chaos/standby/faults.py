"""Faults of a cluster with three voters in one region, and three standbys in another."""

import collections
import datetime
import json
import random
import shutil
import signal
import time
from collections.abc import Callable

from tests.cluster.chaos.standby.history import Announcement, History
from tests.cluster.chaos.standby.load import Load
from tests.harness.process import Process
from tests.harness.regions import Regions
from tests.harness.wait import Failed, wait_until

NODES = {"east": (1, 2, 3), "west": (10, 11, 12)}
_LASTS_S_MAX = 8  # beyond the 5 s after which a standby is no longer protected


class Faults:
    """Each fault returns with all six nodes running. It raises Failed if work does not go on."""

    def __init__(self, regions: Regions, load: Load, history: History, seed: int) -> None:
        self._regions, self._load, self._history = regions, load, history
        self._random = random.Random(seed)
        self._home, self._away = NODES

    def shuffled(self) -> list[Callable[[], None]]:
        faults = [self.kill, self.pause, self.cut_link, self.switch_over,
                  self.interrupted_switch_over, self.lost_region, self.lost_region_with_lag,
                  self.unreachable_region]
        return self._random.sample(faults, len(faults))

    def settle(self) -> None:
        """Waits for three voters at home, three protected standbys, and work in every shard."""
        home = NODES[self._home]

        def has_voters() -> bool:
            view = self._regions[home[0]].ask("cluster", "status", codes=range(256))
            return bool(view) and home == tuple(
                member["node_id"] for member in view["members"] if member["state"] == "voter")

        wait_until(has_voters, f"the voters {home}", pause_s=0.5)
        for node in NODES[self._away]:
            self._regions.wait_protected(node, via=home[0])
        for node in home:
            self._regions[node].wait_ready()
        self._load.connect_to(self._regions.nodes_in(self._home))
        self._load.await_progress()

    def kill(self) -> None:
        victims = [self._regions[self._random.choice(nodes)] for nodes in NODES.values()]
        for node in victims:
            node.kill()
        self._endure()
        for node in victims:
            node.start()

    def pause(self) -> None:
        node = self._regions[self._random.choice(list(self._regions.nodes))]
        node.signal(signal.SIGSTOP)
        self._endure()
        node.signal(signal.SIGCONT)

    def cut_link(self) -> None:
        self._random.choice([self._regions.cut, self._regions.silence])(self._away)
        self._endure()
        self._regions.heal(self._away)

    def switch_over(self) -> None:
        self._regions[NODES[self._home][0]].cli(*self._switch_to(self._away))
        self._home, self._away = self._away, self._home

    def interrupted_switch_over(self) -> None:
        """Kills the command and a node. Then it goes on, or goes back."""
        node = self._regions[NODES[self._home][0]]
        with Process([node.binary, "--endpoint", node.address, *self._switch_to(self._away)]):
            time.sleep(self._random.uniform(0.1, 2))
        victim = self._regions[self._random.choice(list(self._regions.nodes))]
        victim.kill()
        self._endure()
        victim.start().wait_ready()
        self._home, self._away = self._random.sample(list(NODES), 2)
        self.switch_over()

    def lost_region(self) -> None:
        self._regions.lose(self._home)
        self._fail_over()

    def lost_region_with_lag(self) -> None:
        """The standbys are still catching up, each shard at its own pace."""
        self.cut_link()
        time.sleep(self._random.uniform(0, 0.5))
        self.lost_region()

    def unreachable_region(self) -> None:
        """The old region keeps issuing ids and tokens, until the clients move."""
        self._regions.cut(self._home)
        self._endure()
        self._fail_over()

    def _endure(self) -> None:
        time.sleep(self._random.uniform(0, _LASTS_S_MAX))
        self._load.await_progress()

    def _switch_to(self, region: str) -> list[str]:
        return ["cluster", "switchover", "--to", ",".join(map(str, NODES[region]))]

    def _fail_over(self) -> None:
        regions, chosen = self._regions, self._random.choice(NODES[self._away])
        for node in regions.nodes_in(self._away):
            self._random.choice([node.stop, node.kill])()
        report = json.loads(regions.recover(chosen, "--unsafe", "--fence", "--format=json").stdout)
        departures: collections.Counter[int] = collections.Counter()
        for gap in report["lost_transfers"]:
            departures[gap["from_shard"]] += gap["transfers"]
        self._history.failovers.append(Announcement(
            [datetime.datetime.fromisoformat(shard["last_entry_at"]).timestamp()
             for shard in report["shards"]], departures))
        self._load.connect_to([regions.start(chosen).wait_ready()])
        self._load.await_progress()
        regions.heal(self._home)
        self._home, self._away = self._away, self._home
        self._rebuild_around(chosen)

    def _rebuild_around(self, chosen: int) -> None:
        """Every old node must meet the fence. Then it joins on an empty disk."""
        regions = self._regions
        old = {number: node for number, node in regions.nodes.items() if number != chosen}
        for node in old.values():
            if not node.running():
                node.start()
        for number, node in old.items():
            if node.wait() == 0 or not (node.data / "fenced").exists():
                raise Failed(f"node {number} ended without a fence:\n{node.log_tail()}")
            shutil.rmtree(node.data)
        for number in old:
            flags = ["--standby"] if number in NODES[self._away] else []
            regions.add(number, regions.region_of[number], *flags, via=chosen)
