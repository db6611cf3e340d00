"""A worker may settle and take over its jobs at any node, also one without their shard."""

import json
import unittest

from tests.api.basic.basic_node import BasicNode, start_cluster
from tests.harness import overlap
from tests.harness.wait import wait_until


class SettlingElsewhere(unittest.TestCase):
    def start(self, size: int) -> list[BasicNode]:
        nodes = start_cluster(self, size, shards=1)
        nodes[0].text("queue set q --max-attempts 5 --backoff-min 1h --backoff-max 1h")
        return nodes

    def check_slots(self, holding: BasicNode, settling: BasicNode) -> None:
        worker = holding.worker(max_run_seconds=4)
        ids = [settling.add() for _ in range(6)]
        settling.basic("Delete", lease=worker.take().lease)
        settling.basic("Fail", lease=worker.take().lease, permanent=True)
        late = worker.take()
        settling.await_state(late.id, "delayed")
        settling.assert_gets_nothing(worker, ids[3])
        settling.basic("Delete", lease=late.lease)
        cancelled = worker.take()
        settling.call("DeleteJobs", job_ids=[cancelled.id], cancel_reserved=True)
        settling.assert_gets_nothing(worker, ids[4])
        settling.basic("Delete", lease=cancelled.lease)
        settling.basic("Delete", lease=worker.take().lease, last=True)
        settling.assert_gets_nothing(worker, ids[5])
        worker.call.cancel()
        settling.call("PurgeQueue", queue="q")

    def check_takeover(self, old_node: BasicNode, new_node: BasicNode) -> None:
        named, unnamed = old_node.add(), old_node.add()
        old = old_node.worker(slots=2)
        job, _ = old.take(), old.take()
        new = new_node.take_over(old.name, [job])
        self.assertEqual(old.end(), "UNAVAILABLE")
        new_node.await_state(unnamed, "ready")
        new_node.assert_gets_nothing(new, unnamed)
        self.assertEqual((new_node.state(named), new_node.costs(unnamed)), ("reserved", (0, 0, 0)))
        old_node.basic("Delete", lease=job.lease)
        old_node.basic("Delete", lease=new.take().lease)
        new.leave()

    def test_each_node_frees_the_slots_of_another(self) -> None:
        nodes = self.start(3)
        for place, node in enumerate(nodes):
            self.check_slots(node, nodes[place - 1])
            self.check_takeover(node, nodes[place - 1])

    def test_a_node_without_the_shard_hears_of_its_slots(self) -> None:
        nodes = self.start(4)
        nodes[0].text("cluster set --replicas 3 --wait")

        def outsiders() -> list[BasicNode]:
            return [node for node in nodes if not json.loads(
                node.request("GET", "/v1/Admin/ListReplicas")[1]).get("replicas")]

        (outsider,) = wait_until(outsiders)
        insider = next(node for node in nodes if node is not outsider)
        self.check_slots(outsider, insider)
        self.check_slots(insider, outsider)
        self.check_takeover(outsider, insider)
        self.check_takeover(insider, outsider)


if __name__ == "__main__":
    overlap.main()
