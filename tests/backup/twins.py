"""A cluster keeps running beside clusters that were restored from its backups."""

import dataclasses
import random
import shutil
from typing import Any

from tests.backup.lab import Lab, Server, require

QUEUES = ("a", "b", "c", "d", "e")


@dataclasses.dataclass
class Issued:
    """What a cluster has handed out."""

    ids: set[int] = dataclasses.field(default_factory=set)
    tokens: set[tuple[int, int]] = dataclasses.field(default_factory=set)  # with their jobs
    deleted: set[int] = dataclasses.field(default_factory=set)


def work(server: Server, issued: Issued, held: list[Any], draw: random.Random) -> None:
    """Settles most of the held leases, adds jobs, and leases everything that is ready."""
    draw.shuffle(held)
    third = len(held) // 3
    settlements: dict[str, Any] = {"Delete": {}, "Release": {"mode": "RELEASE_MODE_RETURN"}}
    for method, fields in settlements.items() if third else ():
        leases = [held.pop() for _ in range(third)]
        results = server.call(method, leases=leases, **fields).results
        require(not any(result.HasField("error") for result in results), f"{method}: {results}")
        if method == "Delete":
            issued.deleted.update(lease.job_id for lease in leases)
    for queue in QUEUES:
        jobs = [{"lease": {"seconds": 86400}}] * draw.randint(1, 4)
        issued.ids.update(server.enqueue(queue, *jobs))
        leases = [job.lease for job in server.reserve(queue, 1000)]
        issued.tokens.update((lease.job_id, lease.token) for lease in leases)
        held += leases
        issued.ids.update(server.enqueue(queue, *jobs))


def run_twins(lab: Lab, rounds: int, seed: int) -> str:
    draw = random.Random(seed)
    nodes = lab.cluster(3, "--shards", "3")
    original, restored = Issued(), Issued()
    held: list[Any] = []
    refused = 0
    for number in range(rounds):
        work(draw.choice(nodes), original, held, draw)
        source = draw.randrange(len(nodes))
        if number % 5 == 1:
            nodes[source].crash()
        lab.back_up(nodes[source], "backup")
        twin = lab.restore("backup", "twin")
        found = {job.id for queue in QUEUES for job in twin.jobs(queue)}
        require(found == original.ids - original.deleted, f"round {number}: the jobs differ")
        twin_held: list[Any] = []
        for _ in range(2):
            work(twin, restored, twin_held, draw)
            work(draw.choice(nodes), original, held, draw)
            results = twin.call("Touch", leases=held).results
            require(all(result.HasField("error") for result in results),
                    f"round {number}: the restored cluster accepts a lease of the original")
            refused += len(results)
        twin.close()
        shutil.rmtree(twin.data)
        shutil.rmtree(lab.folder / "backup")
    ids, tokens = original.ids & restored.ids, original.tokens & restored.tokens
    report = (f"{rounds} rounds\n"
              f"original: {len(original.ids)} ids, {len(original.tokens)} tokens\n"
              f"restored: {len(restored.ids)} ids, {len(restored.tokens)} tokens\n"
              f"in both:  {len(ids)} ids, {len(tokens)} tokens\n"
              f"the restored clusters refused all {refused} leases of the original")
    require(not ids and not tokens, report)
    highest = dict(sorted(original.tokens))
    require(all(token > highest.get(job, 0) for job, token in restored.tokens),
            "a restored cluster's token would be fenced off by one of the original")
    return report
