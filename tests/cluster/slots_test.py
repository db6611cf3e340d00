"""Request ids in slots meet snapshots, abandoned calls and a full disk.

    slots_test.py HOLDFAST LIBFAULTS [TEST...]
"""

import unittest
from typing import Any

import grpc

from tests.api.contract.calls import HOUR, Caller, lead
from tests.api.contract.nodes import Node
from tests.api.contract.stubs import v1
from tests.api.http.http_node import HOLDFAST
from tests.cluster.faulty_nodes import Faults
from tests.harness.ports import ANY_PORT, reserve_address
from tests.harness.wait import PATIENCE_S, wait_until

FORGOTTEN = "OUTCOME_FORGOTTEN"


def in_slot(number: int) -> dict[str, Any]:
    return {"request_id": f"slot/{number}", "request_id_in_slot": True}


def enqueue_request(number: int) -> Any:
    return v1.EnqueueRequest(queue="mail", jobs=[{"body": b"%d" % number}], **in_slot(number))


def reserve_request(number: int, **fields: Any) -> Any:
    return v1.ReserveRequest(queues=["mail"], lease=HOUR, **in_slot(number), **fields)


def enqueue(node: Node, number: int) -> Any:
    return node.stubs[0].Enqueue(enqueue_request(number), timeout=PATIENCE_S)


def reserve(node: Node, number: int, **fields: Any) -> Any:
    return node.stubs[0].Reserve(reserve_request(number, **fields), timeout=PATIENCE_S)


def bodies(node: Node, state: int = v1.JOB_STATE_READY) -> list[bytes]:
    return [job.body for job in Caller([node]).jobs("mail", state)]


class Slots(unittest.TestCase):
    def setUp(self) -> None:
        self.faults = Faults(self)
        self.node = self.enterContext(Node(HOLDFAST, prefix=self.faults.prefix, shards=1,
                                           min_free_bytes="64MiB", listen_http=ANY_PORT))

    def assert_refused(self, reason: str, node: Node, number: int) -> None:
        with self.assertRaises(grpc.RpcError) as refusal:
            enqueue(node, number)
        details = dict(refusal.exception.trailing_metadata())["grpc-status-details-bin"]
        self.assertIn(reason.encode(), details)

    def test_a_leader_that_got_a_slot_by_snapshot_knows_its_number(self) -> None:
        first = self.node
        enqueue(first, 1)
        added, taken = enqueue(first, 2), reserve(first, 3)
        # The last flush cuts the log, so a new member needs the state.
        first.restart().wait_ready()
        address = reserve_address()
        first.cli("cluster", "add", 2, address)
        second = self.enterContext(Node(HOLDFAST, shards=1, node_id=2, listen=address,
                                        join=first.address))
        lead(second, 2)
        second.wait_until(lambda: second.cli("cluster", "remove", 1, "--yes"),
                          ignore=AssertionError)

        self.assert_refused(FORGOTTEN, second, 1)
        self.assertEqual(enqueue(second, 2).results, added.results)
        self.assertEqual(reserve(second, 3).jobs[0].lease, taken.jobs[0].lease)
        self.assertFalse(enqueue(second, 4).replayed)
        self.assert_refused(FORGOTTEN, second, 2)
        self.assertEqual(bodies(second), [b"2", b"4"])

    def test_the_call_after_a_timeout_gets_its_own_answer(self) -> None:
        node = self.node
        self.faults.afflict("hang")
        with self.assertRaises(grpc.RpcError) as late:
            node.stubs[0].Enqueue(enqueue_request(1), timeout=0.3)
        self.assertEqual(late.exception.code(), grpc.StatusCode.DEADLINE_EXCEEDED)
        following = node.stubs[0].Enqueue.future(enqueue_request(2), timeout=PATIENCE_S)
        self.faults.heal()
        answer = following.result()
        self.assertFalse(answer.replayed)
        self.assertEqual(Caller([node]).peek(answer.results[0].job_id).body, b"2")
        self.assert_refused(FORGOTTEN, node, 1)
        # The first call may have timed out before it reached the node.
        self.assertIn(bodies(node), ([b"1", b"2"], [b"2"]))

    def test_a_cancelled_reserve_takes_nothing_from_the_next_call(self) -> None:
        node = self.node
        caller = Caller([node])
        caller.call("UpdateQueue", queue={"name": "mail", "max_jobs": 10},
                    update_mask={"paths": ["max_jobs"]})
        cancelled = node.stubs[0].Reserve.future(reserve_request(1, wait=HOUR))
        waiting = 'holdfast_queue_waiting_workers{queue="mail"} 1'
        wait_until(lambda: waiting in node.request("GET", "/metrics")[1])
        cancelled.cancel()
        following = node.stubs[0].Reserve.future(reserve_request(2, wait=HOUR), timeout=PATIENCE_S)
        job = caller.add("mail", body=b"x")
        self.assertEqual([taken.id for taken in following.result().jobs], [job])
        # The libraries send this after a cancelled reserve, and it may come late.
        with self.assertRaises(grpc.RpcError) as refusal:
            reserve(node, 1, give_back=True)
        self.assertEqual(refusal.exception.code(), grpc.StatusCode.FAILED_PRECONDITION)
        self.assertEqual(bodies(node, v1.JOB_STATE_RESERVED), [b"x"])

    def test_a_call_that_a_full_disk_refused_releases_nothing_and_can_be_repeated(self) -> None:
        node = self.node
        first = enqueue(node, 1)
        self.faults.afflict("full")
        node.restart().wait_ready()
        self.assert_refused("DISK_FULL", node, 2)
        taken = reserve(node, 1)
        self.assertEqual(reserve(node, 1).jobs[0].lease, taken.jobs[0].lease)

        self.faults.heal()
        again = wait_until(lambda: enqueue(node, 1), ignore=grpc.RpcError)
        self.assertEqual(again.results, first.results)
        self.assertEqual([enqueue(node, 2).replayed for _ in range(2)], [False, True])
        self.assertEqual(bodies(node), [b"2"])


if __name__ == "__main__":
    unittest.main()
