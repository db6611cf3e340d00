"""Finding out what is wrong: filters, failure groups, sorted queues, problems and workers."""

import collections
import subprocess
import unittest
import uuid
from queue import SimpleQueue
from typing import Any

import grpc

from tests.api.manage.managed_node import BURIED, encode, ids_of, start_cluster, start_node
from tests.harness import overlap
from tests.harness.wait import wait_until


class InspectTest(unittest.TestCase):
    def test_filters_list_each_match_once_in_both_directions(self) -> None:
        node = start_node(self)
        slow = node.add_failed("q", 600, "too slow", attributes={"tenant": "a"})
        refused = node.add_failed("q", 30, "refused", attributes={"tenant": "b"})
        cases: list[tuple[Any, list[str]]] = [
            ({}, slow + refused),
            ({"error_contains": "slow"}, slow),
            ({"attributes": {"tenant": "b"}}, refused),
            ({"body_prefix": encode(59)}, [slow[59], *slow[590:]]),
            ({"body_contains": encode(9), "error_contains": "refused"}, refused[9::10]),
            ({"min_failures": 5}, [])]
        for condition, expected in cases:
            with self.subTest(condition):
                self.assertEqual(ids_of(node.jobs("q", filter=condition)), expected)
                backwards = node.jobs("q", filter=condition, newest_first=True, scan_limit=170)
                self.assertEqual(ids_of(backwards), expected[::-1])
        page = node.call("ListJobs", queue="q", state=BURIED, filter=cases[2][0], scan_limit=7)
        self.assertEqual((page["jobs"], page["scanned_jobs"]), ([], 7))
        node.post("Holdfast/ListJobs", 400, queue="q", state=BURIED, newest_first=True,
                  page_token=page["next_page_token"])
        job = node.call("Peek", job_id=slow[123], body_bytes_max=2)["job"]
        self.assertEqual((job["body"], job["omitted_body_bytes"]), (encode(12), 1))

    def test_failures_that_differ_in_numbers_and_ids_form_one_group(self) -> None:
        node = start_node(self)
        for order, seconds in (17, "2"), (uuid.uuid4(), "1.25"), ("a9f3", "1,000"):
            node.add_failed("q", 4, f"order {order} took {seconds} s\n{uuid.uuid4()}")
        node.add_failed("q", 2, "é" * 300)
        node.call("Enqueue", queue="r", jobs=[{}, {"delay": "900s"}])
        node.call("Release", leases=[node.call("Reserve", queues=["r"])["jobs"][0]["lease"]],
                  mode="RELEASE_MODE_FAIL", delay="900s", failure={"message": "busy"})
        expected = {"order # took # s": 12, "é" * 100: 2, "busy": 1}
        wait_until(lambda: len(node.manage("GroupFailures")["groups"]) == 3)
        groups = node.manage("GroupFailures")["groups"]
        self.assertEqual([(group["pattern"], int(group["jobs"])) for group in groups],
                         list(expected.items()))

        summed: collections.Counter[str] = collections.Counter()
        token = ""
        for _ in range(16):
            page = node.manage("GroupFailures", scan_limit=1, page_token=token)
            summed.update({group["pattern"]: int(group["jobs"]) for group in page["groups"]})
            token = page["next_page_token"]
        self.assertEqual((summed, token), (expected, ""))

        node.add_failed("q", 1, "order 1 took 1 s")
        self.assertEqual(node.manage("GroupFailures")["groups"][0]["jobs"], "13")
        for group in groups:
            count = node.manage("CountJobs", queue=group["queue"], state=group["state"],
                                filter=group["filter"])
            self.assertEqual(count["matching_jobs"], group["jobs"])

    def test_many_problems_of_one_kind_do_not_hide_another_kind(self) -> None:
        node = start_node(self, alert_age="1ms")
        for number in range(5):
            node.call("Enqueue", queue=f"late{number}", jobs=[{}])
        node.call("PauseQueue", queue="paused", allow_missing=True)
        wait_until(lambda: int(node.manage("GetOverview")["total_problems"]) >= 11)
        first = node.manage("GetOverview", max_problems=3 + sum(
            not problem["queue"] for problem in node.manage("GetOverview")["problems"]))
        self.assertEqual([problem["kind"] for problem in first["problems"] if problem["queue"]],
                         ["queue_no_workers", "queue_late", "queue_paused"])

    def test_queues_are_ranked_and_their_problems_reported(self) -> None:
        node = start_node(self, log_format="json")

        def queue_problems() -> list[tuple[str, str]]:
            return [(problem["queue"], problem["kind"])
                    for problem in node.manage("GetOverview")["problems"] if problem["queue"]]
        self.assertEqual(queue_problems(), [])
        node.run("queue set Mail.big --alert-age 1h")
        node.call("Enqueue", queue="Mail.big", jobs=[{}] * 9)
        node.add_failed("mail.broken", 2)
        node.call("PauseQueue", queue="paused", allow_missing=True, reason="migration")
        node.run("queue set urgent --alert-age 1ms")
        node.call("Enqueue", queue="urgent", jobs=[{}])
        wait_until(lambda: len(queue_problems()) == 4)
        overview = node.manage("GetOverview", with_history=True)
        self.assertEqual(queue_problems(),
                         [("urgent", "queue_no_workers"), ("urgent", "queue_late"),
                          ("mail.broken", "queue_buried"), ("paused", "queue_paused")])
        self.assertEqual((overview["queues"], overview["counts"]["ready"]), ("4", "10"))
        self.assertTrue(overview["history"]["ready"])
        self.assertIn("(migration)", node.run("problems --queue paused"))
        self.assertEqual([line["queue"] for line in node.events("queue_no_workers")], ["urgent"])
        node.await_metric('holdfast_queue_buried_total{queue="mail.broken"}', 2)
        node.await_metric('holdfast_problems{kind="queue_late"}', 1)

        for flags, names in {"--order trouble": "urgent mail.broken paused Mail.big",
                             "--order ready --limit 2": "Mail.big urgent",
                             "--search MAIL": "Mail.big mail.broken"}.items():
            queues = node.run_json(f"queue list {flags}")
            self.assertEqual([queue["name"] for queue in queues], names.split())
        first = node.call("ListQueues", order="QUEUE_ORDER_AGE", page_size=3)
        rest = node.call("ListQueues", order="QUEUE_ORDER_AGE", page_token=first["next_page_token"])
        self.assertIn("oldest_ready_age", first["queues"][0]["counts"])
        self.assertEqual([queue["name"] for queue in rest["queues"]], ["paused"])

    def test_beanstalkd_worker_is_listed_until_after_it_quits(self) -> None:
        node = start_node(self, listen_beanstalk="127.0.0.1:0")
        node.call("Enqueue", queue="q", jobs=[{}])
        connection = node.send(b"watch q\r\nreserve\r\n", "beanstalk")

        def workers(field: str) -> list[Any]:
            return [worker[field] for worker in node.manage("ListWorkers", queue="q")["workers"]]
        wait_until(lambda: workers("held_jobs") == [1])
        self.assertEqual(workers("address"), [f"127.0.0.1:{connection.getsockname()[1]}"])
        connection.sendall(b"quit\r\n")
        wait_until(lambda: workers("state") == ["WORKER_STATE_STOPPED"])

    def test_every_node_shows_a_stuck_worker_until_it_recovers_or_leaves(self) -> None:
        nodes = start_cluster(self)
        # WorkRequests: subscribe {queues: "q"}, health {abandoned_handlers: 2, stuck: true}, and
        # health {}.
        subscribe, stuck, well = b"\x0a\x03\x0a\x01q", b"\x2a\x04\x08\x02\x10\x01", b"\x2a\x00"
        requests: SimpleQueue[bytes | None] = SimpleQueue()
        self.addCleanup(requests.put, None)
        channel = self.enterContext(grpc.insecure_channel(nodes[2].ports()["grpc"]))
        stream = channel.stream_stream("/holdfast.v1.Holdfast/Work")(iter(requests.get, None))

        def await_stuck(count: int) -> None:
            for node in nodes:
                node.await_metric('holdfast_problems{kind="worker_stuck"}', count)
                problems = node.run_json("problems --queue q")
                self.assertEqual([(each["kind"], each["node_id"]) for each in problems],
                                 [("worker_stuck", 3)] * count)
            self.assertEqual(nodes[0].run("workers").count(" stuck "), count)
        requests.put(subscribe + stuck)
        await_stuck(1)
        self.assertEqual(nodes[0].run_json("workers")[0]["abandoned_handlers"], 2)
        requests.put(well)
        await_stuck(0)
        requests.put(stuck)
        await_stuck(1)
        stream.cancel()
        await_stuck(0)

    def test_any_node_knows_the_workers_of_the_others(self) -> None:
        first, second, third = start_cluster(self)
        polled, pushed = (first.run(f"enqueue {queue} x").strip() for queue in ("a", "b"))
        for _ in range(2):
            second.call("Reserve", queues=["a"], lease="900s", worker={"name": "é" * 200})
        # The command ends with the worker.
        worker = self.enterContext(subprocess.Popen(third.client_line(
            "work", "b", "--", "sh", "-c", "exec tail --pid $PPID -f /dev/null")))
        self.addCleanup(worker.kill)

        def workers() -> list[Any]:
            return sorted((row["node_id"], row["state"], row.get("held_jobs"))
                          for row in first.run_json("workers"))
        wait_until(lambda: workers() == [(2, "active", None), (3, "active", 1)])
        wait_until(lambda: f"held by: {'é' * 127} at node 2" in first.run(f"peek --id {polled}"))
        wait_until(lambda: f":{worker.pid} at node 3" in first.run(f"peek --id {pushed}"))
        worker.kill()
        wait_until(lambda: (3, "lost", 1) in workers())

        second.kill()
        third.kill()
        wait_until(lambda: first.manage("ListWorkers")["unreachable_node_ids"] == ["2", "3"])
        wait_until(lambda: {"no_leader", "member_lost"} <= {
            problem["kind"] for problem in first.manage("GetOverview")["problems"]})


if __name__ == "__main__":
    overlap.main()
