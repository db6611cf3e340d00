"""What the scenarios share. Each test has one cluster, and runs all its languages at once."""

import concurrent.futures
import unittest
from collections.abc import Callable, Container, Iterable, Sequence
from typing import Any

from tests.clients.basic import builds
from tests.clients.basic.queues import Queue
from tests.harness.cluster import Cluster
from tests.harness.node import Node
from tests.harness.wait import PATIENCE_S

# `run` sets these.
HOLDFAST = ""
EXAMPLES: list[builds.Example] = []

# A node has half of the lease to extend it, which must be enough on a busy machine.
LEASE_S = 3
LONG_S = 3 * LEASE_S
BACKOFF_S = 1
# For a hand-out and a line of output on a busy machine.
SLACK_S = 4


def each(queues: Iterable[Queue], step: Callable[[Queue], Any]) -> list[Any]:
    """Runs a step for all queues at once. Returns the results, or reports every failure."""
    with concurrent.futures.ThreadPoolExecutor(len(EXAMPLES)) as pool:
        futures = {queue.name: pool.submit(step, queue) for queue in queues}
    errors = {name: error for name, future in futures.items() if (error := future.exception())}
    if errors:
        raise ExceptionGroup(f"failed in {', '.join(errors)}", list(errors.values()))
    return [future.result() for future in futures.values()]


class Lab(unittest.TestCase):
    def nodes(self, size: int = 3, **options: Any) -> list[Node]:
        return self.enterContext(Cluster(HOLDFAST, size, shards=3, **options)).nodes

    def queues(self, nodes: Sequence[Node], *options: object, lease_s: int = LEASE_S,
               languages: Container[str] = builds.LANGUAGES, **variables: str) -> list[Queue]:
        """A queue for each language. Its programs get the addresses of all nodes."""
        def ask(*arguments: object) -> Any:
            # The tests freeze and cut off the first node, so ask the others.
            endpoints = ",".join(node.address for node in nodes[:0:-1] or nodes)
            return nodes[0].ask(*arguments, "--endpoint", endpoints, "--timeout", PATIENCE_S)

        examples = [example for example in EXAMPLES if example.language in languages]
        if not examples:
            self.skipTest("it needs another language")
        environment = {"QUEUE_NODES": ",".join(node.address for node in nodes), **variables}
        options = ("--default-lease", f"{lease_s}s", "--backoff-min", f"{BACKOFF_S}s",
                   "--backoff-multiplier", 100, *options)
        return [self.enterContext(Queue(example, ask, environment, *options))
                for example in examples]
