"""Runs what docs/clients.md shows, as a reader would, against a cluster whose nodes stop and die.

    clients_page_test.py HOLDFAST
"""

import concurrent.futures
import functools
import os
import pathlib
import re
import signal
import subprocess
import sys
import tempfile
import threading
import types
import unittest
import uuid

import grpc

from tests.harness.cluster import Cluster
from tests.harness.no_warnings import strict_header
from tests.harness.wait import PATIENCE_S, wait_until

HOLDFAST = os.path.abspath(sys.argv.pop(1))
PAGE = pathlib.Path("docs/clients.md").read_text(encoding="utf-8")
TEMPORARY = tempfile.TemporaryDirectory(prefix="holdfast-clients-")
FOLDER = pathlib.Path(TEMPORARY.name)


def fenced(language):
    """The page's blocks of code in a language."""
    return re.findall(rf"```{language}\n(.*?)```", PAGE, re.DOTALL)


def generate_stubs():
    """Runs the page's command; the stubs can be imported then."""
    command = re.search(r"\n    (protoc (?:.*\\\n)*.*)\n", PAGE).group(1)
    command += " proto/google/rpc/*.proto"  # Debian has no googleapis-common-protos.
    (FOLDER / "stubs").mkdir()
    subprocess.run(command.replace("OUT", str(FOLDER / "stubs")), shell=True, check=True)
    sys.path.insert(0, str(FOLDER / "stubs"))


generate_stubs()
from holdfast.v1 import (  # noqa: E402
    enqueue_pb2,
    holdfast_pb2,
    holdfast_pb2_grpc,
    job_pb2,
    settle_pb2,
    work_pb2,
)

SERVICE_CONFIG, = fenced("json")
page = types.SimpleNamespace()
exec("\n".join(fenced("python")), page.__dict__)  # as one program, in the page's order


def strict_stub(channel):
    """A stub whose calls fail if they would get a warning."""
    metadata = [strict_header()]
    return types.SimpleNamespace(**{
        name: functools.partial(method, metadata=metadata)
        for name, method in vars(holdfast_pb2_grpc.HoldfastStub(channel)).items()})


def stub_of(node):
    """A plain client of one node."""
    channel = grpc.insecure_channel(node.address, options=[
        ("grpc.use_local_subchannel_pool", 1), ("grpc.enable_http_proxy", 0)])
    return holdfast_pb2_grpc.HoldfastStub(channel)


def start_again(node):
    node.wait()
    node.start().wait_ready()


class ClientsPage(unittest.TestCase):
    def setUp(self):
        self.cluster = self.enterContext(Cluster(HOLDFAST, shards=4, max_body_bytes=8 << 20))
        channel = page.open_channel(self.cluster.endpoints, SERVICE_CONFIG)
        self.stub = strict_stub(channel)

    def enqueue(self, queue, body):
        request = enqueue_pb2.EnqueueRequest(queue=queue, jobs=[job_pb2.JobSpec(body=body)],
                                             request_id=str(uuid.uuid4()))
        return self.stub.Enqueue(request, timeout=15)

    def test_nodes_that_die_or_stop_are_no_error_to_anybody(self):
        large = bytes(400 << 10)  # more than gRPC repeats by default
        done = threading.Event()
        enqueued = {f"queue-{i}": 0 for i in range(8)}

        def produce(queue):
            while not done.is_set():
                self.enqueue(queue, large if queue == "queue-0" else b"small")
                enqueued[queue] += 1

        def await_calls():
            before = dict(enqueued)
            wait_until(lambda: any(producer.done() for producer in producers)
                       or all(enqueued[queue] > before[queue] + 5 for queue in before))

        with concurrent.futures.ThreadPoolExecutor(8) as pool:
            producers = [pool.submit(produce, queue) for queue in enqueued]
            try:
                for i, how in enumerate([signal.SIGKILL, signal.SIGTERM, signal.SIGKILL]):
                    await_calls()
                    self.cluster[i].signal(how)
                    start_again(self.cluster[i])
            finally:
                done.set()
            for producer in producers:
                producer.result()
        counts = [self.stub.GetQueue(holdfast_pb2.GetQueueRequest(name=queue), timeout=15).counts
                  for queue in enqueued]
        self.assertEqual([count.ready for count in counts], [*enqueued.values()])  # each once

    def test_a_call_leaves_a_frozen_node_within_its_deadline(self):
        # The channel used to connect to the frozen node again, and wait there for 20 s.
        page.enqueue(self.stub, "mail", b"before")
        self.cluster[0].signal(signal.SIGSTOP)
        page.enqueue(self.stub, "mail", b"after")
        request = holdfast_pb2.GetQueueRequest(name="mail")  # The page's channel does not retry it.
        self.assertEqual(stub_of(self.cluster[1]).GetQueue(request, timeout=15).counts.ready, 2)

    def test_a_producer_and_a_worker(self):
        job_id = page.enqueue(self.stub, "mail", b"hello")
        handled = []

        def handle(job):
            handled.append((job.id, job.body))
            if len(handled) == 1:
                raise ValueError("the first try fails")

        self.assertTrue(page.work(self.stub, "mail", handle))
        self.assertTrue(page.work(self.stub, "mail", handle))
        self.assertEqual(handled, [(job_id, b"hello")] * 2)
        counts = self.stub.GetQueue(holdfast_pb2.GetQueueRequest(name="mail"), timeout=15).counts
        self.assertEqual((counts.total_deleted, counts.reserved, counts.ready), (1, 0, 0))

    def test_only_holdfasts_own_rejection_ends_a_worker(self):
        # A server without services responds with a bare UNIMPLEMENTED, like a proxy without routes.
        proxy = grpc.server(self.enterContext(concurrent.futures.ThreadPoolExecutor(1)))
        port = proxy.add_insecure_port("127.0.0.1:0")
        proxy.start()
        self.addCleanup(proxy.stop, None)
        stubs = [strict_stub(page.open_channel(f"127.0.0.1:{port}", SERVICE_CONFIG)), self.stub]
        recovering = types.SimpleNamespace(
            Reserve=lambda request, timeout: stubs.pop(0).Reserve(request, timeout=timeout),
            Delete=self.stub.Delete)
        page.enqueue(self.stub, "mail", b"hello")
        stop = threading.Event()
        with self.assertLogs() as logs:
            page.keep_working(recovering, "mail", lambda _: stop.set(), stop)
        self.assertIn("UNIMPLEMENTED", logs.output[0])
        self.assertTrue(stop.is_set())
        with self.assertRaisesRegex(grpc.RpcError, "INVALID_ARGUMENT"):
            page.keep_working(self.stub, "", print, threading.Event())

    def test_a_job_above_4_mib(self):
        body = bytes(6 << 20)
        self.enqueue("large", body)
        request = holdfast_pb2.ReserveRequest(queues=["large"], request_id=str(uuid.uuid4()))
        with self.assertRaises(grpc.RpcError) as caught:
            stub_of(self.cluster[0]).Reserve(request, timeout=15)
        self.assertEqual(caught.exception.code(), grpc.StatusCode.RESOURCE_EXHAUSTED)
        self.assertFalse(page.nothing_was_done(caught.exception))
        self.enqueue("large", body)
        request.request_id = str(uuid.uuid4())
        self.assertEqual(self.stub.Reserve(request, timeout=15).jobs[0].body, body)

    def test_what_an_error_promises(self):
        request = holdfast_pb2.ReserveRequest(queues=["none"])
        request.wait.seconds = 50
        for node, how, promised in ((0, signal.SIGTERM, True), (1, signal.SIGKILL, False)):
            call = stub_of(self.cluster[node]).Reserve.future(request, timeout=PATIENCE_S)
            with self.assertRaises(grpc.FutureTimeoutError):
                call.result(timeout=0.5)  # it waits at the node
            self.cluster[node].signal(how)
            error = call.exception()
            self.assertEqual(error.code(), grpc.StatusCode.UNAVAILABLE, error)
            self.assertEqual(page.nothing_was_done(error), promised, error)
            start_again(self.cluster[node])

    def test_a_worker_moves_when_its_node_stops(self):
        self.enqueue("work", b"job")
        subscribe = work_pb2.Subscribe(queues=["work"], credits=1,
                                       on_disconnect=work_pb2.ON_DISCONNECT_EXPIRE)
        old_ends = threading.Event()

        def say_to_old():
            yield work_pb2.WorkRequest(subscribe=subscribe)
            old_ends.wait(PATIENCE_S)

        old = stub_of(self.cluster[0]).Work(say_to_old(), timeout=PATIENCE_S)
        job = next(job for response in old for job in response.jobs)
        self.cluster[0].signal(signal.SIGTERM)
        next(response for response in old if response.HasField("drain"))
        leases = [job.lease]

        def say_to_new():
            yield work_pb2.WorkRequest(subscribe=subscribe, settlements=[
                work_pb2.Settlement(sequence=1, touch_jobs=settle_pb2.TouchRequest(leases=leases)),
                work_pb2.Settlement(sequence=2,
                                    delete_jobs=settle_pb2.DeleteRequest(leases=leases))])

        new = stub_of(self.cluster[1]).Work(say_to_new(), timeout=PATIENCE_S)
        old_ends.set()
        results = {result.sequence: result for response in new for result in response.results}
        for sequence in (1, 2):
            self.assertFalse(results[sequence].HasField("error"), results)
            self.assertFalse(results[sequence].results[0].HasField("error"), results)
        list(old)  # ends well
        self.assertEqual(old.code(), grpc.StatusCode.OK)


if __name__ == "__main__":
    unittest.main()
