"""Chaos with standbys, switch-overs and failovers. tools/chaos --help describes the flags."""

import argparse
import collections
import random
import sys
import time

from tests.api.contract.nodes import Node
from tests.cluster.chaos.standby.faults import NODES, Faults
from tests.cluster.chaos.standby.history import History
from tests.cluster.chaos.standby.load import Load
from tests.harness.regions import Regions

_VIOLATIONS_SHOWN = 5


def _run(options: argparse.Namespace, history: History) -> collections.Counter[str]:
    """Returns how often each fault happened."""
    counts: collections.Counter[str] = collections.Counter()
    with Regions(options.holdfast, node_class=Node, folder=options.directory, shards=options.shards,
                 min_free_bytes="64MiB") as regions:
        for node in NODES["west"]:
            regions.add_standby(node)
        with Load(regions.nodes_in("east"), history, options.seed) as load:
            faults = Faults(regions, load, history, options.seed)
            faults.settle()
            begin, waiting = time.monotonic(), faults.shuffled()
            while time.monotonic() - begin < 60 * options.minutes if options.minutes else waiting:
                waiting = waiting or faults.shuffled()
                fault = waiting.pop()
                name = fault.__name__.replace("_", " ")
                print(f"{time.monotonic() - begin:5.0f} s  {name}", flush=True)
                counts[name] += 1
                fault()
                faults.settle()
            load.drain()
    return counts


def main() -> int:
    parser = argparse.ArgumentParser(prog="tools/chaos", description=__doc__)
    parser.add_argument("holdfast")
    parser.add_argument("--standby", action="store_true")
    parser.add_argument("--minutes", type=float, default=0)
    parser.add_argument("--shards", type=int, default=4)
    parser.add_argument("--seed", type=int, default=random.randrange(2**32))
    parser.add_argument("--directory")
    parser.add_argument("--control", action="store_true")
    options = parser.parse_args()
    print(f"seed {options.seed}", flush=True)
    history = History(options.shards)
    rows = dict(_run(options, history))
    if options.control:
        history.failovers.clear()
    violations = history.violations()
    rows |= {"acknowledged jobs": len(history.enqueues), "hand-outs": len(history.hand_outs),
             "lost jobs": len(history.lost())}
    for name, count in (rows | {name: len(cases) for name, cases in violations.items()}).items():
        print(f"{name:28}{count:9,}", *violations.get(name, [])[:_VIOLATIONS_SHOWN], sep="\n  ")
    return int(not violations["silent losses"] if options.control else any(violations.values()))


if __name__ == "__main__":
    sys.exit(main())
