"""Stands between a relay and a node, so that a test decides when each Enqueue runs and returns."""

import functools
import queue
from concurrent.futures import Future, ThreadPoolExecutor

import grpc
from holdfast_queue._model._protocol import METHODS

from tests.harness import ports
from tests.harness.wait import PATIENCE_S
from tests.outbox.case import Case

ENQUEUE = METHODS["Enqueue"]


class Gate:
    """Holds all calls from the first with jobs, until the gate opens.

    Then calls without a reply get the node's answer.
    """

    def __init__(self, target):
        self._calls = queue.Queue()
        self._opened = Future()
        self._replies = {}
        self._holding = False
        self._channel = grpc.insecure_channel(target)
        self.execute = self._channel.unary_unary(ENQUEUE.path, ENQUEUE.request.SerializeToString)
        handler = grpc.unary_unary_rpc_method_handler(self._handle, ENQUEUE.request.FromString)
        # Earlier relays call WaitForJob to see whether the server is new enough.
        probe = grpc.unary_unary_rpc_method_handler(lambda *_: b"")
        methods = {"Enqueue": handler, "WaitForJob": probe,
                   "GetQueue": self._passing(METHODS["GetQueue"].path)}
        admin = {"GetNodeInfo": self._passing("/holdfast.v1.Admin/GetNodeInfo")}
        self._server = grpc.server(ThreadPoolExecutor(32), [
            grpc.method_handlers_generic_handler("holdfast.v1.Holdfast", methods),
            grpc.method_handlers_generic_handler("holdfast.v1.Admin", admin)])
        self.address = f"{ports.HOST}:{self._server.add_insecure_port(ports.ANY_PORT)}"
        self._server.start()

    def next_request(self):
        return self._calls.get(timeout=PATIENCE_S)

    def reply(self, request, response):
        self._replies[request.request_sequence] = response

    def open(self):
        self._opened.set_result(None)

    def close(self):
        self._server.stop(0).wait()
        self._opened.cancel()
        self._channel.close()

    def _passing(self, path: str) -> grpc.RpcMethodHandler:
        return grpc.unary_unary_rpc_method_handler(
            functools.partial(self._forward, self._channel.unary_unary(path)))

    def _handle(self, request, context):
        # A relay that moves to a new series begins with calls without jobs.
        if request.jobs or self._holding:
            self._holding = True
            self._calls.put(request)
            try:
                self._opened.result()
            except Exception:
                return b""
        reply = self._replies.get(request.request_sequence)
        return reply or self._forward(self.execute, request, context)

    @staticmethod
    def _forward(call: grpc.UnaryUnaryMultiCallable, request: object,
                 context: grpc.ServicerContext) -> bytes:
        try:
            return call(request)
        except grpc.RpcError as error:
            context.set_trailing_metadata(error.trailing_metadata())
            return context.abort(error.code(), error.details())


class GateCase(Case):
    def hold_call(self):
        """Starts a relay. Returns it, its gate and its first request, which has not run."""
        gate = Gate(self.node.address)
        self.addCleanup(gate.close)
        relay = self.relay("--endpoint", gate.address)
        return relay, gate, gate.next_request()

    def crash_after_call(self):
        """Leaves an open claim whose call the cluster has executed."""
        relay, gate, request = self.hold_call()
        gate.execute(request)
        relay.kill()
        self.end_patience()

    def expect(self, *data):
        """Runs a relay until no row waits, and compares the queue's jobs."""
        relay = self.relay()
        self.drain()
        relay.stop()
        self.assertEqual(self.data(), list(data))

    def end_patience(self):
        self.db.execute("UPDATE holdfast_outbox_claims SET wait_until = NULL")
