"""Calls by dedup key need a permission for the key's queue."""

import json
import pathlib
import unittest
from typing import Any

from tests.api.security.secured import SecuredNode, end_of
from tests.api.tls.tls_node import InFolder
from tests.harness.wait import wait_until

DENIED, NOT_FOUND = "PERMISSION_DENIED", "NOT_FOUND"
KEY = {"queue": "a", "dedup_key": "k"}
METHODS = ("Peek", "WaitForJob", "DeleteJobs")


class Keys(InFolder):
    def setUp(self) -> None:
        super().setUp()
        self.node = SecuredNode(self, audit_log="audit").with_admin()

    def add(self) -> str:
        return self.node.add_job("a", dedup_key="k", dedup_scope="DEDUP_SCOPE_DONE")

    def test_each_call_needs_its_permission_and_a_refusal_reveals_nothing(self) -> None:
        for number, (allow, codes) in enumerate({
                "enqueue:a": [DENIED, "OK", "OK"],
                "enqueue:a,inspect:b,manage:b": [DENIED, "OK", "OK"],
                "inspect:a,enqueue:b,manage:b": ["OK", "OK", DENIED],
                "manage:a,enqueue:b,inspect:b": [DENIED, DENIED, "OK"],
                "work:a,enqueue:b": [DENIED] * 3,
                "manage:b,enqueue:b,inspect:b": [NOT_FOUND] * 3,
                "monitor": [NOT_FOUND] * 3}.items()):
            token = self.node.token(f"t{number}", allow)
            client, job_id = self.node.grpc(token), self.add()
            for method, code in zip(METHODS, codes, strict=True):
                self.assertEqual(client.code(method, key=KEY), code, (allow, method))
                if code != "OK":
                    path = f"Holdfast/{method}"
                    self.assertEqual(self.node.post(token, path, key=KEY),
                                     self.node.post(token, path, key=KEY | {"dedup_key": "x"}))
            self.assertEqual(self.node.admin.code("Peek", job_id=job_id),
                             NOT_FOUND if codes[2] == "OK" else "OK", allow)

    def test_a_restored_job_needs_manage_because_it_passes_the_key(self) -> None:
        self.add()
        jobs = [{"dedup_key": "k", "restored": {"key": "r"}}]
        for name, allow, code in ("a", "enqueue:a", DENIED), ("b", "enqueue:a,manage:a", "OK"):
            client = self.node.grpc(self.node.token(name, allow))
            self.assertEqual(client.code("Enqueue", queue="a", jobs=jobs), code, allow)

    def test_a_producer_cannot_delete_by_id_and_each_delete_is_audited(self) -> None:
        client, job_id = self.node.grpc(self.node.token("producer", "enqueue:a")), self.add()
        self.assertEqual(client.code("DeleteJobs", job_ids=[job_id]), DENIED)
        for key in (KEY, {}):
            self.assertEqual(client.code("DeleteJobs", job_ids=[job_id], key=key),
                             "INVALID_ARGUMENT")
        self.assertEqual(client.call("DeleteJobs", key=KEY), {"results": [{"job_id": job_id}]})

        def deletes() -> list[Any]:
            lines = pathlib.Path("audit").read_text().split("\n")[:-1]
            return [(each["identity"], each["queue"], each["result"], each["detail"])
                    for each in map(json.loads, lines) if each["action"].endswith("DeleteJobs")]

        wait_until(lambda: len(deletes()) == 4)
        self.assertIn(("producer", "", "NOT_PERMITTED", "'producer' lacks the permission manage."),
                      deletes())
        self.assertIn(("producer", "a", "OK", 'key.queue="a" key.dedup_key="k"'), deletes())

    def test_a_get_takes_the_key_from_its_query(self) -> None:
        job_id = self.node.add_job("a", dedup_key="a b&é")
        headers = {"Authorization": f"Bearer {self.node.token('reader', 'inspect:a')}"}
        for method in METHODS[:2]:
            status, text = self.node.request(
                "GET", f"/v1/Holdfast/{method}?key.queue=a&key.dedup_key=a%20b%26%C3%A9", None,
                headers)
            self.assertEqual((status, json.loads(text)["job"]["id"]), (200, job_id))

    def test_a_revocation_ends_a_wait(self) -> None:
        client = self.node.grpc(self.node.token("a", "enqueue:a", limits={"waiting_workers": 1}))
        self.add()
        waits = [client.start("WaitForJob", iter([{"key": KEY, "wait": "3600s"}]))
                 for _ in range(2)]
        wait_until(lambda: any(wait.done() for wait in waits))  # Refused, so the other is open.
        self.node.admin.call("Tokens/RevokeToken", name="a")
        self.assertEqual(sorted(end_of(wait) for wait in waits),
                         ["RESOURCE_EXHAUSTED", "UNAUTHENTICATED"])


if __name__ == "__main__":
    unittest.main()
