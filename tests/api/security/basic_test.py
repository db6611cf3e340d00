"""Tokens and their limits hold for the basic API, also for calls that are open."""

from typing import Any

from tests.api.security.secured import Grpc, SecuredNode, end_of
from tests.api.tls.tls_node import InFolder
from tests.harness import overlap
from tests.harness.wait import wait_until


def reserve(client: Grpc, **fields: Any) -> Any:
    """Returns an accepted call."""
    call = client.start("JobQueue/Reserve", iter([{"queues": ["mail"], **fields}]))
    next(call)
    return call


class BasicApi(InFolder):
    def setUp(self) -> None:
        super().setUp()
        self.node = SecuredNode(self).with_admin()

    def add(self) -> str:
        return str(self.node.admin.call("JobQueue/Enqueue", queue="mail")["id"])

    def lease_left(self, job_id: str) -> float:
        job = self.node.admin.call("Peek", job_id=job_id)["job"]
        return float(job["lease_remaining"].rstrip("s"))

    def test_a_revoked_worker_loses_its_job_soon(self) -> None:
        job_id = self.add()
        client = self.node.grpc(self.node.token("worker", "work:mail"))
        call = reserve(client)
        (job,) = next(call)["jobs"]
        self.node.admin.call("Tokens/RevokeToken", name="worker")
        self.assertEqual(end_of(call), "UNAUTHENTICATED")
        wait_until(lambda: self.lease_left(job_id) <= 30, timeout_s=20)
        self.assertEqual(client.code("JobQueue/Delete", lease=job["lease"]), "UNAUTHENTICATED")

    def test_a_worker_whose_token_expires_keeps_its_job(self) -> None:
        job_id = self.add()
        client = self.node.grpc(self.node.token("worker", "work:mail", lifetime="4s"))
        call = reserve(client)
        (job,) = next(call)["jobs"]
        # After UNAUTHENTICATED, a worker would exit, even if it had a newer token.
        self.assertEqual(end_of(call), "UNAVAILABLE")
        self.assertEqual(client.code("JobQueue/Reserve", queues=["mail"]), "UNAUTHENTICATED")
        wait_until(lambda: self.lease_left(job_id) > 3000)
        renewed = self.node.grpc(self.node.token("renewed", "work:mail"))
        self.assertEqual(renewed.code("JobQueue/Delete", lease=job["lease"]), "OK")

    def test_expiry_ends_a_wait_with_a_temporary_error(self) -> None:
        job = self.node.admin.call("JobQueue/Enqueue", queue="mail", keep_result_seconds=600)
        client = self.node.grpc(self.node.token("producer", "enqueue:mail", lifetime="4s"))
        codes = [client.code("JobQueue/Wait", id=job["id"], wait_seconds=600) for _ in range(2)]
        self.assertEqual(codes, ["UNAVAILABLE", "UNAUTHENTICATED"])

    def test_a_forged_lease_reaches_no_job_and_no_slot_of_another_tenant(self) -> None:
        first, second = self.add(), self.add()
        worker = self.node.grpc(self.node.token("worker", "work:mail"))
        call = reserve(worker)
        (job,) = next(call)["jobs"]
        other = self.node.grpc(self.node.token("other", "work:other"))
        forged = job["lease"].replace("mail", "other")
        for method in ("JobQueue/Delete", "JobQueue/Fail"):
            self.assertEqual(other.code(method, lease=job["lease"]), "NOT_FOUND")
            for last in (False, True):
                self.assertEqual(other.code(method, lease=forged, last=last), "OK")
        states = [self.node.admin.call("Peek", job_id=each)["job"]["state"]
                  for each in (first, second)]
        self.assertEqual(states, ["JOB_STATE_RESERVED", "JOB_STATE_READY"])
        worker.call("JobQueue/Delete", lease=job["lease"])
        self.assertEqual(next(call)["jobs"][0]["id"], second)

    def test_open_calls_count_as_waiting_workers(self) -> None:
        token = self.node.token("worker", "work:mail", limits={"waiting_workers": 1})
        client = self.node.grpc(token)
        call = reserve(client)
        self.assertEqual(client.code("JobQueue/Reserve", queues=["mail"]), "RESOURCE_EXHAUSTED")
        call.cancel()
        wait_until(lambda: client.code("JobQueue/Reserve", slots=1001) == "INVALID_ARGUMENT")

    def test_a_rate_slows_a_worker_down_but_refuses_no_settlement(self) -> None:
        ids = [self.add() for _ in range(15)]
        limits = {"calls_per_second": 10}
        client = self.node.grpc(self.node.token("worker", "work:mail", limits=limits))
        call = reserve(client)
        for job_id in ids:
            (job,) = next(call)["jobs"]
            self.assertEqual((job["id"], client.code("JobQueue/Delete", lease=job["lease"])),
                             (job_id, "OK"))

    def test_a_producer_waits_only_for_its_own_queues_and_until_it_is_revoked(self) -> None:
        client = self.node.grpc(self.node.token("producer", "enqueue:mail"))
        own, foreign = (self.node.add_job(name, keep_finished="600s") for name in ("mail", "other"))
        self.assertEqual(client.code("JobQueue/Wait", id=own, wait_seconds=0), "OK")
        self.assertEqual(client.code("JobQueue/Wait", id=foreign), "NOT_FOUND")
        waiting = client.start("JobQueue/Wait", iter([{"id": own, "wait_seconds": 3600}]))
        self.assertEqual(client.code("JobQueue/Wait", id=own, wait_seconds=1), "OK")
        self.node.admin.call("Tokens/RevokeToken", name="producer")
        self.assertEqual(end_of(waiting), "UNAUTHENTICATED")

    def test_a_batch_reaches_no_other_queue_and_counts_each_job_against_a_quota(self) -> None:
        client = self.node.grpc(self.node.token("many", "enqueue:mail", limits={"stored_jobs": 3}))
        for jobs, code in [([{"queue": "other"}], "INVALID_ARGUMENT"),
                           ([{}] * 4, "INVALID_ARGUMENT"), ([{}] * 2, "OK"),
                           ([{}] * 2, "RESOURCE_EXHAUSTED")]:
            self.assertEqual(client.code("JobQueue/EnqueueMany", queue="mail", jobs=jobs), code)

    def test_quotas_stop_the_producer(self) -> None:
        for name, limits in [("stored", {"stored_jobs": 3}), ("rate", {"calls_per_second": 1})]:
            client = self.node.grpc(self.node.token(name, f"enqueue:{name}", limits=limits))
            wait_until(lambda client=client, name=name:
                       client.code("JobQueue/Enqueue", queue=name) == "RESOURCE_EXHAUSTED")


if __name__ == "__main__":
    overlap.main()
