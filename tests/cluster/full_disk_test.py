"""A cluster serves around a nearly full disk, and refuses only jobs once no quorum has room.

    full_disk_test.py HOLDFAST

A reserve that is larger than any disk stands in for the full disk.
"""

import itertools
import json
import socket
import sys
import unittest

from tests.harness import overlap
from tests.harness.cluster import Cluster
from tests.harness.node import Node
from tests.harness.ports import split_address
from tests.harness.wait import PATIENCE_S, wait_until

HOLDFAST = sys.argv.pop(1)
FULL = "500TiB"
ROOM = "1MiB"
QUEUES = [f"q{number}" for number in range(9)]
PORTS = {"listen_http": "127.0.0.1:0", "listen_beanstalk": "127.0.0.1:0"}


def http(node, path, request=None):
    """Returns the status and the body. It never retries."""
    body = None if request is None else json.dumps(request).encode()
    return node.request("POST" if body else "GET", path, body, {"Content-Type": "application/json"})


def enqueue(node, queue="mail"):
    return http(node, "/v1/Holdfast/Enqueue", {"queue": queue, "jobs": [{}]})


def beanstalk_put(node):
    with socket.create_connection(split_address(node.ports()["beanstalk"]), PATIENCE_S) as client:
        client.sendall(b"put 0 0 60 1\r\nx\r\n")
        with client.makefile() as replies:
            return replies.readline().split()[0]


def pass_on(node, source, *targets):
    """Completes a job with a follow-up for each target. Returns the response's body."""
    job, = json.loads(http(node, "/v1/Holdfast/Reserve",
                           {"queues": [source], "wait": "60s", "lease": "1h"})[1])["jobs"]
    return http(node, "/v1/Holdfast/Complete", {
        "lease": job["lease"], "follow_ups": [{"queue": name, "job": {}} for name in targets]})[1]


def leaders(node):
    return set(node.ask("cluster", "status", codes=range(256))["leaders"])


def term(node):
    """Of the first shard, in the copy of node 1."""
    members = node.ask("cluster", "status", codes=range(256))["members"]
    return members[0]["status"]["replicas"][0]["term"]


def restart(node, min_free_bytes):
    node.settings["min_free_bytes"] = min_free_bytes
    node.restart().wait_ready()


class FullDisk(unittest.TestCase):
    def setUp(self):
        self.nodes = self.enterContext(Cluster(HOLDFAST, shards=3, min_free_bytes=ROOM, **PORTS))

    def test_the_others_lead_and_store_for_one_full_node(self):
        full, second, third = self.nodes
        restart(full, FULL)
        wait_until(lambda: enqueue(full)[0] == 200)
        # The node gives away even the shards that an operator hands to it.
        before = term(full)
        wait_until(lambda: full.cli("cluster", "transfer", 1) and term(full) > before)
        wait_until(lambda: leaders(full) == {2, 3})
        for queue in QUEUES:
            self.assertEqual(enqueue(full, queue)[0], 200, queue)
            full.cli("enqueue", queue, "job")
        self.assertEqual(beanstalk_put(full), "INSERTED")
        self.assertEqual(http(full, "/readyz")[0], 200)
        self.assertIn("node 1 has a nearly full disk", full.cli("cluster", "status").stdout)
        full.cli("schedule", "set", "ticks", "--queue", "ticks", "--every", "1s")
        wait_until(lambda: http(full, "/v1/Holdfast/GetQueue?name=ticks")[0] == 200)

        second.stop()
        wait_until(lambda: leaders(third) == {3})
        second.start().wait_ready()
        restart(full, ROOM)
        wait_until(lambda: leaders(full) == {1, 2, 3})

    def test_without_a_quorum_that_has_room_only_producers_are_refused(self):
        first, second, third = self.nodes
        first.cli("enqueue", "work", "job", "--count", 2)
        first.cli("enqueue", QUEUES[0], "job", "--count", 6)
        restart(first, FULL)
        restart(second, FULL)
        wait_until(lambda: "the disks of nodes 1, 2 are nearly full" in enqueue(third)[1])
        wait_until(lambda: leaders(third) == {3})
        first.cli("work", "work", "--max-jobs", 1, "--", "true")

        restart(third, FULL)
        for node in self.nodes:
            wait_until(lambda node=node: "DISK_FULL" in enqueue(node)[1])
            self.assertEqual(beanstalk_put(node), "OUT_OF_MEMORY")
            wait_until(lambda node=node: http(node, "/readyz")[0] == 200)
        first.cli("work", "work", "--max-jobs", 1, "--", "true")
        counts = json.loads(http(first, "/v1/Holdfast/GetQueue?name=work")[1])["counts"]
        self.assertEqual((int(counts["ready"]), int(counts["reserved"])), (0, 0))
        # A pipeline drains through leaders and followers, and across shards. A fan-out waits.
        for node in self.nodes:
            self.assertIn("DISK_FULL", pass_on(node, QUEUES[0], *QUEUES[1:3]))
            for source, target in itertools.pairwise(QUEUES):
                self.assertNotIn("error", pass_on(node, source, target))
            self.assertNotIn("error", pass_on(node, QUEUES[-1]))

        restart(first, ROOM)
        restart(second, ROOM)
        for node in self.nodes:
            wait_until(lambda node=node: enqueue(node)[0] == 200)


class RefusingNode(unittest.TestCase):
    def test_a_single_node_stays_ready_and_the_command_line_moves_on(self):
        full = self.enterContext(Node(HOLDFAST, shards=1, min_free_bytes=FULL, **PORTS))
        other = self.enterContext(Node(HOLDFAST, shards=1, min_free_bytes=ROOM))
        self.assertIn("DISK_FULL", enqueue(full)[1])
        self.assertEqual(http(full, "/readyz")[0], 200)
        both = f"{full.address},{other.address}"
        full.cli("enqueue", "mail", "job", "--endpoint", both)
        full.cli("enqueue", "mail", "--lines", "-", "--endpoint", both, stdin="job\n")
        other.cli("work", "mail", "--max-jobs", 2, "--", "true")


if __name__ == "__main__":
    overlap.main()
