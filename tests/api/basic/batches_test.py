"""Settlements share entries of the log, and still get their own verdicts."""

import signal
import unittest

from tests.api.basic.basic_node import SERVICE, BasicNode, message_type, pause
from tests.harness import overlap
from tests.harness.wait import PATIENCE_S


class Batches(unittest.TestCase):
    def setUp(self) -> None:
        self.node = BasicNode(self, loops=1, shards=1).wait_ready()

    def entries(self) -> int:
        (member,) = self.node.answer("cluster status")["members"]
        return int(member["status"]["replicas"][0]["commit_index"])

    def test_a_delete_and_the_reserve_for_its_slot_share_an_entry(self) -> None:
        node, jobs = self.node, 40
        node.basic("EnqueueMany", queue="q", jobs=[{}] * jobs)
        worker = node.worker()
        before = self.entries()
        for _ in range(jobs):
            node.basic("Delete", lease=worker.take().lease)
        self.assertLess(self.entries() - before, 1.5 * jobs)

    def test_settlements_that_arrive_together_get_their_own_verdicts(self) -> None:
        node, slots = self.node, 24
        node.basic("EnqueueMany", queue="q", jobs=[{"keep_result_seconds": 600}] * (2 * slots))
        worker = node.worker(slots=slots)
        jobs = [worker.take() for _ in range(slots)]
        node.basic("Fail", lease=jobs[1].lease, delay_seconds=600)
        node.basic("Delete", lease=jobs[2].lease)
        special = {4: ("Fail", {"permanent": True}), 6: ("Delete", {"result": b"six"})}
        node.signal(signal.SIGSTOP)
        calls = []
        for place, job in [*enumerate(jobs), (0, jobs[0])]:
            name, fields = special.get(place, ("Delete", {}))
            request = message_type(f"{name}Request")(lease=job.lease, **fields)
            calls.append(node.channel.unary_unary(f"/{SERVICE}/{name}").future(
                request.SerializeToString(), PATIENCE_S))
        pause(0.2)
        node.signal(signal.SIGCONT)
        self.assertEqual([call.code().name for call in calls],
                         ["OK", "ABORTED", *["OK"] * (slots - 1)])
        self.assertEqual([node.state(jobs[place].id) for place in (1, 4)], ["delayed", "buried"])
        self.assertEqual([node.basic("Wait", id=jobs[place].id).result for place in (5, 6, 7)],
                         [b"", b"six", b""])
        # Fewer than half of the slots are settled next, and must not wait for the others.
        following = [worker.take() for _ in range(slots)]
        node.basic("Delete", lease=following[0].lease)
        self.assertEqual(node.jobs_left(), slots + 1)


if __name__ == "__main__":
    overlap.main()
