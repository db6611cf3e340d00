"""One identity cannot see or change another's jobs, or exceed its limits."""

import unittest
from typing import Any

import grpc

from tests.api.security.secured import SecuredNode, end_of
from tests.api.tls.tls_node import InFolder, trusting
from tests.harness.wait import wait_until

EXHAUSTED = "RESOURCE_EXHAUSTED"


def first(responses: Any, field: str) -> Any:
    return next(response[field] for response in responses if field in response)


def enqueue_in_slot(number: int) -> dict[str, Any]:
    return {"queue": "a", "jobs": [{}], "request_id": f"slot/{number}", "request_id_in_slot": True}


class Tenants(InFolder):
    def setUp(self) -> None:
        super().setUp()
        self.node = SecuredNode(self).with_admin()

    def test_foreign_jobs_look_like_missing_ones(self) -> None:
        node = self.node
        token = node.token("a", "work:a.*,enqueue:a.*,inspect:b")
        client = node.grpc(token)
        foreign, missing = node.add_lease("b"), {"job_id": 10**9, "token": 1}
        results = client.call("Delete", leases=[node.add_lease("a.1"), foreign, missing])["results"]
        self.assertNotIn("error", results[0])
        self.assertEqual(results[1], results[2])

        send, responses = client.stream("Work", subscribe={"queues": ["a.1"]})
        send({"settlements": [{"sequence": 1, "bury_jobs": {"leases": [foreign]}}]})
        self.assertEqual(first(responses, "results")[0]["results"], results[2:])
        self.assertEqual(client.call("Peek", job_id=foreign["job_id"])["job"]["state"],
                         "JOB_STATE_RESERVED")

        send, responses = client.stream("EnqueueStream", sequence=1, queue="a.1", jobs=[{}])
        self.assertNotIn("error", first(responses, "acknowledgements")[0])
        send({"sequence": 2, "queue": "c", "jobs": [{}]})
        self.assertEqual(first(responses, "acknowledgements")[0]["error"]["code"], 5)
        self.assertEqual(client.code("Reserve", queues=["a.1", "c"]), "NOT_FOUND")
        self.assertEqual(client.code("Peek", next={"queue": "a.1", "state": "JOB_STATE_READY"}),
                         "PERMISSION_DENIED")

        node.add_job("default")
        beanstalk = node.beanstalk(token)
        beanstalk.send("watch a.empty")
        self.assertEqual(beanstalk.send("reserve-with-timeout 0"), "TIMED_OUT")

        # The same request id must not replay another identity's jobs.
        self.assertIn("jobs", node.admin.call("Reserve", queues=["default"], request_id="same"))
        own = client.call("Reserve", queues=["a.1"], request_id="same")["jobs"][0]
        self.assertEqual(own["queue"], "a.1")
        repeat = client.call("Reserve", queues=["a.1"], request_id="same")
        self.assertEqual(repeat["jobs"][0]["lease"], own["lease"])

    def test_lists_hold_only_what_the_caller_may_inspect(self) -> None:
        node = self.node
        visible = ["a.1", "a.2", "c", "e"]
        for name in [*visible, "a-hidden", "c.hidden", "hidden"]:
            node.add_job(name, buried=True)
        token = node.token("a", "inspect:e,inspect:a.*,inspect:a.1,inspect:c,inspect:h,work:*")
        client = node.grpc(token)
        for size in (1, 2, 3, 100):
            names, page = [], {"next_page_token": ""}
            while "next_page_token" in page:
                page = found = client.call("ListQueues", page_size=size,
                                           page_token=page["next_page_token"])
                names += [queue["name"] for queue in found["queues"]]
            self.assertEqual(names, visible)
        self.assertEqual(client.call("ListQueues", prefix="c."), {})

        worker = node.beanstalk(node.admin.token)
        for line in ("watch hidden", "watch c", "reserve-with-timeout 0"):
            worker.send(line)
        tubes = node.beanstalk(token).send("list-tubes").split("\n- ")[1:]
        self.assertEqual(sorted(tubes), visible)
        node.admin.call("Schedules/PutSchedule", queue="hidden", name="x", job={},
                        timing={"every": "86400s"})
        node.admin.call("Manage/StartTask", spec={
            "queue": "c.hidden", "action": "TASK_ACTION_RETRY", "state": "JOB_STATE_BURIED"})
        self.check_hidden(token, "ListQueues", order="QUEUE_ORDER_BURIED")
        for method in ("Manage/ListWorkers", "Manage/ListTasks", "Manage/GroupFailures",
                       "Schedules/ListSchedules"):
            self.check_hidden(token, method)
        self.assertEqual(client.call("Manage/GetOverview")["queues"], "4")

    def test_groups_come_only_from_queues_that_the_caller_may_inspect(self) -> None:
        node = self.node
        for name in ("a.1", "a-hidden", "c", "c.hidden"):
            for group in ("x", "y"):
                node.add_job(name, group=group)
        client = node.grpc(node.token("a", "inspect:a.*,inspect:c,work:*"))
        for order in ("GROUP_ORDER_NAME", "GROUP_ORDER_BACKLOG", "GROUP_ORDER_AGE"):
            groups = client.call("ListGroups", order=order, name="x")["groups"]
            self.assertEqual(sorted(group["queue"] for group in groups), ["a.1", "c"])
        # This token continues within a-hidden.
        first = node.admin.call("ListGroups", page_size=1)
        self.assertEqual(first["groups"][0]["queue"], "a-hidden")
        rest = client.call("ListGroups", page_token=first["next_page_token"])
        self.assertEqual([group["queue"] for group in rest["groups"]], ["a.1", "a.1", "c", "c"])
        self.assertEqual(node.grpc(node.token("b", "work:*")).code("ListGroups"),
                         "PERMISSION_DENIED")

    def check_hidden(self, token: str, method: str, **fields: Any) -> None:
        wait_until(lambda: "hidden" in str(self.node.admin.call(method, **fields)))
        self.assertNotIn("hidden", str(self.node.grpc(token).call(method, **fields)), method)

    def test_rates_and_storage_are_limited_for_each_identity(self) -> None:
        node = self.node
        job = {"body": "AAAA" * 200}
        for limit, value in {"calls_per_second": 1, "bytes_per_second": 1, "stored_jobs": 1,
                             "stored_bytes": 1000}.items():
            token = node.token(limit, f"enqueue:{limit}", limits={limit: value})
            answers = [node.post(token, "Holdfast/Enqueue", queue=limit, jobs=[job])
                       for _ in range(5)]
            self.assertEqual(answers[0][0], 200)
            self.assertRegex(max(answers)[1], f"limited to {value} {limit.replace('_', ' ')}")
            self.assertRegex(max(answers)[1], "(?s)IDENTITY_LIMIT.*RetryInfo")
            node.add_job(limit)
        beanstalk = node.beanstalk(token)
        beanstalk.send("use stored_bytes")
        self.assertEqual(beanstalk.put("x" * 600), "OUT_OF_MEMORY")
        node.admin.call("PurgeQueue", queue="stored_bytes")
        wait_until(lambda: beanstalk.put("x" * 600).startswith("INSERTED"))

    def test_a_call_over_its_quota_leaves_its_slot_as_it_was(self) -> None:
        node = self.node
        client = node.grpc(node.token("a", "enqueue:a", limits={"stored_jobs": 1}))
        added = client.call("Enqueue", **enqueue_in_slot(1))
        self.assertEqual(client.code("Enqueue", **enqueue_in_slot(2)), EXHAUSTED)
        node.admin.call("PurgeQueue", queue="a")
        wait_until(lambda: client.code("Enqueue", **enqueue_in_slot(1)) == "OK")
        self.assertNotIn("jobs", node.admin.call("ListJobs", queue="a", state="JOB_STATE_READY"))
        second = wait_until(lambda: client.call("Enqueue", **enqueue_in_slot(2)),
                            ignore=grpc.RpcError)
        self.assertNotIn("replayed", second)
        self.assertNotEqual(second["results"], added["results"])

    def test_a_revoked_token_neither_reads_nor_advances_a_slot(self) -> None:
        node = self.node
        revoked, other = (node.grpc(node.token(name, "enqueue:a")) for name in ("old", "other"))
        revoked.call("Enqueue", **enqueue_in_slot(5))
        node.admin.call("Tokens/RevokeToken", name="old")
        wait_until(lambda: revoked.code("Enqueue", **enqueue_in_slot(5)) == "UNAUTHENTICATED")
        self.assertEqual(revoked.code("Enqueue", **enqueue_in_slot(9)), "UNAUTHENTICATED")
        # The slot of an enqueue belongs to its queue, so a producer can change its token.
        self.assertIn("replayed", other.call("Enqueue", **enqueue_in_slot(5)))
        self.assertNotIn("replayed", other.call("Enqueue", **enqueue_in_slot(6)))
        self.assertEqual(other.code("Enqueue", **enqueue_in_slot(5)), "FAILED_PRECONDITION")

    def test_workers_with_different_tokens_share_no_slot(self) -> None:
        self.node.admin.call("Enqueue", queue="a", jobs=[{}] * 3)
        jobs = set()
        for name, number in ("first", 5), ("same", 5), ("lower", 1):
            jobs.add(self.node.grpc(self.node.token(name, "work:a")).call(
                "Reserve", queues=["a"], lease="600s", request_id=f"slot/{number}",
                request_id_in_slot=True)["jobs"][0]["id"])
        self.assertEqual(len(jobs), 3)

    def test_certificate_identifies_http_and_beanstalkd_clients(self) -> None:
        self.node.token("mailer", "enqueue:default", certificate_name="app")
        self.node.client = trusting(identity="certs/client-app")
        self.assertIn("mailer", self.node.request("GET", "/v1/Tokens/GetIdentity")[1])
        beanstalk = self.node.beanstalk(certificate="certs/client-app")
        self.assertRegex(beanstalk.put("x"), "INSERTED [1-9]")
        self.assertEqual(beanstalk.send("stats"), "NOT_PERMITTED")

    def test_stream_over_its_rate_still_settles_its_jobs(self) -> None:
        self.node.admin.call("Enqueue", queue="a", jobs=[{}] * 10)
        client = self.node.grpc(self.node.token("a", "work:a", limits={"calls_per_second": 1}))
        send, responses = client.stream("Work", subscribe={"queues": ["a"], "credits": 10})
        for number, job in enumerate(first(responses, "jobs"), 1):
            send({"settlements": [{"sequence": number, "delete_jobs": {"leases": [job["lease"]]}}]})
            self.assertNotIn("error", str(first(responses, "results")))
        self.assertEqual(client.code("Tokens/GetIdentity"), EXHAUSTED)

    def test_steps_on_a_stream_run_into_no_debt(self) -> None:
        # Their debt blocked the token's Touch calls for a minute, so its leases expired.
        self.node.admin.call("Enqueue", queue="a", jobs=[{}])
        client = self.node.grpc(self.node.token("a", "work:a", limits={"calls_per_second": 1}))
        send, responses = client.stream("Work", subscribe={"queues": ["a"], "credits": 1})
        lease = first(responses, "jobs")[0]["lease"]
        steps = [{"add_steps": {"lease": lease, "steps": [{"kind": "STEP_KIND_VALUE", "name": n}]}}
                 for n in map(str, range(50))]
        send({"settlements": [*steps, {"complete_job": {"lease": lease}}]})
        results = []
        while len(results) <= len(steps):
            results += first(responses, "results")
        self.assertIn("limited to 1 calls per second", str(results[:-1]))
        self.assertNotIn("error", str(results[-1]))

    def test_connections_and_waiting_workers_are_limited_and_come_back(self) -> None:
        node = self.node
        token = node.token("a", "work:a", limits={"connections": 1, "waiting_workers": 1})
        client, second = node.grpc(token), node.grpc(token)
        _, stream = client.stream("Work", subscribe={"queues": ["a"], "credits": 1})
        next(stream)
        self.assertEqual(second.code("Tokens/GetIdentity"), EXHAUSTED)
        self.assertEqual(node.beanstalk().put(f"oauth {token}"), "OUT_OF_MEMORY")
        self.assertEqual(client.code("Reserve", queues=["a"], wait="0.01s"), EXHAUSTED)
        self.assertEqual(end_of(client.stream("Work", subscribe={"queues": ["a"]})[1]), EXHAUSTED)
        self.assertEqual(client.code("Reserve", queues=["a"]), "OK")
        stream.cancel()
        client.channel.close()
        wait_until(lambda: second.code("Reserve", queues=["a"], wait="0.01s") == "OK")
        self.assertEqual(second.code("Reserve", queues=["a"], wait="0.01s"), "OK")


if __name__ == "__main__":
    unittest.main()
