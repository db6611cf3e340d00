"""Stops an application at random moments, and compares its rows with its jobs.

Every commit must have its job. A job may lack its row only if the stop came during its commit, or
if the signal killed the process.

The application gets NAME and SEED in its environment. A transaction NAME.N inserts each key
NAME.N/ROW into the table `orders`, and adds a job to the queue `mail` whose body has that key. It
prints <begun NAME.N>, <committing NAME.N> and <ended NAME.N>.
"""

import collections
import os
import random
import re
import signal
import time
from collections.abc import Callable, Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass

from tests.harness.node import Node
from tests.harness.process import Process

SIDE_BY_SIDE = 6
PATIENCE_S = 300
_KEY = re.compile(r"p\d+\.\d+/\d+")


@dataclass(frozen=True)
class Stop:
    name: str
    signal_name: str
    was_killed: bool
    log: str

    def events(self, kind: str) -> set[str]:
        return set(re.findall(rf"<{kind} (p\d+\.\d+)>", self.log))


def _stop_one(command: Sequence[object], env: dict[str, str], seed: int, number: int) -> Stop:
    dice, name = random.Random(f"{seed} {number}"), f"p{number}"
    chosen = dice.choice([signal.SIGTERM, signal.SIGINT])
    env = env | {"NAME": name, "SEED": str(dice.randrange(10**9))}
    with Process(command, env=env, start_new_session=True) as application:
        application.wait_until(lambda: "<begun" in application.log.read_text(),
                               timeout_s=PATIENCE_S, pause_s=0.1)
        time.sleep(dice.random())  # the random moment
        dice.choice([os.kill, os.killpg])(application.pid, chosen)
        # Python also ends with SIGINT after it has handled a KeyboardInterrupt.
        was_killed = application.wait(PATIENCE_S) == -signal.SIGTERM
        return Stop(name, chosen.name, was_killed, application.log.read_text())


def _keys_of_jobs(node: Node, state: str) -> set[str]:
    listed = node.cli("jobs", "list", "mail", f"--state={state}", "--bodies", "--limit=1000000")
    return set(_KEY.findall(listed.stdout))


def _judge(stops: list[Stop], rows: set[str], jobs: set[str]) -> str:
    assert rows and not rows - jobs, f"commits without their jobs: {sorted(rows - jobs)[:9]}"
    by_name = {stop.name: stop for stop in stops}
    unbacked: collections.Counter[str] = collections.Counter()
    faults = {}
    for key in jobs - rows:
        stop, transaction = by_name[key.partition(".")[0]], key.partition("/")[0]
        in_commit = transaction in stop.events("committing") - stop.events("ended")
        if in_commit or stop.was_killed:
            unbacked["killed" if stop.was_killed else "commit"] += 1
        else:
            faults[key] = stop.log[-4000:]
    assert not faults, f"jobs without rows: {sorted(faults)}\n{faults[min(faults)]}"
    signals = collections.Counter(stop.signal_name for stop in stops)
    cut = sum(len(stop.events("begun") - stop.events("ended")) for stop in stops)
    return (f"{len(stops)} stops ({signals['SIGTERM']} SIGTERM, {signals['SIGINT']} SIGINT) cut "
            f"{cut} of {sum(len(stop.events('begun')) for stop in stops)} transactions short; "
            f"all {len(rows)} committed rows have their jobs; without a commit, "
            f"{unbacked['commit']} jobs run after a stop during the commit, and "
            f"{unbacked['killed']} after {sum(stop.was_killed for stop in stops)} kills")


def check(holdfast: str, url: str, command: Callable[[int], Sequence[object]], count: int,
          seed: int) -> str:
    """command: starts the application for the stop with this number. Returns the figures."""
    import psycopg
    print("seed", seed, flush=True)
    signal.signal(signal.SIGINT, signal.default_int_handler)  # Children would inherit SIG_IGN.
    with Node(holdfast, shards=1) as node, psycopg.connect(url, autocommit=True) as db:
        db.execute("CREATE TABLE orders (name text PRIMARY KEY)")
        env = {"HOLDFAST_ENDPOINT": node.address, "DATABASE_URL": url}

        def stop_one(number: int) -> Stop:
            return _stop_one(command(number), env, seed, number)

        stops = [stop_one(0)]  # It may fill a cache for the others.
        with ThreadPoolExecutor(SIDE_BY_SIDE) as pool:
            stops += pool.map(stop_one, range(1, count))
        db.execute("BEGIN; LOCK orders; COMMIT")  # Waits for the commits that are still in flight.
        rows = {name for (name,) in db.execute("SELECT name FROM orders")}
        # A job that is still pending is delayed, and becomes ready within a minute.
        return _judge(stops, rows, _keys_of_jobs(node, "delayed") | _keys_of_jobs(node, "ready"))
