"""Children, steps and approvals stay within an identity's permissions and limits."""

import json
import unittest
from typing import Any

import grpc
from google.protobuf.message_factory import MessageFactory

from tests.api.http.http_node import JSON
from tests.api.security.secured import METHODS, SecuredNode
from tests.api.tls.tls_node import InFolder
from tests.harness.wait import wait_until

DENIED, EXHAUSTED = "PERMISSION_DENIED", "RESOURCE_EXHAUSTED"


def suspension(lease: Any, *queues: str) -> dict[str, Any]:
    return {"lease": lease, "mode": "COMPLETE_MODE_SUSPEND",
            "children": [{"step": str(n), "queue": queue, "job": {}}
                         for n, queue in enumerate(queues)]}


class Children(InFolder):
    def setUp(self) -> None:
        super().setUp()
        self.node = SecuredNode(self).with_admin()
        self.lease = self.node.add_lease("a")
        self.key = {"queue": "b", "parent_id": self.lease["job_id"], "step": "0"}

    def suspend(self) -> str:
        """Returns the id of the child in the queue b."""
        self.node.admin.call("Complete", **suspension(self.lease, "b"))
        wait_until(lambda: self.node.admin.code("Peek", key=self.key) == "OK")
        return str(self.node.admin.call("Peek", key=self.key)["job"]["id"])

    def test_each_childs_queue_needs_the_permission_to_enqueue(self) -> None:
        node = self.node
        token = node.token("w", "work:a,enqueue:b,work:seen")
        client = node.grpc(token)
        for queue in "a", "seen", "unknown":
            request = suspension(self.lease, "b", queue)
            self.assertEqual(client.code("Complete", **request), DENIED)
            self.assertIn(f"lacks the permission enqueue:{queue}",
                          node.post(token, "Holdfast/Complete", **request)[1])
            send, responses = client.stream("Work", subscribe={"queues": ["a"]})
            send({"settlements": [{"complete_job": request}]})
            result = next(one["results"][0] for one in responses if "results" in one)
            self.assertEqual(result["error"]["code"], 7)
        self.assertNotIn("steps", client.call("ListSteps", job_id=self.lease["job_id"]))
        self.assertEqual(client.call("Complete", **suspension(self.lease, "b"))["results"][0]
                         .get("error"), None)

    def test_an_approval_needs_the_permission_to_work_on_its_own_queue(self) -> None:
        node, child = self.node, self.suspend()
        for number, allow in enumerate(("work:a,manage:a", "work:a,enqueue:b,manage:b,inspect:b")):
            client = node.grpc(node.token(f"t{number}", allow))
            self.assertIn(client.code("FinishJob", key=self.key), (DENIED, "NOT_FOUND"))
            self.assertEqual(client.code("FinishJob", job_id=child), "NOT_FOUND")
        approver = node.grpc(node.token("approver", "work:b"))
        self.assertEqual(approver.call("FinishJob", key=self.key)["job_id"], child)
        self.assertEqual(approver.code("ListSteps", job_id=self.lease["job_id"]), "NOT_FOUND")

    def test_a_cleanup_needs_the_permission_to_enqueue(self) -> None:
        client = self.node.grpc(self.node.token("w", "work:a,enqueue:b"))
        for queue, code in ("a", DENIED), ("b", "OK"):
            step = {"kind": "STEP_KIND_ON_ABORT", "name": "on_abort",
                    "on_abort": {"queue": queue, "job": {}}}
            self.assertEqual(client.code("AddSteps", lease=self.lease, steps=[step]), code)
            send, responses = client.stream("Work", subscribe={"queues": ["a"]})
            send({"settlements": [{"add_steps": {"lease": self.lease, "steps": [step]}}]})
            result = next(one["results"][0] for one in responses if "results" in one)
            self.assertEqual(result.get("error", {}).get("code"), 7 if code == DENIED else None)

    def test_a_kick_of_a_step_needs_only_manage_and_shows_others_nothing(self) -> None:
        node = self.node
        node.admin.call("Complete", lease=self.lease, mode="COMPLETE_MODE_BURY",
                        steps=[{"kind": "STEP_KIND_ERROR", "name": "hotel"}])
        stranger = node.grpc(node.token("stranger", "manage:b"))
        ids = [self.lease["job_id"]]
        for name in "hotel", "other":
            (result,) = stranger.call("KickJobs", job_ids=ids, steps=[name])["results"]
            self.assertEqual(result["error"]["code"], 5)
        owner = node.grpc(node.token("owner", "manage:a"))
        self.assertEqual(owner.call("KickJobs", job_ids=ids, steps=["hotel"])["results"], [{}])

    def test_a_cancel_needs_a_permission_only_for_the_root(self) -> None:
        node, child = self.node, self.suspend()
        node.grpc(node.token("m", "manage:a")).call("DeleteJobs", job_ids=[self.lease["job_id"]])
        wait_until(lambda: node.admin.code("Peek", job_id=child) == "NOT_FOUND")

    def test_a_producer_cannot_cancel_a_child_of_a_foreign_workflow(self) -> None:
        node, child = self.node, self.suspend()
        for number, allow in enumerate(("enqueue:b", "enqueue:b,inspect:*,manage:c,work:c")):
            token = node.token(f"t{number}", allow)
            self.assertEqual(node.grpc(token).code("DeleteJobs", key=self.key), DENIED)
            self.assertIn("lacks the permission manage:b",
                          node.post(token, "Holdfast/DeleteJobs", key=self.key)[1])
            self.assertNotEqual(node.beanstalk(token).send(f"delete {child}"), "DELETED")
            self.assertEqual(node.grpc(token).code("WaitForJob", key=self.key, wait="0s"), "OK")
        self.assertEqual(node.admin.code("Peek", job_id=child), "OK")

    def test_a_grandchild_belongs_to_its_root_and_to_the_workers_above_it(self) -> None:
        node, child = self.node, self.suspend()
        lease = node.admin.call("Reserve", queues=["b"], lease="600s")["jobs"][0]["lease"]
        owners = ["enqueue:a", "work:a", "manage:a", "work:b", "manage:c"]
        node.admin.call("Complete", **suspension(lease, *"c" * len(owners)))
        keys = [{"queue": "c", "parent_id": child, "step": str(n)} for n in range(len(owners))]
        wait_until(lambda: node.admin.code("Peek", key=keys[-1]) == "OK")
        stranger = node.grpc(node.token("stranger", "enqueue:b,enqueue:c"))
        self.assertEqual(stranger.code("DeleteJobs", key=keys[0]), DENIED)
        for allow, key in zip(owners, keys, strict=True):
            owner = node.grpc(node.token(key["step"], f"enqueue:c,{allow}"))
            for _ in "first", "repeat":
                results = owner.call("DeleteJobs", key=key, request_id=allow)["results"]
                self.assertNotIn("error", results[0])
            self.assertEqual(node.admin.code("Peek", key=key), "NOT_FOUND")

    def test_a_suspension_may_use_twice_the_limit_of_stored_jobs(self) -> None:
        node = self.node
        client = node.grpc(node.token("w", "work:a,enqueue:b", limits={"stored_jobs": 5}))
        self.assertEqual(client.code("Complete", **suspension(self.lease, *"b" * 11)), EXHAUSTED)
        self.assertEqual(client.code("Complete", **suspension(self.lease, *"b" * 10)), "OK")
        self.assertEqual(client.code("Enqueue", queue="b", jobs=[{}]), EXHAUSTED)

    def test_json_cannot_give_a_job_the_key_of_a_child(self) -> None:
        body = json.dumps({"queue": "b", "jobs": [{"dedup_key": "@"}]}).encode()
        headers = {**JSON, "Authorization": f"Bearer {self.node.admin.token}"}
        status, text = self.node.request("POST", "/v1/Holdfast/Enqueue",
                                         body.replace(b"@", b"\xffkey"), headers)
        self.assertEqual(status, 400, text)

    def test_grpc_cannot_spell_the_key_of_a_child(self) -> None:
        child, admin = self.suspend(), self.node.admin
        forged = b"\xff" + int(self.lease["job_id"]).to_bytes(8, "big") + b"0"
        key = {"dedup_key": "@" * len(forged)}
        for name, fields in (("Enqueue", {"queue": "b", "jobs": [key]}),
                             ("DeleteJobs", {"key": {"queue": "b", **key}})):
            request = MessageFactory().GetPrototype(METHODS[f"Holdfast/{name}"][0].input_type)
            data = request(**fields).SerializeToString().replace(b"@" * len(forged), forged)
            with self.assertRaisesRegex(grpc.RpcError, "UTF-8"):
                admin.channel.unary_unary(f"/holdfast.v1.Holdfast/{name}")(
                    data, metadata=[("authorization", f"Bearer {admin.token}")])
        self.assertEqual(admin.code("Peek", job_id=child), "OK")


if __name__ == "__main__":
    unittest.main()
