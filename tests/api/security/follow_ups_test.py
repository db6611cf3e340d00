"""Follow-ups, batches and dead letters stay within an identity's permissions and limits."""

import pathlib
import unittest
from typing import Any

from tests.api.security.secured import SecuredNode, end_of
from tests.api.tls.tls_node import InFolder
from tests.harness.wait import wait_until

DENIED, EXHAUSTED = "PERMISSION_DENIED", "RESOURCE_EXHAUSTED"


def to(*queues: str, **spec: Any) -> list[dict[str, Any]]:
    return [{"queue": queue, "job": spec} for queue in queues]


def first(responses: Any, field: str) -> Any:
    return next(response[field][0] for response in responses if field in response)


class FollowUps(InFolder):
    def setUp(self) -> None:
        super().setUp()
        self.node = SecuredNode(self, audit_log="audit").with_admin()

    def queues(self) -> list[str]:
        return [queue["name"] for queue in self.node.admin.call("ListQueues")["queues"]]

    def test_each_target_needs_the_permission_to_enqueue(self) -> None:
        node = self.node
        token = node.token("a", "work:a,enqueue:a,manage:a,enqueue:next.*,work:seen")
        client, lease = node.grpc(token), node.add_lease("a")
        for target in ("seen", "unknown"):
            for method, request in (
                    ("Complete", {"lease": lease, "follow_ups": to("next.1", target)}),
                    ("Enqueue", {"queue": "a", "batch": {"name": "b", "on_end": to(target)[0]}}),
                    ("Enqueue", {"queue": "a", "batch": {"name": "b", "on_end": to("next.1")[0],
                                                         "on_success": to(target)[0]}}),
                    ("UpdateQueue", {"queue": {"name": "a", "dead_letter_queue": target}})):
                self.assertEqual(client.code(method, **request), DENIED, request)
                status, text = node.post(token, f"Holdfast/{method}", **request)
                self.assertEqual(status, 403)
                self.assertIn(f"lacks the permission enqueue:{target}", text)
        foreign = client.call("Complete", lease=node.add_lease("b"), follow_ups=to("next.1"))
        self.assertEqual(foreign["results"][0]["error"]["code"], 5)
        self.assertEqual((self.queues(), node.admin.call("ListBatches")), (["a", "b"], {}))

        client.call("UpdateQueue", queue={"name": "a", "dead_letter_queue": "next.dead"})
        node.admin.call("UpdateQueue", queue={"name": "a", "dead_letter_queue": "unknown"})
        client.call("UpdateQueue", queue={"name": "a", "max_jobs": 5})
        client.call("UpdateQueue", queue={"name": "a"}, update_mask="deadLetterQueue")
        client.call("Complete", lease=lease, follow_ups=to("next.1"))
        wait_until(lambda: "next.1" in self.queues())

    def test_open_streams_refuse_one_message_and_end_with_their_token(self) -> None:
        node = self.node
        client = node.grpc(node.token("a", "work:a,enqueue:a"))
        batch = {"name": "b", "on_end": to("refused.1")[0]}
        send, responses = client.stream("EnqueueStream", sequence=1, queue="a", batch=batch)
        self.assertEqual(first(responses, "acknowledgements")["error"]["code"], 7)
        send({"sequence": 2, "queue": "a", "jobs": [{}], "batch": {"name": "b"}})
        self.assertEqual(first(responses, "acknowledgements")["batch_state"], "BATCH_STATE_OPEN")

        send, responses = client.stream("Work", subscribe={"queues": ["a"], "credits": 2})
        lease = first(responses, "jobs")["lease"]
        send({"settlements": [{"complete_job": {"lease": lease, "follow_ups": to("refused.2")}}]})
        self.assertEqual(first(responses, "results")["error"]["code"], 7)
        send({"settlements": [{"complete_job": {"lease": lease, "follow_ups": to("a")}}]})
        lease = first(responses, "jobs")["lease"]
        wait_until(lambda: all(f"refused.{n}" in pathlib.Path("audit").read_text() for n in (1, 2)))

        node.admin.call("Tokens/RevokeToken", name="a")
        wait_until(lambda: client.code("Tokens/GetIdentity") == "UNAUTHENTICATED")
        send({"settlements": [{"complete_job": {"lease": lease, "follow_ups": to("a")}}]})
        self.assertEqual(end_of(responses), "UNAUTHENTICATED")
        self.assertEqual(node.admin.call("GetQueue", name="a")["counts"]["total_enqueued"], "2")

    def test_a_revocation_stops_sender_and_worker_but_loses_no_message(self) -> None:
        node = self.node
        client = node.grpc(node.token("a", "work:a,enqueue:a"))
        message = {"key": {"queue": "a", "dedup_key": "cart"}, "or_enqueue": {}}
        client.call("SendMessage", name="first", **message)
        send, responses = client.stream(
            "Work", subscribe={"queues": ["a"], "credits": 1, "knows_waits": True,
                               "on_disconnect": "ON_DISCONNECT_RELEASE"})
        lease = first(responses, "jobs")["lease"]
        client.call("SendMessage", name="second", **message)
        node.admin.call("Tokens/RevokeToken", name="a")
        wait_until(lambda: client.code("Tokens/GetIdentity") == "UNAUTHENTICATED")
        self.assertEqual(client.code("SendMessage", name="late", **message), "UNAUTHENTICATED")
        done = {"lease": lease, "seen_steps": 2, "unread_messages": 0}
        send({"settlements": [{"complete_job": done}]})
        self.assertEqual(end_of(responses), "UNAUTHENTICATED")
        (job,) = node.admin.call("Reserve", queues=["a"], wait="20s", knows_waits=True)["jobs"]
        rows = node.admin.call("ListSteps", job_id=job["id"])["steps"]
        self.assertEqual([row["name"] for row in rows], ["first", "second"])

    def test_follow_ups_count_as_stored_jobs_even_while_they_wait(self) -> None:
        node = self.node
        node.admin.call("UpdateQueue", queue={"name": "t", "max_jobs": 1})
        client = node.grpc(node.token("a", "work:a,enqueue:t", limits={"stored_jobs": 6}))
        lease = node.add_lease("a")
        self.assertEqual(client.code("Complete", lease=lease, follow_ups=to("t") * 7), EXHAUSTED)
        batch = {"name": "b", "on_end": to("t")[0], "on_success": to("t")[0]}
        self.assertEqual(client.code("Enqueue", queue="t", jobs=[{}] * 5, batch=batch), EXHAUSTED)
        client.call("Complete", lease=lease, follow_ups=to("t") * 3)
        # Follow-ups of an invalid lease use up the rest, until the node has counted again.
        missing = {"job_id": 10**9, "token": 1}
        client.code("Complete", lease=missing, follow_ups=to("t") * 3)
        wait_until(lambda: client.code("Complete", lease=missing, follow_ups=to("t") * 2) == "OK")
        lease = node.add_lease("a")
        send, responses = client.stream("Work", subscribe={"queues": ["a"]})
        send({"settlements": [{"complete_job": {"lease": lease, "follow_ups": to("t") * 4}}]})
        self.assertIn("limited to 6 stored jobs", first(responses, "results")["error"]["message"])
        node.admin.call("UpdateQueue", queue={"name": "t", "max_jobs": 9})
        wait_until(lambda: node.admin.call("GetQueue", name="t")["counts"].get("ready") == "3")
        node.admin.call("Enqueue", queue="t", jobs=[{}] * 6)
        wait_until(
            lambda: client.code("Complete", lease=missing, follow_ups=to("t") * 2) == EXHAUSTED)
        # These add nothing.
        client.call("Enqueue", queue="t", batch={"name": "b", "close": True})
        self.assertEqual(client.call("Complete", lease=lease)["results"], [{}])

    def test_follow_ups_on_a_stream_count_towards_the_rate_of_bytes(self) -> None:
        node = self.node
        client = node.grpc(node.token("a", "work:a,enqueue:t", limits={"bytes_per_second": 100}))
        send, responses = client.stream("Work", subscribe={"queues": ["a"]})
        answers = []
        for _ in range(2):
            request = {"lease": node.add_lease("a"), "follow_ups": to("t", body="AAAA" * 30000)}
            send({"settlements": [{"complete_job": request}]})
            answers.append(str(first(responses, "results")))
        self.assertEqual(["bytes per second" in answer for answer in answers], [False, True])

    def test_lists_hold_only_the_batches_that_the_caller_may_inspect(self) -> None:
        node = self.node
        visible = ["a.1", "a.2", "c", "e"]
        for queue in [*visible, "a-hidden", "c.hidden", "hidden"]:
            for name in "12":
                node.admin.call("Enqueue", queue=queue, batch={"name": name})
        client = node.grpc(node.token("a", "inspect:e,inspect:a.*,inspect:c,inspect:h,work:*"))
        for size in (1, 2, 3, 4, 100):
            names, page = [], {"next_page_token": ""}
            while "next_page_token" in page:
                page = client.call("ListBatches", page_size=size,
                                   page_token=page["next_page_token"])
                names += [(batch["queue"], batch["name"]) for batch in page["batches"]]
            self.assertEqual(names, [(queue, name) for queue in visible for name in "12"])
        self.assertEqual(client.code("ListBatches", queue="hidden"), DENIED)
        self.assertEqual(node.grpc(node.token("b", "work:*")).call("ListBatches"), {})


if __name__ == "__main__":
    unittest.main()
