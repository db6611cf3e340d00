"""Basic workers keep their jobs, and get new ones, while nodes fail."""

import signal
import unittest
from typing import Any

import grpc

from tests.api.basic.basic_node import BasicNode, Worker, pause, start_cluster
from tests.api.basic.raw_call import RawCall
from tests.harness import overlap
from tests.harness.wait import wait_until


def take_over(node: BasicNode, previous: str, jobs: list[Any], **fields: Any) -> Worker:
    """Repeats the call during an election, as a worker does."""
    return wait_until(lambda: node.take_over(previous, jobs, **fields), ignore=grpc.RpcError)


def lead(node: BasicNode, number: int) -> None:
    wait_until(lambda: node.text(f"cluster transfer {number}") is not None, ignore=AssertionError)


class Outages(unittest.TestCase):
    def test_a_worker_goes_through_a_killed_leader_and_a_rolling_restart(self) -> None:
        nodes = start_cluster(self, shards=1)
        nodes[0].text("queue set q --max-attempts 1")
        ids = [nodes[0].add() for _ in range(3)]
        worker = nodes[0].worker(slots=3)
        jobs = [worker.take() for _ in ids]
        for place, end in enumerate([signal.SIGKILL] + [signal.SIGTERM] * 3):
            old, new = nodes[place % 3], nodes[(place + 1) % 3]
            lead(old, place % 3 + 1)
            old.signal(end)
            self.assertEqual(worker.end(), "UNAVAILABLE")
            # The last job counts as lost on the way, so each new call gets it again.
            worker = take_over(new, worker.name, jobs[:2], slots=3)
            again = worker.take()
            self.assertEqual((again.id, again.attempt), (ids[2], 1))
            old.wait()
            old.start().wait_ready().reconnect()
        self.assertEqual({nodes[0].costs(job_id) for job_id in ids}, {(1, 0, 0)})
        self.assertGreater(nodes[0].lease_left(ids[0]), 3000)
        worker.leave()
        nodes[0].await_abandonment(ids[0])

    def test_a_job_at_a_dead_node_is_reported_and_freed(self) -> None:
        nodes = start_cluster(self, shards=1)
        job_id = nodes[0].add()
        nodes[2].worker(worker="mailer").take()
        lead(nodes[0], 1)
        self.assertEqual(nodes[0].causes(job_id), ["running"])
        nodes[2].kill()
        self.assertIn("node 3 does not respond",
                      wait_until(lambda: nodes[0].problem("worker_no_contact")))
        nodes[0].paste(nodes[0].text(f"why {job_id}"))
        self.assertEqual(nodes[0].state(job_id), "ready")

    def test_a_worker_that_dies_in_an_outage_does_not_keep_its_job(self) -> None:
        first, *others = start_cluster(self, shards=1)
        first.text("queue set q --default-lease 10s")
        job_id = first.add()
        worker = RawCall(first)
        worker.take()
        for node in others:
            node.signal(signal.SIGSTOP)
        while worker.read() is not None:
            pass
        pause(3)
        worker.socket.close()
        pause(6)
        for node in others:
            node.signal(signal.SIGCONT)
        pause(10)
        self.assertEqual(wait_until(first.worker, ignore=grpc.RpcError).take().id, job_id)

    def test_an_open_call_keeps_a_job_whose_lease_ends_in_an_outage(self) -> None:
        first, *others = start_cluster(self, shards=1)
        first.text("queue set q --default-lease 10s --backoff-min 1h --backoff-max 1h")
        job_id = first.add()
        job = first.worker().take()
        for node in others:
            node.signal(signal.SIGSTOP)
        pause(12)
        for node in others:
            node.signal(signal.SIGCONT)
        wait_until(lambda: first.lease_left(job_id) > 3000, ignore=(AssertionError, KeyError))
        self.assertEqual(first.costs(job_id), (1, 0, 0))
        first.basic("Delete", lease=job.lease)

    def test_a_node_without_a_leader_ends_a_call_whose_slots_are_taken(self) -> None:
        first, *others = start_cluster(self, shards=1)
        first.text("queue set q --default-lease 1h")
        job_id = first.add()
        worker = first.worker()
        worker.take()
        for node in others:
            node.kill()
        self.assertEqual(worker.end(), "UNAVAILABLE")
        self.assertIn(f"cannot reach the shard of job {job_id}", worker.call.details())

    def test_a_stopped_shard_keeps_no_worker_from_the_others(self) -> None:
        nodes = start_cluster(self, 4, shards=2)
        node = nodes[0]
        node.text("cluster set --replicas 3 --wait")
        node.text("cluster place 0 1,2,4 --wait")
        node.text("cluster place 1 1,2,3 --wait")
        by_shard = {int(node.add(queue=name)) % 2: name for name in "abcdefgh"}
        queues = [by_shard[0], by_shard[1]]
        old = node.worker(queues=queues, slots=2)
        healthy, stopped = sorted((old.take(), old.take()), key=lambda job: int(job.id) % 2)
        old.leave()
        node.await_abandonment(healthy.id)
        nodes[1].kill()
        nodes[2].kill()
        following = wait_until(lambda: node.add(queue=queues[0]), ignore=grpc.RpcError)
        worker = take_over(node, old.name, [healthy, stopped], queues=queues, slots=3)
        self.assertEqual(worker.take().id, following)
        self.assertGreater(node.lease_left(healthy.id), 3000)


if __name__ == "__main__":
    overlap.main()
