"""A job does not pay for an end that the server causes: a stop, a revocation or a limit."""

import concurrent.futures
import contextlib
import http.client
import json
import queue
import socket
import sys
import unittest

import grpc
from hyperframe import frame as frames

from tests.api.contract.nodes import Node, Nodes
from tests.api.contract.stubs import v1
from tests.api.http2 import wire as h2
from tests.api.http2.wire import API, Wire, framed
from tests.harness.ports import ANY_PORT, split_address
from tests.harness.wait import PATIENCE_S, wait_until

HOUR = {"seconds": 3600}
PORTS = (f"--listen-http={ANY_PORT}", f"--listen-beanstalk={ANY_PORT}", "--shards=4")


def enqueue(node, name, count=1, body=b"x"):
    request = v1.EnqueueRequest(queue=name, jobs=[{"body": body, "lease": HOUR}] * count)
    return [one.job_id for one in node.stubs[0].Enqueue(request, timeout=PATIENCE_S).results]


def peek(node, job):
    return node.stubs[0].Peek(v1.PeekRequest(job_id=job), timeout=PATIENCE_S).job


def handed_out(node, name):
    """The ids of the queue's jobs that count an attempt. None may count a failure or loss."""
    ids = set()
    for state in (v1.JOB_STATE_READY, v1.JOB_STATE_RESERVED, v1.JOB_STATE_BURIED):
        request = v1.ListJobsRequest(queue=name, state=state, page_size=1000)
        for job in node.stubs[0].ListJobs(request, timeout=PATIENCE_S).jobs:
            assert not job.failures and not job.losses, job
            if job.attempts:
                ids.add(job.id)
    return ids


# Each of these takes jobs until the node stops, adds their ids to `got`, and settles none.

def by_stream(node, name, got):
    requests = queue.SimpleQueue()
    requests.put(v1.WorkRequest(subscribe={"queues": [name], "credits": 1000}))
    with contextlib.suppress(grpc.RpcError):
        for response in node.stubs[0].Work(iter(requests.get, None), timeout=PATIENCE_S):
            got.update(job.id for job in response.jobs)
            if response.HasField("drain"):
                requests.put(None)
    requests.put(None)


def by_reserve(node, name, got, wait_s=60):
    request = v1.ReserveRequest(queues=[name], wait={"seconds": wait_s})
    with contextlib.suppress(grpc.RpcError):
        while True:
            got.update(job.id for job in node.stubs[0].Reserve(request, timeout=PATIENCE_S).jobs)


def by_polling(node, name, got):
    by_reserve(node, name, got, wait_s=0)


def by_json(node, name, got):
    connection = http.client.HTTPConnection(node.ports()["http"], timeout=PATIENCE_S)
    with contextlib.closing(connection), contextlib.suppress(ConnectionError):
        while True:
            connection.request("POST", "/v1/Holdfast/Reserve",
                               json.dumps({"queues": [name], "wait": "60s"}),
                               {"Content-Type": "application/json"})
            response = connection.getresponse()
            if response.status != 200:
                return
            got.update(int(job["id"]) for job in json.load(response)["jobs"])


def by_beanstalk(node, name, got):
    address = split_address(node.ports()["beanstalk"])
    with socket.create_connection(address, PATIENCE_S) as connection:
        connection.sendall(b"watch %s\r\nreserve\r\n" % name.encode())
        with connection.makefile("rb") as lines:
            for line in lines:
                if line.startswith(b"RESERVED"):
                    got.add(int(line.split()[1]))
                    connection.sendall(b"reserve\r\n")


class Stops(unittest.TestCase):
    def stop_under_load(self, node, prefix):
        """Exactly the jobs that a client got count an attempt."""
        workers = [by_stream, by_stream, by_stream, by_reserve, by_polling, by_json, by_beanstalk]
        got = {f"{prefix}-{i}-{worker.__name__}": set() for i, worker in enumerate(workers)}
        for name in got:
            enqueue(node, name, 500)
            # The rate limit keeps hand-outs in flight for as long as the test needs.
            node.stubs[0].UpdateQueue(v1.UpdateQueueRequest(
                queue={"name": name, "max_rate": {"jobs": 100}},
                update_mask={"paths": ["max_rate"]}), timeout=PATIENCE_S)
        with concurrent.futures.ThreadPoolExecutor(len(workers)) as pool:
            runs = [pool.submit(worker, node, name, got[name])
                    for worker, name in zip(workers, got, strict=True)]
            try:
                wait_until(lambda: all(len(ids) > 3 for ids in got.values()))
            finally:
                node.stop()
            for run in runs:
                run.result()
        node.start().wait_ready()
        for name, ids in got.items():
            self.assertEqual(handed_out(node, name), ids, name)

    def test_single_node(self):
        with Node(sys.argv[1], *PORTS) as node:
            self.stop_under_load(node, "single")

    def test_cluster(self):
        with Nodes(sys.argv[1], 3, *PORTS) as nodes:
            for number, node in enumerate(nodes):
                self.stop_under_load(node, f"node{number}")

    def test_jobs_for_a_client_that_does_not_read_go_back(self):
        with Nodes(sys.argv[1], 3, *PORTS) as nodes:
            node, other = nodes[0], nodes[1]
            jobs = enqueue(node, "a", body=b"x" * 100_000) + enqueue(node, "b", body=b"x" * 100_000)
            wire = Wire(split_address(node.address)[1], window=1000)
            self.addCleanup(wire.socket.close)
            streams = [
                wire.open(API + "Reserve", framed(v1.ReserveRequest(queues=["a"]))),
                wire.open(API + "Work",
                          framed(v1.WorkRequest(subscribe={"queues": ["b"], "credits": 1})))]
            wire.until(lambda: all(len(wire.replies[one].data) == 1000 for one in streams))
            node.stop()
            for job in (peek(other, one) for one in jobs):
                self.assertEqual((job.state, job.attempts), (v1.JOB_STATE_READY, 0))


class Losses(unittest.TestCase):
    def setUp(self):
        self.node = self.enterContext(Node(sys.argv[1], *PORTS))

    def hold_by_stream(self, name, fields=None):
        """Returns the connection, the stream and the job's id."""
        job, = enqueue(self.node, name)
        wire = Wire(split_address(self.node.address)[1])
        self.addCleanup(wire.socket.close)
        subscribe = {"queues": [name], "credits": 1, "on_disconnect": v1.ON_DISCONNECT_RELEASE}
        stream = wire.open(API + "Work", framed(v1.WorkRequest(subscribe=subscribe)), fields)
        wire.until(lambda: any(v1.WorkResponse.FromString(message).jobs
                               for message in wire.replies[stream].messages))
        return wire, stream, job

    def losses(self, job):
        wait_until(lambda: peek(self.node, job).state == v1.JOB_STATE_READY)
        return peek(self.node, job).losses

    def test_revocation_counts_no_loss(self):
        self.node.client_env["HOLDFAST_TOKEN"] = self.node.cli(
            "token", "create", "admin").stdout.strip()
        token = self.node.cli("token", "create", "worker", "--allow", "work:*").stdout.strip()
        wire, stream, streamed = self.hold_by_stream("a", {"authorization": f"Bearer {token}"})
        reserved, = enqueue(self.node, "default")
        address = split_address(self.node.ports()["beanstalk"])
        beanstalk = self.enterContext(socket.create_connection(address, PATIENCE_S))
        beanstalk.sendall(f"put 0 0 60 {len(token) + 6}\r\noauth {token}\r\nreserve\r\n".encode())
        wait_until(lambda: peek(self.node, reserved).state == v1.JOB_STATE_RESERVED)
        self.node.cli("token", "revoke", "worker")
        self.assertEqual(wire.reply(stream).status, grpc.StatusCode.UNAUTHENTICATED.value[0])
        self.assertEqual([self.losses(streamed), self.losses(reserved)], [0, 0])

    def test_refused_message_counts_no_loss(self):
        messages = {"second-subscribe": framed(v1.WorkRequest(subscribe={"queues": ["a"]})),
                    "bad-compression-flag": framed(b"x", flag=1)}
        for name, message in messages.items():
            wire, stream, job = self.hold_by_stream(name)
            wire.write(stream, message)
            self.assertNotEqual(wire.reply(stream).status, h2.OK)
            wire.socket.close()
            self.assertEqual(self.losses(job), 0, name)

    def test_limit_of_a_connection_counts_no_loss(self):
        wire, _, job = self.hold_by_stream("a")
        wire.send(*[frames.PingFrame(0)] * 100)
        wire.until(lambda: wire.goaways)
        self.assertEqual(self.losses(job), 0)

    def test_client_that_vanishes_or_cancels_counts_a_loss(self):
        wire, _, job = self.hold_by_stream("a")
        wire.socket.close()
        self.assertEqual(self.losses(job), 1)
        wire, stream, job = self.hold_by_stream("b")
        wire.send(frames.RstStreamFrame(stream, h2.CANCEL))
        self.assertEqual(self.losses(job), 1)


if __name__ == "__main__":
    h2.main()
