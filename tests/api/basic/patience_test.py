"""Live workers keep their jobs, and dead or silent ones do not. Each test waits 30 s or more."""

import time
import unittest

import grpc

from tests.api.basic.basic_node import BasicNode, pause
from tests.api.basic.raw_call import RawCall
from tests.harness import overlap
from tests.harness.wait import wait_until

# After this long without a byte from a worker, the node pings it before its next job.
SILENCE_S = 11


class Patience(unittest.TestCase):
    def setUp(self) -> None:
        self.node = BasicNode(self, max_body_bytes="8MiB").wait_ready()

    def test_a_worker_that_leaves_has_30_seconds_although_its_lease_is_shorter(self) -> None:
        node = self.node
        node.text("queue set q --default-lease 10s")
        job_id = node.add()
        worker = node.worker()
        worker.take()
        left = time.monotonic()
        worker.leave()
        self.assertEqual(node.worker().take().id, job_id)
        self.assertGreaterEqual(time.monotonic() - left, 29.9)
        self.assertEqual(node.costs(job_id), (2, 0, 1))

    def test_an_adopted_job_outlasts_the_30_seconds(self) -> None:
        node = self.node
        node.text("queue set q --default-lease 5s")
        job_id = node.add()
        old = node.worker()
        job = old.take()
        old.leave()
        stopping = node.take_over(old.name, [job], stopping=True)
        pause(35)
        self.assertEqual((node.state(job_id), node.costs(job_id)), ("reserved", (1, 0, 0)))
        node.basic("Delete", lease=job.lease)
        self.assertEqual(stopping.end(), "OK")

    def test_a_single_attempt_is_spent_when_the_worker_dies(self) -> None:
        node = self.node
        node.text("queue set q --max-attempts 1")
        job_id = node.add()
        worker = RawCall(node)
        self.assertTrue(worker.take().last_attempt)
        worker.socket.close()
        node.await_abandonment(job_id)
        self.assertIn("has left without settling", node.text(f"why {job_id}"))
        node.await_state(job_id, "buried")
        self.assertEqual(node.costs(job_id), (1, 0, 1))

    def test_a_single_attempt_is_not_spent_by_a_worker_that_exits_after_a_delete(self) -> None:
        node = self.node
        node.text("queue set q --max-attempts 1")
        node.add()
        unseen = node.add()
        worker = RawCall(node)
        node.basic("Delete", lease=worker.take().lease)
        node.await_state(unseen, "reserved")
        worker.socket.close()
        self.assertEqual(node.worker().take().id, unseen)

    def test_a_single_attempt_is_not_spent_by_a_cancel_that_crosses_the_job(self) -> None:
        node = self.node
        node.text("queue set q --max-attempts 1")
        unseen = node.add()
        worker = node.worker()
        worker.take()
        worker.leave()
        self.assertEqual(node.worker().take().id, unseen)

    def test_a_worker_that_freezes_under_traffic_gets_no_job_a_second_later(self) -> None:
        node = self.node
        frozen = RawCall(node, slots=20, worker="frozen")
        frozen.read()
        pause(0.5)
        node.await_state(node.add(), "reserved")
        pause(1.5)
        later = node.add()
        self.assertEqual(node.worker().take().id, later)

    def test_a_frozen_worker_without_a_free_slot_is_listed_as_silent(self) -> None:
        node = self.node
        frozen = RawCall(node, slots=2)
        for _ in range(2):
            node.add()
            frozen.take()
        wait_until(lambda: "silent_time" in node.ask("workers")[0], pause_s=1)

    def test_a_watched_connection_is_not_idle(self) -> None:
        self.node.add()
        worker = RawCall(self.node, "6S")
        worker.take()
        self.assertIsNone(worker.read())
        while worker.pings == 0:
            worker.receive()

    def test_a_deadline_hides_no_death_and_costs_a_live_worker_nothing(self) -> None:
        node = self.node
        node.add(), node.add(queue="live")
        dying, live = RawCall(node, "6S"), RawCall(node, "6S", queues=["live"], worker="live")
        lost, kept = dying.take(), live.take()
        self.assertEqual((dying.read(), live.read()), (None, None))
        pause(3)
        self.assertRegex(node.text("workers"), "live .* no call +1 ")
        dying.socket.close()
        self.assertEqual(node.worker().take().id, lost.id)
        self.assertGreater(node.lease_left(kept.id), 3000)
        self.assertEqual((node.causes(kept.id), node.ask("problems")), (["running"], []))

    def test_a_silent_worker_gets_no_job_until_it_responds(self) -> None:
        node = self.node
        node.add()
        frozen = RawCall(node, slots=20, worker="frozen")
        frozen.take()
        pause(SILENCE_S)
        ids = [node.add() for _ in range(20)]
        wait_until(lambda: "silent_time" in node.ask("workers")[0])
        self.assertRegex(node.text("workers"), "frozen .* silent +1 ")
        self.assertIn("(1 silent)", node.cli("status", codes=range(256)).stdout)
        node.await_state(ids[0], "ready")
        self.assertEqual(node.causes("q"), ["no_worker", "no_contact"])
        healthy = node.worker(slots=20)
        self.assertEqual([(job.id, job.attempt) for job in (healthy.take() for _ in ids)],
                         [(job_id, 1) for job_id in ids])
        later = node.add()
        self.assertEqual((frozen.take().id, frozen.pings), (later, 1))
        self.assertNotIn("silent", node.text("workers"))

    def test_the_command_of_why_frees_the_jobs_of_a_silent_worker(self) -> None:
        node = self.node
        frozen = RawCall(node, slots=3, worker="frozen")
        held = []
        for _ in range(2):
            held.append(node.add())
            frozen.take()
        pause(SILENCE_S)
        node.add()
        wait_until(lambda: "silent_time" in node.ask("workers")[0])
        self.assertEqual(node.problem("worker_no_contact"), "")
        problem = wait_until(lambda: node.problem("worker_no_contact"), pause_s=2)
        self.assertRegex(problem, "worker frozen at .* and 1 more, has not responded")
        self.assertEqual(node.causes(held[0]), ["no_contact"])
        node.paste(node.text("why q"))
        healthy = node.worker(slots=2)
        self.assertEqual([healthy.take().id for _ in held], held)
        wait_until(lambda: not node.problem("worker_no_contact"))

    def test_a_worker_that_blocks_in_its_handler_is_healthy(self) -> None:
        node = self.node
        job_id, following = node.add(), node.add()
        blocked = RawCall(node)
        job = blocked.take()
        pause(75)
        self.assertEqual((node.causes(job_id), node.causes("q")), (["running"], ["workers_busy"]))
        self.assertRegex(node.text("workers"), " active +1 ")
        self.assertEqual(node.ask("problems"), [])
        node.basic("Delete", lease=job.lease)
        taken = blocked.take()
        self.assertEqual((taken.id, taken.attempt), (following, 1))

    def test_jobs_that_are_too_large_for_their_worker_block_no_others(self) -> None:
        node = self.node
        node.text("queue set q --max-attempts 1")
        large = [node.add(b"x" * 5_000_000) for _ in range(3)]
        small = node.add(b"small")

        def run_worker_of_eight_lines() -> str:
            try:
                return next(str(job.id) for response in node.open() for job in response.jobs)
            except grpc.RpcError as error:
                return str(error.code().name)

        self.assertEqual([run_worker_of_eight_lines() for _ in range(4)],
                         ["RESOURCE_EXHAUSTED"] * 3 + [small])
        node.await_abandonment(large[0])
        for subject in (large[0], "q"):
            self.assertRegex(node.text(f"why {subject}"), r"must\s+lift\s+gRPC's\s+limit")


if __name__ == "__main__":
    overlap.main(at_once=13)
