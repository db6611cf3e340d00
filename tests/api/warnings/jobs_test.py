"""Warnings about jobs over HTTP and beanstalkd, and what an operator sees of them."""

import json
import unittest

from tests.api.http.http_node import JSON, Node

DOOMED = {"delay": "2h", "ttl": "1h"}


class JobsTest(unittest.TestCase):
    def enqueue(self, node, query, *jobs, headers=None):
        """Returns the status, and the codes that were returned or rejected."""
        body = json.dumps({"queue": "q", "jobs": jobs}).encode()
        status, text = node.request("POST", f"/v1/Holdfast/Enqueue?{query}", body,
                                    JSON | (headers or {}))
        answer = json.loads(text)
        if status == 409:
            return status, [answer["details"][0]["metadata"]["warning"]]
        return status, [warning["code"] for warning in answer.get("warnings", [])]

    def test_query_and_header_reject_and_silence(self):
        node, code = Node(self).wait_ready(), "delay_beyond_ttl"
        self.assertNotIn("warnings", node.call("Enqueue", queue="q", jobs=[{}]))
        for query, expected in {
            "": (200, [code]),
            "warnings=warn": (200, [code]),
            "warnings=ERROR&body_format=text": (409, [code]),
            f"warnings=error&silence_warnings=other%2C+{code}": (200, []),
            "warnings=strict": (400, []),
        }.items():
            self.assertEqual(self.enqueue(node, query, DOOMED), expected, query)
        headers = {"Holdfast-Reject-Warnings": code}
        self.assertEqual(self.enqueue(node, "", DOOMED, headers=headers), (409, [code]))
        self.assertEqual(node.call("GetQueue", name="q")["counts"]["delayed"], "3")

    def test_full_queue_warns_or_refuses_the_whole_call(self):
        node = Node(self).wait_ready()
        node.call("UpdateQueue", queue={"name": "q", "max_jobs": 1})
        self.assertEqual(self.enqueue(node, "warnings=error", {}, {}), (409, ["job_refused"]))
        for _ in range(2):
            self.assertEqual(self.enqueue(node, "warnings=error", {"dedup_key": "k"}), (200, []))
        self.assertEqual(self.enqueue(node, "", {}), (200, ["job_refused"]))
        node.await_metric('holdfast_warnings_total{code="job_refused"}', 2)

    def test_idempotency_key_is_no_request_id(self):
        node, code = Node(self).wait_ready(), "idempotency_key_ignored"
        headers = {"Idempotency-Key": "a"}
        self.assertEqual(self.enqueue(node, "warnings=error", {}, headers=headers), (409, [code]))
        self.assertEqual(self.enqueue(node, "", {}, headers=headers), (200, [code]))
        self.assertEqual(node.call("GetQueue", name="q")["counts"]["ready"], "1")
        self.assertEqual(self.enqueue(node, f"silence_warnings={code}", {}, headers=headers),
                         (200, []))
        status, _ = node.request("POST", "/v1/Holdfast/Enqueue?warnings=error",
                                 json.dumps({"queue": "q", "jobs": [{}], "request_id": "a"}),
                                 JSON | headers)
        self.assertEqual(status, 200)

    def test_operator_sees_the_warnings_of_another_protocol(self):
        node = Node(self, listen_beanstalk="127.0.0.1:0", log_format="json").wait_ready()
        node.call("UpdateQueue", queue={"name": "default", "ttl": "1h"})
        puts = b"".join(b"put 0 %d 60 1\r\nx\r\n" % delay for delay in (60, 7200, 7200))
        with node.send(puts, "beanstalk").makefile("rb") as replies:
            for _ in range(3):
                self.assertRegex(replies.readline(), b"^INSERTED")
        node.await_metric('holdfast_warnings_total{code="delay_beyond_ttl"}', 2)
        logged = node.events("call_warning")[0]
        self.assertEqual((logged["code"], logged["queue"]), ("delay_beyond_ttl", "default"))


if __name__ == "__main__":
    unittest.main()
