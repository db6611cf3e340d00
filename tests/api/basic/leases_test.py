"""How an open Reserve call keeps its jobs, and what becomes of them when it ends."""

import signal
import time
import unittest

import grpc

from tests.api.basic.basic_node import BasicNode
from tests.harness import overlap
from tests.harness.wait import wait_until


class Leases(unittest.TestCase):
    def setUp(self) -> None:
        self.node = BasicNode(self).wait_ready()

    def test_a_long_job_is_extended_to_its_run_time_and_outlasts_its_node(self) -> None:
        node = self.node
        node.text("queue set q --default-lease 4s")
        job_id = node.add()
        job = node.worker().take()
        wait_until(lambda: node.lease_left(job_id) > 3000)
        self.assertLessEqual(node.lease_left(job_id), 3600)
        node.kill()
        node.start().wait_ready()
        self.assertGreater(node.lease_left(job_id), 3000)
        wait_until(lambda: node.basic("Delete", lease=job.lease) is not None, ignore=grpc.RpcError)
        self.assertEqual(node.jobs_left(), 0)

    def test_a_job_fails_at_its_longest_run_time_and_keeps_its_slot(self) -> None:
        node = self.node
        node.text("queue set q --max-attempts 5 --backoff-min 1h --backoff-max 1h")
        worker = node.worker(max_run_seconds=2)
        # The lease is shorter than the run time, and then longer.
        for lease, ending in [("1s", "Delete"), ("3600s", "Fail")]:
            [added] = node.call("Enqueue", queue="q", jobs=[{"lease": lease}])["results"]
            job_id = added["job_id"]
            job = worker.take()
            node.await_state(job_id, "delayed")
            waiting = node.add()
            node.assert_gets_nothing(worker, waiting)
            self.assertIn("still runs 1 job whose lease has ended", node.text("why q"))
            node.basic(ending, lease=job.lease)
            node.basic("Delete", lease=worker.take().lease)
        self.assertEqual((node.jobs_left(), node.job(job_id)["failures"]), (1, 1))
        self.assertIn("settled_late", node.log_tail())

    def test_a_late_delete_finishes_a_job_that_its_lease_has_buried(self) -> None:
        node = self.node
        node.text("queue set q --max-attempts 1")
        job_id = node.add()
        job = node.worker(max_run_seconds=1).take()
        node.await_state(job_id, "buried")
        node.basic("Delete", lease=job.lease)
        self.assertEqual(node.jobs_left(), 0)

    def test_a_late_delete_of_a_dead_letter_is_aborted_and_frees_the_slot(self) -> None:
        node = self.node
        node.text("queue set q --max-attempts 1 --dead-letter-queue dead")
        node.add()
        worker = node.worker(max_run_seconds=1)
        job = worker.take()
        wait_until(lambda: node.jobs_left() == 0)
        self.assertRegex(node.refusal("Delete", lease=job.lease), "^ABORTED: .* a dead letter")
        next_id = node.add()
        self.assertEqual(worker.take().id, next_id)

    def test_a_delete_after_a_late_failure_is_aborted(self) -> None:
        node = self.node
        node.text("queue set q --max-attempts 5 --backoff-min 1h --backoff-max 1h")
        job_id = node.add()
        job = node.worker(max_run_seconds=1).take()
        node.await_state(job_id, "delayed")
        node.basic("Fail", lease=job.lease)
        self.assertRegex(node.refusal("Delete", lease=job.lease), "^ABORTED: .* Fail has settled")
        self.assertEqual(node.state(job_id), "delayed")

    def test_a_late_permanent_failure_buries(self) -> None:
        node = self.node
        node.text("queue set q --max-attempts 5 --backoff-min 1h --backoff-max 1h --group-runs")
        job_id = node.add(group="tenant")
        job = node.worker(max_run_seconds=1).take()
        node.await_state(job_id, "delayed")
        node.basic("Fail", lease=job.lease, permanent=True, error="no such user")
        buried = node.job(job_id)
        self.assertEqual((buried["state"], buried["failure_records"][-1]["message"]),
                         ("JOB_STATE_BURIED", "no such user"))

    def test_a_call_after_the_next_hand_out_is_aborted_and_frees_the_slot(self) -> None:
        node = self.node
        job_id = node.add()
        slow = node.worker(max_run_seconds=1)
        first = slow.take()
        second = node.worker().take()
        for name, fields in [("Delete", {}), ("Fail", {}), ("Fail", {"permanent": True})]:
            self.assertRegex(node.refusal(name, lease=first.lease, **fields),
                             f"^ABORTED: .* job {job_id} has ended, and it was handed out again")
        self.assertEqual((second.id, node.state(job_id)), (job_id, "reserved"))
        next_id = node.add()
        self.assertEqual(slow.take().id, next_id)

    def test_a_worker_that_leaves_has_30_seconds_at_most(self) -> None:
        node = self.node
        job_id = node.call("Enqueue", queue="q", jobs=[{"lease": "3600s"}])["results"][0]["job_id"]
        worker = node.worker()
        job = worker.take()
        worker.call.cancel()
        wait_until(lambda: node.lease_left(job_id) <= 30)
        node.basic("Delete", lease=job.lease)
        self.assertEqual(node.jobs_left(), 0)
        self.assertNotIn("settled_late", node.log_tail())

    def test_a_node_that_thaws_leaves_the_lease_alone(self) -> None:
        node = self.node
        job_id = node.call("Enqueue", queue="q", jobs=[{"lease": "3600s"}])["results"][0]["job_id"]
        worker = node.worker()
        worker.take()
        node.signal(signal.SIGSTOP)
        frozen = time.monotonic()
        wait_until(lambda: time.monotonic() > frozen + 9)
        worker.call.cancel()
        node.signal(signal.SIGCONT)
        wait_until(lambda: node.ask("workers")[0]["state"] != "active")
        self.assertGreater(node.lease_left(job_id), 3000)

    def test_the_node_ends_a_call_before_its_deadline_and_extends_the_lease(self) -> None:
        node = self.node
        job_id = node.add()
        worker = node.worker(timeout=6)
        worker.take()
        self.assertEqual(worker.end(), "DEADLINE_EXCEEDED")
        self.assertIn("almost reached its deadline", worker.call.details())
        self.assertGreater(node.lease_left(job_id), 3000)

    def test_a_stop_extends_leases_but_shortens_none(self) -> None:
        node = self.node
        results = node.call("Enqueue", queue="q", jobs=[{}, {"lease": "7200s"}])["results"]
        worker = node.worker(slots=2)
        worker.take(), worker.take()
        node.signal(signal.SIGTERM)
        self.assertEqual((worker.end(), node.wait()), ("UNAVAILABLE", 0))
        node.start().wait_ready()
        left = [node.lease_left(result["job_id"]) for result in results]
        self.assertTrue(3000 < left[0] <= 3601 and left[1] > 7000, left)

    def test_jobs_that_a_worker_does_not_read_go_back_without_an_attempt(self) -> None:
        node = self.node
        node.text("queue set q --default-lease 4s")
        ids = [node.add(b"x" * 900_000) for _ in range(60)]
        call = node.open(slots=60)
        wait_until(lambda: node.state(ids[0]) == "reserved" and node.lease_left(ids[0]) > 3000)
        began = time.monotonic()
        wait_until(lambda: time.monotonic() > began + 5)  # longer than a lease
        jobs = node.call("ListJobs", queue="q", state="JOB_STATE_READY")["jobs"]
        self.assertEqual({job.get("attempts", 0) for job in jobs}, {0})
        received = []
        while len(received) < len(ids):
            received += [(job.id, job.attempt) for job in next(call).jobs]
        self.assertEqual(received, [(job_id, 1) for job_id in ids])


if __name__ == "__main__":
    overlap.main()
