"""Checks the starter's pending jobs on MariaDB, with killed applications and cluster outages."""

import contextlib
import re

from tests.harness.cluster import Cluster
from tests.harness.mariadb import MariaDb
from tests.harness.process import Process

ROUNDS = 4
TRANSACTIONS = 5000


def events(kind: str, *processes: Process) -> set[str]:
    return {name for one in processes
            for name in re.findall(f"<{kind} (.+?)>", one.log.read_text())}


def await_more(process: Process, kind: str, count: int) -> None:
    goal = len(events(kind, process)) + count
    process.wait_until(lambda: len(events(kind, process)) >= goal, f"{goal} {kind}",
                       timeout_s=300, pause_s=0.2)


def disturb(cluster: Cluster, producer: Process, victims: int) -> None:
    """Kills nodes in the middle of a round, and the producer at its end."""
    half = TRANSACTIONS // ROUNDS // 2
    await_more(producer, "ended", half)
    leader = producer.wait_until(
        lambda: cluster[0].ask("cluster", "placement")["shards"][0]["leader"])
    nodes = [cluster[(leader - 1 + i) % 3] for i in range(victims)]
    for node in nodes:
        node.kill()
    await_more(producer, "refused" if victims > 1 else "ended", 5)
    for node in nodes:
        node.start()
    cluster.wait_ready()
    await_more(producer, "ended", half)
    producer.kill()


def check(holdfast: str, paths: list[str]) -> str:
    """Runs spring_programs/Orders.java from this class path. Returns the figures."""
    with contextlib.ExitStack() as stack:
        db = stack.enter_context(MariaDb())
        cluster = stack.enter_context(Cluster(holdfast, 3, shards=1))

        def start(role: str) -> Process:
            return stack.enter_context(Process([
                "java", "-cp", ":".join(paths), "orders.Orders", role,
                f"--spring.datasource.url=jdbc:mariadb://127.0.0.1:{db.port}/shop?user=app",
                f"--holdfast.endpoint={cluster.endpoints}",
                "--holdfast.worker.enabled=" + str(role == "work"),
                "--holdfast.timeout=" + ("60s" if role == "work" else "3s")]))

        def is_empty() -> bool:
            counts = cluster[0].ask("queue", "get", "orders")["counts"]
            return not any(counts[state] for state in ("ready", "delayed", "reserved", "buried"))

        worker = start("work")
        worker.wait_until(lambda: events("open", worker), "the slow transaction", timeout_s=300)
        producers = []
        for number in range(ROUNDS):
            producers.append(start(f"round{number}"))
            disturb(cluster, producers[-1], victims=1 if number % 2 else 3)
        worker.wait_until(is_empty, "the jobs of killed producers", timeout_s=300, pause_s=1)
        lister = start("list")
        assert lister.wait() == 0, lister.log_tail()
        rows, missed = events("row", lister), events("missed", worker)
        ended = events("ended", *producers)
        assert "slow" in rows and len(ended) >= TRANSACTIONS and len(rows) > TRANSACTIONS / 2
        assert not rows - events("found", worker), f"no job: {rows - events('found', worker)}"
        assert not rows & missed, f"ran before the commit: {rows & missed}"
        killed = {name for name in missed if name.partition("/")[0] not in ended}
        unsure = missed & events("unsure", *producers)
        assert missed == killed | unsure, f"ran after a rollback: {missed - killed - unsure}"
        return (f"{len(ended)} transactions on MariaDB, {len(rows)} commits with their jobs, "
                f"{len(events('refused', *producers))} rolled back by outages; without a commit, "
                f"{len(killed)} jobs ran after a kill and {len(unsure)} after a lost response")
