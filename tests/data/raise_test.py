"""Interrupts the raise of old data with kills and lost members.

    tests/data/raise_test.py HOLDFAST LIBFAULTS
"""

import json
import os
import pathlib
import signal
import sys
import unittest

import grpc

from tests.api.contract.stubs import v1
from tests.data.beanstalk import Beanstalk
from tests.data.old_data import (
    ANY_CODE,
    OLDEST_SERVED_LEVEL,
    mark_of,
    old_recordings,
    recorded_level,
    table_level_of,
    wait_until_it_misses,
    with_faults,
)
from tests.data.recorded_cluster import MEMBERS, RecordedCluster, clock_a_year_after, level_of
from tests.data.recording import CALL_S, Node, address_of, jobs_of, unpack
from tests.harness.ports import ANY_PORT
from tests.harness.process import run, temporary_folder
from tests.harness.wait import wait_until

BINARY = os.path.abspath(sys.argv.pop(1))
LIBFAULTS = os.path.abspath(sys.argv.pop(1))
RECORDINGS = old_recordings("cluster")
OLDEST_AND_NEWEST = RECORDINGS[0], RECORDINGS[-1]
ACROSS_SHARDS = v1.ReserveRequest(queues=[f"tube-{number}" for number in range(4, 8)])
SYNCS_MAX = 200
SERVED = OLDEST_SERVED_LEVEL


def dying_at(sync, folder, clock):
    """The environment of a node that is killed at this sync."""
    env = with_faults(clock, LIBFAULTS, folder / "faults")
    (folder / f"faults/kill-{sync}").touch()
    return env


def run_until_one_dies(nodes):
    """Kills the other nodes too. Returns False if all became ready first."""
    def is_ready(node):
        return (table_level_of(node.data) == SERVED
                and node.cli("health", "--timeout", "1s", codes=ANY_CODE).returncode == 0)

    def has_died():
        return not all(node.running() for node in nodes)

    wait_until(lambda: has_died() or all(map(is_ready, nodes)), pause_s=0.002)
    died = has_died()
    for node in nodes:
        node.kill()
        assert node.wait() == -signal.SIGKILL, node.log_tail()
    return died


def wait_for_log(node, text):
    node.wait_until(lambda: text in node.log_tail(), repr(text))


class Kills(unittest.TestCase):
    def check_lone_node(self, recording, sync, stages):
        known = json.loads((recording / "killed.json").read_text(encoding="utf-8"))
        with temporary_folder() as name:
            folder = pathlib.Path(name)
            unpack(recording / "killed.tar.xz", folder)
            clock = clock_a_year_after(folder)
            node = Node(BINARY, folder, 1, env=dying_at(sync, folder, clock))
            self.addCleanup(node.close)
            died = run_until_one_dies([node])
            stages.add((mark_of(node.data) == SERVED, table_level_of(node.data) == SERVED))
            with Node(BINARY, folder, 1, env=clock) as node:
                self.assertEqual(level_of(node), SERVED)
                now = {str(job.job_id): job.body for job in jobs_of(node)}
            self.assertLessEqual(known["jobs"].items(), now.items())
            self.assertFalse(now.keys() & {str(job) for job in known["deleted"]})
        return died

    def test_a_lone_node_can_be_killed_at_each_sync(self):
        # The table of members and then the shards rise in the log, with a sync each.
        for recording in OLDEST_AND_NEWEST:
            with self.subTest(recording.name):
                stages = set()
                self.assertFalse(all(self.check_lone_node(recording, sync, stages)
                                     for sync in range(1, SYNCS_MAX)))
                self.assertEqual(stages, {(False, False), (True, False), (True, True)})

    def check_cluster(self, recording, sync):
        with RecordedCluster(BINARY, recording) as cluster:
            env = dying_at(sync, cluster.folder, cluster.clock)
            died = run_until_one_dies([cluster.start(number, env=env) for number in MEMBERS])
            if any(table_level_of(cluster.data(number)) == SERVED for number in MEMBERS):
                self.assertEqual(cluster.marks(), [SERVED] * 3)
            cluster.check_serves(cluster.start_all())
        return died

    def test_a_cluster_can_be_killed_at_each_sync(self):
        self.assertFalse(all(self.check_cluster(RECORDINGS[-1], sync)
                             for sync in range(1, SYNCS_MAX)))

    def test_a_cluster_can_be_killed_before_any_mark_and_between_the_marks(self):
        for recording in RECORDINGS:
            with self.subTest(recording.name), RecordedCluster(BINARY, recording) as cluster:
                nodes = [cluster.start(1), cluster.start(2)]
                wait_until_it_misses(nodes[0], 4)
                for node in nodes:
                    node.kill()
                self.assertEqual(cluster.marks(), [cluster.level] * 3)

                nodes = [cluster.start(1), cluster.start(2)]
                wait_until_it_misses(nodes[0], 4)
                # Node 1 cannot write its mark while this name is taken.
                obstacle = cluster.data(1) / "identity.json.new"
                obstacle.mkdir()
                nodes.append(cluster.start(4))
                wait_for_log(nodes[1], "node 1 has not stored")
                for node in nodes:
                    node.kill()
                self.assertEqual(cluster.marks(), [cluster.level, SERVED, SERVED])
                self.assertEqual({table_level_of(node.data) for node in nodes}, {cluster.level})

                obstacle.rmdir()
                cluster.check_serves(cluster.start_all())


class DeadMember(unittest.TestCase):
    def start_without_node_4(self, cluster, *flags):
        nodes = [cluster.start(1, *flags), cluster.start(2, *flags)]
        for node in nodes:
            wait_until_it_misses(node, 4)
        return nodes

    def assert_grpc_is_unavailable(self, node):
        calls = [("Enqueue", v1.EnqueueRequest(queue="orders", jobs=[v1.JobSpec()])),
                 ("Reserve", v1.ReserveRequest(queues=["orders"])),
                 ("Reserve", ACROSS_SHARDS),
                 ("PurgeQueue", v1.PurgeQueueRequest(queue="orders")),
                 ("DeleteQueue", v1.DeleteQueueRequest(name="orders")),
                 ("GetQueue", v1.GetQueueRequest(name="orders")),
                 ("ListQueues", v1.ListQueuesRequest()),
                 ("ListJobs", v1.ListJobsRequest(queue="orders", state=v1.JOB_STATE_READY))]
        for method, request in calls:
            with self.subTest(method, request=request):
                with self.assertRaises(grpc.RpcError) as rejection:
                    getattr(node.jobs, method)(request, timeout=CALL_S)
                self.assertEqual(rejection.exception.code(), grpc.StatusCode.UNAVAILABLE)

    def assert_http_is_unavailable(self, node):
        plain = {"Content-Type": "application/json"}
        # An open node accepts any key.
        sqs = {"Content-Type": "application/x-amz-json-1.0", "X-Amz-Date": "20270101T000000Z",
               "Authorization": "AWS4-HMAC-SHA256 Credential=any/20270101/us-east-1/sqs/"
                                f"aws4_request, SignedHeaders=host, Signature={'0' * 64}"}
        calls = [
            ("http", "/v1/Holdfast/Enqueue", {"queue": "orders", "jobs": [{}]}, plain),
            ("http", "/v1/Holdfast/Reserve", {"queues": ["orders"]}, plain),
            ("http", "/3/projects/p/queues/orders/messages", {"messages": [{"body": "x"}]}, plain),
            ("http", "/3/projects/p/queues/orders/reservations", {}, plain),
            ("sqs", "/", {"QueueUrl": "orders", "MessageBody": "x"},
             sqs | {"X-Amz-Target": "AmazonSQS.SendMessage"}),
            ("sqs", "/", {"QueueUrl": "orders"},
             sqs | {"X-Amz-Target": "AmazonSQS.ReceiveMessage"})]
        for port, path, body, headers in calls:
            with self.subTest(path=path, body=body):
                status, text = node.request("POST", path, json.dumps(body), headers, port)
                self.assertEqual(status, 503, text)
        self.assertEqual(node.request("GET", "/readyz")[0], 503)

    def test_no_protocol_is_served_until_it_returns(self):
        ports = [f"--listen-{name}={ANY_PORT}" for name in ("http", "sqs", "beanstalk")]
        for recording in OLDEST_AND_NEWEST:
            with self.subTest(recording.name), RecordedCluster(BINARY, recording) as cluster:
                nodes = self.start_without_node_4(cluster, *ports)
                for node in nodes:
                    self.assert_grpc_is_unavailable(node)
                    self.assert_http_is_unavailable(node)
                    client = Beanstalk(node.ports()["beanstalk"])
                    self.addCleanup(client.close)
                    self.assertEqual(client.ask("put 0 0 60 1", b"x"), ["INTERNAL_ERROR"])
                self.assertEqual(cluster.marks(), [cluster.level] * 3)
                cluster.check_serves([*nodes, cluster.start(4)])
                self.assertTrue(nodes[0].jobs.Reserve(ACROSS_SHARDS, timeout=CALL_S).jobs)

    def test_the_raise_follows_its_removal(self):
        for recording in RECORDINGS:
            with self.subTest(recording.name), RecordedCluster(BINARY, recording) as cluster:
                nodes = self.start_without_node_4(cluster)
                nodes[0].cli("cluster", "remove", 4, "--yes")
                cluster.check_serves(nodes)

    def test_the_raise_follows_its_replacement(self):
        for recording in OLDEST_AND_NEWEST:
            with self.subTest(recording.name), RecordedCluster(BINARY, recording) as cluster:
                nodes = self.start_without_node_4(cluster)
                cluster.data(4).rename(cluster.folder / "lost")
                nodes[0].cli("cluster", "replace", 4)
                cluster.check_serves([*nodes, cluster.start(4, "--join", address_of(1))])

    def test_a_backup_before_the_raise_has_the_old_level_and_every_job(self):
        for recording in RECORDINGS:
            with self.subTest(recording.name), RecordedCluster(BINARY, recording) as cluster:
                nodes = self.start_without_node_4(cluster)
                backup = cluster.folder / "backup"
                nodes[0].cli("backup", "create", backup)
                self.assertEqual(nodes[0].ask("backup", "show", backup)["feature_level"],
                                 recorded_level(recording))
                self.assertEqual(cluster.marks(), [cluster.level] * 3)
                run(BINARY, "backup", "restore", backup, "--data-dir", cluster.data(5),
                    "--node-id", 5, env=cluster.clock)
                cluster.check_serves([cluster.start(5)])

    def test_a_survivor_that_has_waited_can_be_recovered(self):
        for recording in OLDEST_AND_NEWEST:
            with self.subTest(recording.name), RecordedCluster(BINARY, recording) as cluster:
                survivor = cluster.start(2)
                wait_until_it_misses(survivor, 1, 4)
                survivor.stop()
                run(BINARY, "cluster", "recover", "--unsafe", "--data-dir", cluster.data(2),
                    env=cluster.clock)
                cluster.check_serves([cluster.start(2)])


if __name__ == "__main__":
    unittest.main()
