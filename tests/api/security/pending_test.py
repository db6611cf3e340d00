"""A producer settles only its own pending jobs."""

import unittest

from tests.api.security.secured import SecuredNode
from tests.api.tls.tls_node import InFolder


class Pending(InFolder):
    def test_two_producers_with_one_request_id_get_their_own_jobs_and_tokens(self) -> None:
        node = SecuredNode(self).with_admin()
        ann, bob = (node.grpc(node.token(name, "enqueue:a")) for name in ("ann", "bob"))
        hers, his = (client.call("EnqueuePending", queue="a", jobs=[{}], request_id="order-7")
                     for client in (ann, bob))
        job_id = hers["results"][0]["job_id"]
        for client, added, left in (bob, his, "2"), (ann, hers, "1"):
            client.call("SettlePending", action="PENDING_ACTION_CANCEL",
                        jobs=[{"job_id": job_id, "token": added["token"]}])
            self.assertEqual(node.admin.call("GetQueue", name="a")["counts"]["pending"], left)

    def test_a_producer_over_its_rate_still_renews_and_cancels(self) -> None:
        node = SecuredNode(self).with_admin()
        client = node.grpc(node.token("shop", "enqueue:a", limits={"calls_per_second": 1}))
        added = client.call("EnqueuePending", queue="a", jobs=[{}])
        job = {"job_id": added["results"][0]["job_id"], "token": added["token"]}
        for action in ["RENEW"] * 50 + ["CANCEL"]:
            settled = client.call("SettlePending", action=f"PENDING_ACTION_{action}", jobs=[job])
            self.assertNotIn("error", settled["results"][0])
        self.assertEqual(client.code("EnqueuePending", queue="a", jobs=[{}]), "RESOURCE_EXHAUSTED")


if __name__ == "__main__":
    unittest.main()
