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


if __name__ == "__main__":
    unittest.main()
