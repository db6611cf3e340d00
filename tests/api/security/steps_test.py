"""A revocation ends the storing of steps on an open Work stream."""

import unittest
from typing import Any

from tests.api.security.secured import SecuredNode, end_of
from tests.api.tls.tls_node import InFolder
from tests.harness.wait import wait_until


def addition(lease: Any, name: str) -> dict[str, Any]:
    return {"lease": lease, "steps": [{"kind": "STEP_KIND_VALUE", "name": name}],
            "request_id": name}


class Steps(InFolder):
    def test_a_revoked_token_adds_no_step_and_loses_none(self) -> None:
        node = SecuredNode(self).with_admin()
        client = node.grpc(node.token("w", "work:a"))
        node.add_job("a")
        send, responses = client.stream(
            "Work", subscribe={"queues": ["a"], "credits": 1, "lease": "3600s"})
        lease = next(one["jobs"][0]["lease"] for one in responses if "jobs" in one)
        send({"settlements": [{"add_steps": addition(lease, "early")}]})
        result = next(one["results"][0] for one in responses if "results" in one)
        self.assertEqual(result["step_count"], 1)

        node.admin.call("Tokens/RevokeToken", name="w")
        wait_until(lambda: client.code("Tokens/GetIdentity") == "UNAUTHENTICATED")
        send({"settlements": [{"add_steps": addition(lease, "late")}]})
        self.assertEqual(end_of(responses), "UNAUTHENTICATED")
        self.assertEqual(client.code("AddSteps", **addition(lease, "early")), "UNAUTHENTICATED")
        rows = node.admin.call("ListSteps", job_id=lease["job_id"])["steps"]
        self.assertEqual([row["name"] for row in rows], ["early"])

        # The lease outlasts the token, so a worker with a new one goes on.
        renewed = node.grpc(node.token("new", "work:a"))
        self.assertEqual(renewed.call("AddSteps", **addition(lease, "late"))["step_count"], 2)


if __name__ == "__main__":
    unittest.main()
