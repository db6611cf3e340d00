"""TLS, the token and the stream of enqueues, against servers of gRPC's own."""

import asyncio
import functools
import logging
import os
import pathlib
import re
import select
import signal
import socket
import subprocess
import tempfile
import threading
import time
import unittest
from concurrent import futures
from typing import Any
from unittest import mock

import grpc
from google.rpc import error_details_pb2, status_pb2
from node_case import PATIENCE_S, freeze_streams, open_stream, wait_until

from holdfast_queue import AsyncClient, Client, HoldfastError
from holdfast_queue._model._protocol import METHODS, messages
from holdfast_queue._transport import _roots, _shortcut, _sockets
from holdfast_queue._transport._calls import request_id_lifetime
from holdfast_queue._transport._channel import ChannelOptions
from holdfast_queue._transport._enqueue_stream import (
    _DEADLINE_S,
    _IDLE_CHECKS_MAX,
    _IDLE_S,
    EnqueueStream,
    Flight,
)
from holdfast_queue._transport._nodes import Node, Nodes
from holdfast_queue._transport._routes import Hint
from holdfast_queue._transport._shortcut import ENQUEUES_MIN, RECHECK_JOBS, Shortcut

USUAL_TIMES = {"_GAP_S": _shortcut._GAP_S, "_RECHECK_S": _shortcut._RECHECK_S}
# Valid for this machine, for two days.
MAKE_CERTIFICATE = [
    *("openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-days", "2"),
    *("-subj", "/CN=localhost", "-addext", "subjectAltName=DNS:localhost,IP:127.0.0.1"),
]


class Tokens(grpc.GenericRpcHandler):
    """Answers GetQueue to whoever has the token, with the name of the queue."""

    def service(self, details: Any) -> Any:
        method = METHODS[details.method.rpartition("/")[2]]
        token = dict(details.invocation_metadata).get("authorization")

        def answer(request: Any, context: Any) -> Any:
            if token != "Bearer secret":
                refuse(context, grpc.StatusCode.UNAUTHENTICATED, "NOT_AUTHENTICATED")
            return messages.Queue(name=request.name)

        return grpc.unary_unary_rpc_method_handler(
            answer, method.request.FromString, method.response.SerializeToString
        )


class Enqueues(grpc.GenericRpcHandler):
    """Records the enqueues. Calls get the id 1, and messages on a stream the id 2."""

    def __init__(self) -> None:
        self.calls: list[Any] = []
        self.streamed: list[Any] = []
        self.tokens: list[Any] = []  # of the streams
        self.ended = threading.Event()  # A stream has.
        self.on_call = lambda context: None
        self.on_message = lambda context: {}  # Returns what differs in the acknowledgement.

    def service(self, details: Any) -> Any:
        method = METHODS[details.method.rpartition("/")[2]]
        codecs = (method.request.FromString, method.response.SerializeToString)
        if method.name == "Enqueue":
            return grpc.unary_unary_rpc_method_handler(self.call, *codecs)
        if method.name == "EnqueueStream":
            return grpc.stream_stream_rpc_method_handler(self.stream, *codecs)
        return grpc.unary_unary_rpc_method_handler(self.unknown)

    def unknown(self, request: Any, context: Any) -> None:
        context.abort(grpc.StatusCode.UNIMPLEMENTED, "This node has no such method.")

    def call(self, request: Any, context: Any) -> Any:
        self.calls.append(request)
        self.on_call(context)
        return messages.EnqueueResponse(results=[{"job_id": 1} for _ in request.jobs])

    def stream(self, requests: Any, context: Any) -> Any:
        self.tokens.append(dict(context.invocation_metadata()).get("authorization"))
        context.add_callback(self.ended.set)
        yield messages.EnqueueStreamResponse(window={"messages_max": 1, "bytes_max": 1})
        for request in requests:
            self.streamed.append(request)
            usual = {"sequence": request.sequence, "results": [{"job_id": 2}]}
            answer = {**usual, **self.on_message(context)}
            yield messages.EnqueueStreamResponse(acknowledgements=[answer])


class Version(grpc.GenericRpcHandler):
    """Responds to GetNodeInfo, and leaves the other calls to the next handler."""

    def service(self, details: Any) -> Any:
        if not details.method.endswith("/GetNodeInfo"):
            return None
        info = messages.NodeInfo(version="0.5.0").SerializeToString()
        return grpc.unary_unary_rpc_method_handler(lambda request, context: info)


def make_certificate() -> tuple[bytes, bytes]:
    """Returns the key and the certificate."""
    with tempfile.TemporaryDirectory() as name:
        key, certificate = pathlib.Path(name, "key"), pathlib.Path(name, "certificate")
        files = ["-keyout", str(key), "-out", str(certificate)]
        subprocess.run([*MAKE_CERTIFICATE, *files], check=True, stderr=subprocess.DEVNULL)
        return key.read_bytes(), certificate.read_bytes()


def serve(test: unittest.TestCase, handler: Any, pair: Any = None, client_ca: Any = None) -> str:
    """Returns the endpoint. pair: a key and a certificate for TLS."""
    server = grpc.server(futures.ThreadPoolExecutor(8))
    server.add_generic_rpc_handlers((Version(), handler))
    if pair is None:
        port = server.add_insecure_port("127.0.0.1:0")
    else:
        credentials = grpc.ssl_server_credentials([pair], client_ca, bool(client_ca))
        port = server.add_secure_port("127.0.0.1:0", credentials)
    server.start()
    test.addCleanup(server.stop, 0)
    return f"127.0.0.1:{port}"


def refuse(
    context: Any, code: grpc.StatusCode, reason: str, message: str = "", field: str = ""
) -> None:
    """Ends a call as Holdfast does."""
    status = status_pb2.Status(code=code.value[0], message=message)
    status.details.add().Pack(error_details_pb2.ErrorInfo(reason=reason, domain="holdfast"))
    status.details.add().Pack(error_details_pb2.BadRequest(field_violations=[{"field": field}]))
    context.set_trailing_metadata([("grpc-status-details-bin", status.SerializeToString())])
    context.abort(code, "")


class NodesTest(unittest.TestCase):
    def test_a_failed_leader_is_also_left_as_an_endpoint(self) -> None:
        nodes = Nodes(["127.0.0.1:1", "127.0.0.1:2"], ChannelOptions(), follow_leaders=True)
        self.addCleanup(nodes.close)
        first = nodes.current
        leader = Node(first.endpoint, ChannelOptions(), is_hinted=True)
        second = nodes.move_from(leader)
        self.assertIsNot(second, first)
        self.assertIs(nodes.move_from(leader), second)


class ChannelTest(unittest.TestCase):
    def setUp(self) -> None:
        key, self.certificate = make_certificate()
        self.endpoint = serve(self, Tokens(), (key, self.certificate))

    def test_tls_and_token(self) -> None:
        tls = grpc.ssl_channel_credentials(self.certificate)
        with Client(self.endpoint, tls=tls, token="secret") as hf:
            self.assertEqual(hf.get_queue("mail").name, "mail")
        with Client(self.endpoint, tls=tls) as hf, self.assertRaises(HoldfastError) as caught:
            hf.get_queue("mail")
        self.assertEqual(
            (caught.exception.code, caught.exception.retryable), ("UNAUTHENTICATED", False)
        )

    def test_an_unknown_certificate_is_refused(self) -> None:
        with Client(self.endpoint, tls=True, timeout=0.5) as hf, self.assertRaises(HoldfastError):
            hf.get_queue("mail")


class OutcomeTest(unittest.TestCase):
    """The last error of a call once denied that an earlier attempt may have been executed."""

    def setUp(self) -> None:
        self.server = Enqueues()
        self.endpoint = serve(self, self.server)

    def client(self, **options: Any) -> Client:
        hf = Client(self.endpoint, timeout=10 * PATIENCE_S, **options)
        self.addCleanup(hf.close)
        return hf

    def outcome(self, hf: Client) -> tuple[str, bool]:
        error = hf.submit("q", 0).exception(PATIENCE_S)
        return error.reason, error.outcome_known

    def test_a_call_in_flight_may_have_run_when_the_client_closes(self) -> None:
        hf = self.client()
        self.server.on_call = lambda context: hf.close(0)
        self.assertEqual(self.outcome(hf), ("CALL_CANCELLED", False))
        with self.assertRaises(HoldfastError) as caught:
            hf.get_queue("q")
        self.assertTrue(caught.exception.outcome_known)

    def test_a_refused_call_has_not_run_when_the_client_closes(self) -> None:
        hf = self.client(on_event=lambda event: hf.close(0))
        code = grpc.StatusCode.UNAVAILABLE
        self.server.on_call = lambda context: refuse(context, code, "NODE_UNAVAILABLE")
        self.assertEqual(self.outcome(hf), ("CALL_CANCELLED", True))

    def test_a_token_function_that_fails_does_not_deny_an_earlier_attempt(self) -> None:
        hf = self.client(token=["for the call", "for the check"].pop)
        self.server.on_call = lambda context: context.abort(grpc.StatusCode.UNAVAILABLE, "")
        self.assertEqual(self.outcome(hf), ("NOT_AUTHENTICATED", False))
        self.assertEqual(self.outcome(hf), ("NOT_AUTHENTICATED", True))

    def test_an_early_rejection_does_not_deny_an_earlier_attempt(self) -> None:
        for code, reason, field, is_known in (
            (grpc.StatusCode.UNAUTHENTICATED, "NOT_AUTHENTICATED", "", False),
            (grpc.StatusCode.PERMISSION_DENIED, "NOT_PERMITTED", "", False),
            (grpc.StatusCode.FAILED_PRECONDITION, "WARNING_REJECTED", "", False),
            (grpc.StatusCode.FAILED_PRECONDITION, "FEATURE_LEVEL_TOO_LOW", "", False),
            (grpc.StatusCode.INVALID_ARGUMENT, "INVALID_FIELD", "jobs[0].body", False),
            (grpc.StatusCode.INVALID_ARGUMENT, "INVALID_FIELD", "queue", True),
        ):

            def on_call(context: Any, rejection: Any = (code, reason, "", field)) -> None:
                if len(self.server.calls) == 1:
                    context.abort(grpc.StatusCode.UNAVAILABLE, "")
                refuse(context, *rejection)

            with self.subTest(reason):
                hf, self.server.calls, self.server.on_call = self.client(), [], on_call
                self.assertEqual(self.outcome(hf), (reason, is_known))
                self.assertEqual(self.outcome(hf), (reason, True))


class StoppedShardTest(unittest.TestCase):
    """Errors once named only the last attempt, and only the time since the last call began."""

    def setUp(self) -> None:
        self.attempts = 0
        self.hf = Client(serve(self, self))
        self.addCleanup(self.hf.close)

    def service(self, details: Any) -> Any:
        def fail(request: Any, context: Any) -> None:
            self.attempts += 1
            if self.attempts == 1:
                refuse(context, grpc.StatusCode.UNAVAILABLE, "NODE_UNAVAILABLE", "no leader")
            context.abort(grpc.StatusCode.UNAVAILABLE, "dead endpoint")

        return grpc.unary_unary_rpc_method_handler(fail)

    def test_a_call_names_the_cause_that_a_node_gave(self) -> None:
        with self.assertRaisesRegex(HoldfastError, r"failed for [\d.]+ s: no leader, last with"):
            self.hf.call("GetQueue", name="q", timeout=2)

    def test_only_an_enqueue_says_that_its_job_may_still_be_added(self) -> None:
        with self.assertRaisesRegex(HoldfastError, "; the job may still be added") as raised:
            self.hf.enqueue("q", 0, timeout=1)
        self.assertFalse(raised.exception.outcome_known)
        with self.assertRaises(HoldfastError) as raised:
            self.hf.call("GetQueue", name="q", timeout=0.1)
        self.assertNotIn("added", str(raised.exception))

    def test_without_a_node_the_job_is_certainly_not_added(self) -> None:
        with socket.socket() as unused:
            unused.bind(("127.0.0.1", 0))
            hf = Client(f"127.0.0.1:{unused.getsockname()[1]}")
            with hf, self.assertRaisesRegex(HoldfastError, "nothing was sent") as raised:
                hf.enqueue("q", 0, timeout=2)
        self.assertTrue(raised.exception.outcome_known)
        self.assertNotIn("added", str(raised.exception))

    def test_a_wait_names_it(self) -> None:
        with self.assertRaisesRegex(HoldfastError, "job 1: no leader, last with"):
            self.hf.wait_for_job(1, timeout=2)

    def test_a_job_behind_another_states_its_whole_wait_and_the_cause(self) -> None:
        first = self.hf.submit("q", 0, timeout=3)
        wait_until(lambda: self.attempts)
        began = time.monotonic()
        second = self.hf.submit("q", 1, timeout=1)
        with self.assertRaisesRegex(HoldfastError, "no leader"):
            self.hf.enqueue("q", 2, timeout=0.1)
        self.assertIn("no leader", str(first.exception(PATIENCE_S)))
        message = str(second.exception(PATIENCE_S))
        waited = float(re.search(r"failed for ([\d.]+) s: no leader", message)[1])
        self.assertTrue(1 <= waited <= time.monotonic() - began + 0.05, message)


class StreamCase(unittest.TestCase):
    def setUp(self) -> None:
        freeze_streams(self)
        self.server = Enqueues()
        self.endpoint = serve(self, self.server)
        self.released = threading.Event()
        self.addCleanup(self.released.set)

    def client(self, **options: Any) -> Client:
        hf = Client(self.endpoint, timeout=10 * PATIENCE_S, **options)
        self.addCleanup(hf.close)
        return hf

    def streaming_client(self, **options: Any) -> Client:
        hf = self.client(**options)
        self.assertTrue(open_stream(hf, "q").is_open)
        self.server.calls.clear()
        return hf

    def hold(self, _context: Any) -> dict[str, Any]:
        self.released.wait(PATIENCE_S)
        return {}

    def interrupt(self, handler: Any) -> None:
        """Runs a signal's handler while this thread waits for the stream's next answer."""
        self.addCleanup(signal.signal, signal.SIGUSR1, signal.getsignal(signal.SIGUSR1))
        caught, quiet, thread = threading.Event(), threading.Event(), threading.get_ident()
        once = iter([handler])

        def catch(*_: object) -> None:
            first = next(once, None)
            if first is not None:
                caught.set()
                quiet.wait(PATIENCE_S)
                first()

        def on_message(context: Any) -> dict[str, Any]:
            # A signal just before the system call does not interrupt it.
            wait_until(lambda: caught.is_set() or signal.pthread_kill(thread, signal.SIGUSR1))
            quiet.set()
            return self.hold(context)

        signal.signal(signal.SIGUSR1, catch)
        self.server.on_message = on_message

    def assert_opens_no_stream(self, hf: Client) -> None:
        for _ in range(2 * ENQUEUES_MIN):
            hf.enqueue("q", 0)
            hf.flush()
        self.assertIsNone(hf._nodes.current.shortcut._stream)

    def assert_repeated(self) -> None:
        (message,), (call,) = self.server.streamed, self.server.calls
        self.assertTrue(message.request_id)
        for field in ("request_id", "request_id_in_slot", "request_id_lifetime", "queue", "jobs"):
            self.assertEqual(getattr(call, field), getattr(message, field))


class StreamTest(StreamCase):
    def test_messages_go_on_beyond_the_first_window_of_http(self) -> None:
        hf = self.streaming_client()
        self.assertEqual({hf.enqueue("q", bytes(15_000)) for _ in range(20)}, {2})
        self.assertEqual(len({message.request_id for message in self.server.streamed}), 20)

    def test_other_enqueues_are_calls(self) -> None:
        hf = self.streaming_client()
        for name, add in {
            "a large job": lambda: hf.enqueue("q", bytes(16 << 10)),
            "the first job of a queue": lambda: hf.enqueue("other", 0),
            "a submitted job": lambda: hf.submit("q", 0).result(),
        }.items():
            with self.subTest(name):
                self.assertEqual(add(), 1)
                hf.flush()
        self.assertEqual(self.server.streamed, [])

    def test_a_queue_asks_for_hints_again_with_a_call(self) -> None:
        hf = self.streaming_client()
        hf._nodes.current.shortcut.answered("q")
        hf._nodes.current.shortcut._admissions["q"].until -= 20 * PATIENCE_S
        ids = [hf.enqueue("q", 0) for _ in range(RECHECK_JOBS + 1)]
        self.assertEqual(ids, [2] * RECHECK_JOBS + [1])
        hf.flush()
        self.assertEqual(hf.enqueue("q", 0), 2)

    def test_a_job_a_second_opens_a_stream_and_a_job_a_minute_does_not(self) -> None:
        for gap_s, opens in ((1.1, True), (60, False)):
            shortcut = Shortcut(self.endpoint, ChannelOptions())
            self.addCleanup(shortcut.disconnect)
            with mock.patch.multiple(_shortcut, time=mock.DEFAULT, **USUAL_TIMES) as patched:
                for step in range(1, ENQUEUES_MIN + 1):
                    patched["time"].monotonic.return_value = step * gap_s
                    self.assertIsNone(shortcut.stream_for("q"))
                    shortcut.answered("q")
            self.assertEqual(shortcut._stream is not None, opens)

    def test_a_stream_that_has_ended_while_idle_gets_no_job(self) -> None:
        listener = socket.create_server(("127.0.0.1", 0))
        self.addCleanup(listener.close)
        stream = EnqueueStream(f"127.0.0.1:{listener.getsockname()[1]}", ChannelOptions())
        self.addCleanup(stream.close)
        with listener.accept()[0] as node:
            node.sendall(bytes.fromhex("000000 04 00 00000000"))  # no settings
            node.sendall(bytes.fromhex("000013 01 04 00000001 88 5f10") + b"application/grpc")
            node.sendall(bytes.fromhex("000005 00 00 00000001 0000000000"))  # an empty message
            wait_until(lambda: stream.is_open)
        self.assertTrue(select.select([stream._socket], [], [], PATIENCE_S)[0])
        self.assertFalse(stream.send(messages.EnqueueStreamRequest(), Flight(0), PATIENCE_S))
        self.assertTrue(stream.is_over)

    def test_a_stream_that_has_grown_old_in_a_frozen_process_gets_no_job(self) -> None:
        hf = self.streaming_client()
        with mock.patch("holdfast_queue._transport._enqueue_stream.time") as clock:
            clock.monotonic.return_value = time.monotonic() + 365 * 86_400
            self.assertEqual(hf.enqueue("q", 0), 1)
        self.assertEqual(self.server.streamed, [])

    def test_each_job_has_the_current_token_of_a_function(self) -> None:
        tokens, threads = ["old"], set()
        hf = self.streaming_client(token=lambda: threads.add(threading.get_ident()) or tokens[-1])
        self.assertEqual([hf.enqueue("q", 0), asyncio.run(AsyncClient(hf).enqueue("q", 0))], [2, 2])
        tokens.append("new")
        self.assertEqual(hf.enqueue("q", 0), 1)
        hf._nodes.current.shortcut._next_open = 0
        wait_until(lambda: hf.enqueue("q", 0) == 2)
        self.assertEqual(self.server.tokens, ["Bearer old", "Bearer new"])
        tokens.clear()
        self.assertRaisesRegex(HoldfastError, "token function failed", hf.enqueue, "q", 0)
        self.assertNotIn(threading.get_ident(), threads)

    def test_instrumented_grpc_gets_all_enqueues(self) -> None:
        traced = functools.wraps(grpc.insecure_channel)(functools.partial(grpc.insecure_channel))
        with mock.patch("grpc.insecure_channel", traced):
            self.assert_opens_no_stream(self.client())

    def test_a_stream_presents_a_certificate_unless_only_grpc_has_it(self) -> None:
        key, own = make_certificate()
        self.endpoint = serve(self, self.server, (key, own), client_ca=own)
        hf = self.streaming_client(tls={"ca": own, "cert": own, "key": key.decode()})
        self.assertEqual(hf.enqueue("q", 0), 2)
        self.assert_opens_no_stream(self.client(tls=grpc.ssl_channel_credentials(own, key, own)))

    def test_a_stream_trusts_the_file_of_grpc(self) -> None:
        pair, options = make_certificate(), ChannelOptions(tls=True)
        connect = functools.partial(_sockets.connect, serve(self, self.server, pair), options, 60)
        self.assertTrue(_sockets.can_use_sockets(options))
        self.addCleanup(_sockets._context.cache_clear)
        self.assertRaisesRegex(OSError, "CERTIFICATE_VERIFY_FAILED", connect)
        with tempfile.NamedTemporaryFile(buffering=0) as file:
            file.write(pair[1])
            _sockets._context.cache_clear()
            with mock.patch.dict(os.environ, GRPC_DEFAULT_SSL_ROOTS_FILE_PATH=file.name):
                connect().close()

    def test_calls_and_streams_trust_the_systems_cas_unless_the_program_names_others(self) -> None:
        pair, other = make_certificate(), make_certificate()[1]
        self.endpoint = serve(self, self.server, pair)
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        file, other_file = (pathlib.Path(folder.name, name) for name in ("0123abcd.0", "other.pem"))
        damaged = b"-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n"
        file.write_bytes(damaged + pair[1])
        other_file.write_bytes(other)
        for place in (
            mock.patch.object(_roots, "_BUNDLES", ("/missing", str(file))),
            mock.patch.object(_roots, "_FOLDER", folder.name),
            mock.patch.dict(os.environ, SSL_CERT_FILE=str(file)),
            mock.patch.dict(os.environ, SSL_CERT_DIR=f"/missing:{folder.name}"),
        ):
            for cache in (_sockets._context, _roots._with_system):
                cache.cache_clear()
                self.addCleanup(cache.cache_clear)
            with mock.patch.dict(os.environ, GRPC_DEFAULT_SSL_ROOTS_FILE_PATH=""), place:
                self.assertEqual(self.streaming_client(tls=True).enqueue("q", 0), 2)
                self.client(tls={"cert": pair[1], "key": pair[0]}).enqueue("q", 0)
                trusted = _roots._certificates(_roots.default_roots()).keys()
                self.assertGreater(trusted, _roots._certificates(_roots.grpc_roots()).keys())
                with self.assertRaises(HoldfastError):
                    self.client(tls={"ca": other}).enqueue("q", 0, timeout=0.2)
                with mock.patch.dict(os.environ, GRPC_DEFAULT_SSL_ROOTS_FILE_PATH=str(other_file)):
                    self.assertIsNone(_roots.default_roots())

    def test_a_program_that_sigpipe_would_kill_opens_no_stream(self) -> None:
        self.addCleanup(signal.signal, signal.SIGPIPE, signal.getsignal(signal.SIGPIPE))
        signal.signal(signal.SIGPIPE, signal.SIG_DFL)
        self.assert_opens_no_stream(self.client())

    def test_a_short_timeout_opens_no_stream(self) -> None:
        with mock.patch(
            "holdfast_queue._transport._producer._STREAM_TIMEOUT_MIN_S", 20 * PATIENCE_S
        ):
            self.assert_opens_no_stream(self.client())

    def test_without_h2_all_enqueues_are_calls(self) -> None:
        hf = self.client()
        with mock.patch.dict("sys.modules", {"h2": None}) as modules:
            modules.pop("holdfast_queue._transport._h2_call", None)
            self.assertTrue(open_stream(hf, "q").is_over)
        self.assertEqual(hf.enqueue("q", 0), 1)

    def test_a_job_does_not_overtake_a_submitted_one(self) -> None:
        hf = self.streaming_client()
        self.server.on_call = self.hold
        hf.submit("q", 1)
        later = hf._producer.add("q", hf._spec(2, {}), PATIENCE_S)
        self.released.set()
        self.assertEqual(later.result(), 1)
        bodies = [job.body for call in self.server.calls for job in call.jobs]
        self.assertEqual(bodies, [b"1", b"2"])

    def test_a_job_without_a_result_is_repeated_with_its_request_id(self) -> None:
        for name, on_message in {
            "the stream ends": lambda context: context.abort(grpc.StatusCode.UNAVAILABLE, ""),
            "the stream is reset": lambda context: context.cancel() or {},
            "a refusal": lambda context: {"results": [], "error": {"code": 14}},
            "another message's answer": lambda context: {"sequence": 99},
            "no result": lambda context: {"results": []},
            "too large": lambda context: {"error": {"message": "x" * (65 << 10)}},
        }.items():
            with self.subTest(name):
                hf = self.streaming_client()
                self.server.streamed.clear()
                self.server.on_message = on_message
                self.assertEqual(hf.enqueue("q", 0), 1)
                self.assert_repeated()

    def test_a_silent_stream_is_given_up(self) -> None:
        hf = self.streaming_client()
        self.server.on_message = self.hold
        with mock.patch("holdfast_queue._transport._producer._STREAM_PATIENCE_S", 0.01):
            self.assertEqual(hf.enqueue("q", 0), 1)
        self.assertTrue(self.server.ended.wait(PATIENCE_S))

    def test_a_repeated_job_shares_no_message(self) -> None:
        hf = self.streaming_client()

        def on_message(context: Any) -> dict[str, Any]:
            hf.submit("q", "in flight")
            wait_until(lambda: self.server.calls)
            hf.submit("q", "before")
            return {"results": []}

        self.server.on_call, self.server.on_message = self.hold, on_message
        hf._producer.add("q", hf._spec("repeated", {}), 10 * PATIENCE_S)
        hf.submit("q", "after")
        self.released.set()
        self.assertTrue(hf.flush())
        self.assertEqual([len(call.jobs) for call in self.server.calls], [1, 1, 1, 1])
        self.assertEqual(self.server.calls[2].request_id, self.server.streamed[0].request_id)

    def test_flush_waits_for_the_job_and_close_does_not_deny_it(self) -> None:
        hf = self.streaming_client()
        self.server.on_message = lambda context: self.hold(context) or {"results": []}
        with futures.ThreadPoolExecutor(1) as pool:
            added = pool.submit(hf.enqueue, "q", 0)
            wait_until(lambda: self.server.streamed)
            self.assertFalse(hf.flush(0))
            hf.close(0)
            self.released.set()
        self.assertEqual(added.exception().reason, "CALL_CANCELLED")
        self.assertFalse(added.exception().outcome_known)
        self.assertTrue(self.server.ended.wait(PATIENCE_S))

    def test_a_signal_handler_can_enqueue_and_close(self) -> None:
        hf, results = self.streaming_client(), []

        def handler() -> None:
            results.extend([hf.enqueue("q", 1), hf.flush()])
            hf.close()
            self.released.set()

        self.interrupt(handler)
        self.assertEqual((hf.enqueue("q", 0), results), (2, [1, True]))

    def test_a_job_finds_the_stream_of_its_leader_without_a_lock(self) -> None:
        """A signal's handler that closed the client once waited forever for that lock."""
        hf, leader = self.client(), Enqueues()
        routes, hint = hf._nodes.routes, Hint(serve(self, leader), "cluster", 1)
        with mock.patch("holdfast_queue._transport._routes.ask", return_value=hint):
            routes.learn("q", hint)
            wait_until(lambda: routes.find("q"))
        wait_until(lambda: hf.flush() and hf.enqueue("q", 0) == 2)
        with mock.patch.object(routes, "_lock", None):
            self.assertEqual(hf.enqueue("q", 0), 2)
        self.assertEqual((len(leader.streamed), self.server.streamed), (2, []))

    def test_the_exception_of_a_signal_handler_reaches_the_caller(self) -> None:
        def give_up() -> None:
            raise TimeoutError("mine")

        hf = self.streaming_client()
        self.interrupt(give_up)
        with self.assertRaisesRegex(TimeoutError, "mine"):
            hf.enqueue("q", 0)
        self.assertTrue(hf.flush())
        self.assert_repeated()

    def test_an_idle_stream_closes(self) -> None:
        with mock.patch("holdfast_queue._transport._enqueue_stream._IDLE_S", 0.01):
            EnqueueStream(self.endpoint, ChannelOptions())
            self.assertTrue(self.server.ended.wait(PATIENCE_S))

    def test_a_stream_has_a_deadline_before_any_request_id_is_forgotten(self) -> None:
        """Without one, a node that woke from a long pause added a repeated job again."""
        hf, left = self.streaming_client(), []
        self.server.on_message = lambda context: left.append(context.time_remaining()) or {}
        self.assertEqual(hf.enqueue("q", 0), 2)
        self.assertLess(left[0], 20 * PATIENCE_S)  # freeze_streams has raised it
        self.assertLess(_IDLE_CHECKS_MAX * _IDLE_S, _DEADLINE_S)
        self.assertLess(_DEADLINE_S, request_id_lifetime(0))

    def test_a_busy_stream_closes_before_its_deadline(self) -> None:
        with mock.patch("threading.Thread"):
            stream = EnqueueStream(self.endpoint, ChannelOptions())

        def carry_a_job(_timeout: float) -> bool:
            self.assertLess(stream._sequence, 100)
            stream.send(messages.EnqueueStreamRequest(), flight := Flight(PATIENCE_S), PATIENCE_S)
            stream.collect(flight, PATIENCE_S)
            return False

        with mock.patch.object(stream._over, "wait", carry_a_job):
            stream._keep()
        self.assertEqual((len(self.server.streamed), stream.is_over), (_IDLE_CHECKS_MAX, True))

    def test_a_stream_has_tls_and_the_token_and_does_not_log_it(self) -> None:
        key, certificate = make_certificate()
        self.endpoint = serve(self, self.server, (key, certificate))
        with self.assertLogs(level=logging.DEBUG) as logs:
            logging.debug("the start")
            hf = self.streaming_client(tls={"ca": certificate.decode()}, token="secret")
        self.assertEqual((hf.enqueue("q", 0), self.server.tokens), (2, ["Bearer secret"]))
        self.assertNotIn("secret", str(logs.output))

    def test_a_stream_refuses_an_unknown_certificate(self) -> None:
        endpoint = serve(self, self.server, make_certificate())
        options = ChannelOptions(tls=True, token="secret", ca=make_certificate()[1])
        stream = EnqueueStream(endpoint, options)
        wait_until(lambda: stream.is_over)
        self.assertEqual(self.server.tokens, [])


class LoopTest(StreamCase):
    def setUp(self) -> None:
        super().setUp()
        self.hf = self.streaming_client()
        self.loop = asyncio.new_event_loop()
        self.addCleanup(self.loop.close)

    def start(self) -> Any:
        """Returns the task of an enqueue that has begun. The loop then stands still."""
        task = self.loop.create_task(AsyncClient(self.hf).enqueue("q", 0))
        self.loop.stop()
        self.loop.run_forever()
        return task

    def finish(self, task: Any) -> Any:
        return self.loop.run_until_complete(asyncio.wait_for(task, PATIENCE_S))

    def test_a_lone_job_needs_no_thread_on_any_loop(self) -> None:
        with mock.patch.object(self.hf._producer, "_append", None):
            self.assertEqual(self.finish(self.start()), 2)
            self.assertEqual(asyncio.run(AsyncClient(self.hf).enqueue("q", 0)), 2)

    def test_a_later_job_does_not_overtake_it(self) -> None:
        self.server.on_message = lambda context: {"results": []}
        task = self.start()
        self.assertEqual([self.hf.enqueue("q", 1), self.finish(task)], [1, 1])
        self.assertEqual([call.jobs[0].body for call in self.server.calls], [b"0", b"1"])

    def test_a_flush_does_not_need_the_loop(self) -> None:
        self.server.on_message = self.hold
        task = self.start()
        self.assertFalse(self.hf.flush(0))
        self.released.set()
        self.assertTrue(self.hf.flush(PATIENCE_S))
        self.assertEqual([self.finish(task), self.finish(self.start())], [2, 2])
        self.assertEqual(self.server.calls, [])

    def test_a_stopped_loop_delays_the_repeat_only_until_the_stream_closes(self) -> None:
        self.server.on_message = lambda context: {"results": []}
        task = self.start()
        self.hf._nodes.current.shortcut.disconnect()
        wait_until(lambda: self.server.calls)
        self.assertEqual(self.finish(task), 1)
        self.assert_repeated()

    def test_a_broken_stream_leads_to_a_call(self) -> None:
        self.server.on_message = lambda context: context.cancel() or {}
        self.assertEqual(self.finish(self.start()), 1)
        self.assert_repeated()

    def test_a_silent_stream_leads_to_a_call(self) -> None:
        self.server.on_message = self.hold
        with mock.patch("holdfast_queue._transport._producer._STREAM_PATIENCE_S", 0.01):
            self.assertEqual(self.finish(self.start()), 1)

    def test_the_job_of_a_cancelled_task_goes_on(self) -> None:
        self.server.on_message = lambda context: {"results": []}
        (task := self.start()).cancel()
        self.assertRaises(asyncio.CancelledError, self.finish, task)
        wait_until(lambda: self.server.calls)
        self.assert_repeated()

    def test_a_rejected_job_is_not_repeated(self) -> None:
        self.server.on_message = lambda context: {"results": [{"error": {"code": 3}}]}
        self.assertRaises(HoldfastError, self.finish, self.start())
        self.assertEqual((self.hf.flush(), self.server.calls), (True, []))

    def test_a_thread_reads_for_a_loop_without_readers(self) -> None:
        """The last two come from a stale reader, and once failed a job that was added."""
        for error in (NotImplementedError, RuntimeError, FileNotFoundError):
            with mock.patch.object(self.loop, "add_reader", side_effect=error):
                self.assertEqual(self.finish(self.start()), 2)
            self.hf.flush()

    def test_a_job_is_not_repeated_once_its_request_id_may_be_forgotten(self) -> None:
        """A process that was frozen for minutes once added such a job twice."""
        self.server.on_message = lambda context: context.cancel() or {}
        task = self.start()
        self.hf._producer._trial.flight.deadline -= 10 * PATIENCE_S
        with self.assertRaisesRegex(HoldfastError, "may still be added") as caught:
            self.finish(task)
        self.assertEqual((caught.exception.outcome_known, self.server.calls), (False, []))


if __name__ == "__main__":
    unittest.main()
