"""The headers that name a leader, as any gRPC client sees them: hints_test.py HOLDFAST"""

import sys
import unittest

import grpc

from tests.harness.cluster import Cluster
from tests.harness.node import Node
from tests.harness.process import ProcessFailed
from tests.harness.wait import PATIENCE_S

BINARY = sys.argv.pop(1)
JOBS = "/holdfast.v1.Holdfast/"
NODE_INFO = "/holdfast.v1.Admin/GetNodeInfo"
FOR_QUEUE = (("holdfast-queue", "q"),)
# Encoded by hand, so that the test needs no generated code.
ENQUEUE = b"\x0a\x01q\x12\x00"  # queue: "q", jobs: {}
SUBSCRIBE = b"\x0a\x03\x0a\x01q"  # subscribe: {queues: "q"}
DELETE = b"\x0a\x04\x08\x63\x10\x01"  # leases: {job_id: 99, token: 1}


class MixedNode(Node):
    """Node 3 advertises no address."""

    def __init__(self, binary, *flags, **settings):
        number = settings["node_id"]
        super().__init__(binary, *flags,
                         advertise_client=None if number == 3 else settings["listen"], **settings)


def headers(node, path, request=b"", metadata=()):
    with grpc.insecure_channel(node.address, [("grpc.enable_http_proxy", 0)]) as channel:
        call = channel.stream_stream(path)(iter([request]), PATIENCE_S, metadata)
        list(call)
        return dict(call.initial_metadata())


def leader(*arguments):
    return headers(*arguments).get("holdfast-leader")


def make_leader(cluster, node):
    """Returns when every node knows that `node` leads."""
    number = node.settings["node_id"]

    def is_known():
        node.cli("cluster", "transfer", number)
        return all(each.ask("cluster", "status")["leaders"] == [number] for each in cluster)

    node.wait_until(is_known, f"node {number} to lead", ignore=ProcessFailed)


class HintsTest(unittest.TestCase):
    def test_both_servers_name_only_another_leader_that_advertises(self):
        cluster = self.enterContext(Cluster(BINARY, 3, node_class=MixedNode, shards=1))
        first, second, third = cluster
        # Otherwise the cluster moves a leader back after a few seconds.
        first.wait_until(lambda: first.cli("cluster", "set", "--balance", "off"),
                         ignore=ProcessFailed)
        make_leader(cluster, second)
        self.check_named(first, second, third)
        make_leader(cluster, first)
        self.check_named(second, first, third)
        make_leader(cluster, third)
        self.check_not_named(second)

    def check_named(self, asked, leading, silent):
        hint = headers(asked, JOBS + "Enqueue", ENQUEUE)
        self.assertEqual(hint.get("holdfast-leader"), leading.address)
        self.assertEqual(hint["holdfast-shards"], "1")
        own = headers(leading, NODE_INFO, b"", FOR_QUEUE)
        self.assertEqual(own["holdfast-leader"], "none")
        self.assertEqual(own["holdfast-cluster"], hint["holdfast-cluster"])
        self.assertEqual(leader(asked, NODE_INFO, b"", FOR_QUEUE), leading.address)
        self.assertEqual(leader(asked, JOBS + "Delete", DELETE), leading.address)
        self.assertEqual(leader(asked, JOBS + "Work", SUBSCRIBE, FOR_QUEUE), leading.address)
        self.assertEqual(leader(asked, JOBS + "EnqueueStream", b"", FOR_QUEUE), leading.address)
        self.assertIsNone(leader(asked, NODE_INFO))
        self.assertIsNone(leader(asked, "/grpc.health.v1.Health/Check", b"", FOR_QUEUE))
        self.assertIsNone(leader(leading, JOBS + "Enqueue", ENQUEUE))
        self.assertIsNone(leader(silent, JOBS + "Enqueue", ENQUEUE, FOR_QUEUE))

    def check_not_named(self, asked):
        self.assertEqual(leader(asked, NODE_INFO, b"", FOR_QUEUE), "none")
        self.assertIsNone(leader(asked, JOBS + "Enqueue", ENQUEUE))


if __name__ == "__main__":
    unittest.main()
