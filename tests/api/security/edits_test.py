"""Edits, logs and lists of workflows stay within an identity's permissions and limits."""

import unittest

from tests.api.security.secured import SecuredNode
from tests.api.tls.tls_node import InFolder
from tests.harness.wait import wait_until

DENIED, NOT_FOUND = "PERMISSION_DENIED", "NOT_FOUND"


class Edits(InFolder):
    def setUp(self) -> None:
        super().setUp()
        self.node = SecuredNode(self, shards=1).with_admin()

    def test_an_edit_needs_manage_and_enqueue_for_the_queue_of_its_job(self) -> None:
        job_id = self.node.add_job("a", buried=True)
        self.node.add_job("b")
        for number, (allow, queue, code) in enumerate([
                ("manage:a,inspect:a,work:a,enqueue:b", "a", DENIED),
                ("enqueue:a,inspect:a,manage:b", "a", DENIED),
                ("manage:b,enqueue:b", "a", NOT_FOUND), ("manage:b,enqueue:b", "b", NOT_FOUND),
                ("manage:b,enqueue:b,inspect:a", "b", NOT_FOUND),
                ("manage:a,enqueue:a", "a", "OK")]):
            client = self.node.grpc(self.node.token(f"t{number}", allow))
            self.assertEqual(client.code("EditJob", queue=queue, job_id=job_id), code, allow)
        self.assertEqual([self.node.admin.call("GetQueue", name=name)["counts"]["ready"]
                          for name in "ab"], ["1", "1"])

    def test_a_request_id_does_not_replay_the_edit_of_another_queue(self) -> None:
        edit = {"job_id": self.node.add_job("a", buried=True), "request_id": "same"}
        self.node.admin.call("EditJob", queue="a", **edit)
        client = self.node.grpc(self.node.token("b", "manage:b,enqueue:b"))
        self.assertEqual(client.code("EditJob", queue="b", **edit), NOT_FOUND)

    def test_an_edit_cannot_add_bytes_beyond_the_limit_of_an_identity(self) -> None:
        job_id = self.node.add_job("a", buried=True, body="AAAA" * 1000)
        client = self.node.grpc(self.node.token("a", "enqueue:a,manage:a",
                                                limits={"stored_bytes": 2000}))
        wait_until(lambda: client.code("Enqueue", queue="a", jobs=[{}]) == "RESOURCE_EXHAUSTED")
        self.assertEqual(client.code("EditJob", queue="a", job_id=job_id, body="AAAA" * 2000),
                         "RESOURCE_EXHAUSTED")

    def test_only_a_worker_of_its_queue_writes_a_log_and_only_an_inspector_reads_it(self) -> None:
        node = self.node
        lease = node.add_lease("a")
        worker, inspector, other = (node.grpc(node.token(name, allow)) for name, allow in (
            ("worker", "work:a"), ("inspector", "inspect:a"), ("other", "work:b,inspect:b")))
        worker.call("Touch", leases=[lease], log="own")
        self.assertIn("error", other.call("Touch", leases=[lease], log="foreign")["results"][0])
        self.assertEqual(inspector.code("Touch", leases=[lease], log="foreign"), DENIED)
        peek = {"job_id": lease["job_id"], "with_log": True}
        self.assertEqual([one.code("Peek", **peek) for one in (worker, other)], [DENIED, NOT_FOUND])
        self.assertEqual(inspector.call("Peek", **peek)["job"]["log"]["text"], "own")

    def test_logs_leave_calls_for_renewals(self) -> None:
        lease = self.node.add_lease("a")
        worker = self.node.grpc(self.node.token("a", "work:a", limits={"calls_per_second": 4}))
        wait_until(lambda: any(worker.code("Touch", leases=[lease], log="line") != "OK"
                               for _ in range(10)))
        self.assertEqual(worker.code("Touch", leases=[lease]), "OK")

    def test_a_list_of_workflows_says_nothing_about_other_queues(self) -> None:
        node = self.node
        for name in "a.1", "b", "b", "b", "c":
            node.admin.call("AddSteps", lease=node.add_lease(name),
                            steps=[{"kind": "STEP_KIND_VALUE", "name": "a"}])
        client = node.grpc(node.token("a", "inspect:a.*,work:b,manage:b,enqueue:b"))
        page = client.call("Manage/ListWorkflows", page_size=1)
        self.assertEqual([job["queue"] for job in page.pop("jobs")], ["a.1"])
        self.assertEqual(page, {"scanned_jobs": 1})
        self.assertEqual([client.code("Manage/ListWorkflows", queue=name) for name in "bc"],
                         [DENIED, NOT_FOUND])


if __name__ == "__main__":
    unittest.main()
