"""HTTP itself, as clients send it: well, badly and slowly."""

import email.utils
import json
import re
import socket
import sys
import time
import unittest

from tests.api.http.http_node import Node, read_response
from tests.harness.wait import wait_until

HEALTH = b"GET /healthz HTTP/1.1\r\nHost: localhost\r\n"
POST = (b"POST /v1/Holdfast/ListQueues HTTP/1.1\r\nHost: localhost\r\n"
        b"Content-Type: application/json\r\n")
CHUNKED = POST + b"Transfer-Encoding: chunked\r\n\r\n"

OWN_NETWORK = ["unshare", "-rn", "sh", "-c", 'ip link set lo up && exec "$@"', "sh"]
TAKE_DEFAULT_PORT = [sys.executable, "-c", """
import os, socket, sys
taken = socket.create_server(("127.0.0.1", 7480))
taken.set_inheritable(True)
os.execv(sys.argv[1], sys.argv[1:])
"""]


class ListenerTest(unittest.TestCase):
    def test_pipelined_requests_are_answered_in_order(self) -> None:
        connection = Node(self).wait_ready().send(
            CHUNKED + b"1\r\n{\r\n1\r\n}\r\n0\r\n\r\n"
            + b"\r\nHEAD /metrics HTTP/1.1\r\nHost: a\r\n\r\n"
            + b"GET /nothing HTTP/1.1\r\nHost: a\r\n\r\n" + HEALTH + b"Connection: close\r\n\r\n")
        with connection.makefile("rb") as stream:
            text = stream.read().decode()
        self.assertEqual(re.findall(r"HTTP/1.1 (\d+)", text), ["200", "200", "404", "200"])
        self.assertNotIn("# HELP", text)

    def test_open_node_warns_if_its_settings_suggest_a_proxy(self) -> None:
        sqs = {"listen_sqs": "127.0.0.1:0"}
        cases: list[tuple[dict[str, str], int]] = [
            ({"http_hosts": "queues.example.com", "auth": "optional"}, 1),
            (sqs | {"sqs_public_url": "https://sqs.example.com", "auth": "optional"}, 1),
            (sqs | {"sqs_public_url": "http://localhost:9324"}, 0),
            ({"http_hosts": "host.docker.internal"}, 0),
            ({"http_hosts": "queues.example.com", "auth": "required"}, 0)]
        for settings, count in cases:
            node = Node(self, (), log_format="json", **settings)
            node.wait_until(lambda node=node: "serves gRPC" in node.log.read_text())
            node.stop()
            self.assertEqual(len(node.events("open_behind_proxy")), count, settings)

    def test_foreign_host_learns_nothing_but_health(self) -> None:
        node = Node(self, http_hosts="Proxy.example.com:443", auth="optional").wait_ready()
        paths = ["/v1/Holdfast/ListQueues", "/auth/session", "/metrics", "/healthz", "/readyz"]

        def answers(host: str, **headers: str) -> list[int]:
            return [node.request("GET", path, None, {"Host": host, **headers})[0] for path in paths]

        for own in ("localhost:7480", socket.gethostname(), "proxy.example.com"):
            self.assertEqual(answers(own), [200] * 5, own)
        self.assertEqual(answers("host.docker.internal:1"), [403, 403, 200, 200, 200])
        for headers in ({}, {"Authorization": "Bearer for-a-proxy"}):
            self.assertEqual(answers("page.test:7480", **headers), [403, 403, 403, 200, 200])
        token = node.cli("token", "create", "admin").stdout.strip()
        self.assertEqual(answers("page.test", Authorization="Bearer guess")[:3], [403, 403, 401])
        self.assertEqual(answers("page.test", Authorization=f"Bearer {token}")[2], 200)

    def test_absolute_target_replaces_the_host_header(self) -> None:
        node = Node(self).wait_ready()
        for status, origin, host in [(200, "http://localhost:1", "page.test"),
                                     (403, "http://page.test", "localhost"),
                                     (421, "https://localhost", "localhost")]:
            answer = node.request("GET", f"{origin}/v1/Holdfast/ListQueues", None, {"Host": host})
            self.assertEqual(answer[0], status, origin)

    def test_refusal_of_head_has_a_date_and_no_body(self) -> None:
        node = Node(self)
        before = int(time.time())
        connection = node.send(b"HEAD /healthz HTTP/1.1\r\n\r\n")
        connection.shutdown(socket.SHUT_WR)
        with connection.makefile("rb") as stream:
            text = stream.read().decode()
        self.assertRegex(text, r"(?s)^HTTP/1.1 400 .*\r\n\r\n\Z")
        date, = re.findall(r"\r\nDate: (\w{3}, \d\d \w{3} \d{4} \d\d:\d\d:\d\d GMT)\r\n", text)
        sent = email.utils.parsedate_to_datetime(date).timestamp()
        self.assertTrue(before <= sent <= time.time(), date)

    def test_client_that_expects_continue_gets_it(self) -> None:
        connection = Node(self).wait_ready().send(
            POST + b"Expect: 100-continue\r\nContent-Length: 2\r\n\r\n")
        self.assertEqual(connection.recv(100), b"HTTP/1.1 100 Continue\r\n\r\n")
        connection.sendall(b"{}")
        self.assertEqual(read_response(connection)[0], 200)

    def test_malformed_and_oversized_requests_are_refused(self) -> None:
        node = Node(self)
        for status, request in [
                (400, b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"),
                (400, b"\x16\x03\x01\x02\x00\x01"),
                (400, b"GET /healthz HTTP/1.1\r\n\r\n"),
                (400, POST + b"Transfer-Encoding: xchunked\r\nContent-Length: 2\r\n\r\n{}"),
                (400, POST + b"Transfer-Encoding: gzip, chunked\r\n\r\n0\r\n\r\n"),
                (400, POST + b"Transfer-Encoding: chunked\r\nContent-Length: 2\r\n\r\n{}"),
                (400, POST + b"Content-Length: 2\r\nContent-Length: 3\r\n\r\n{} "),
                (405, b"POST /metrics HTTP/1.0\r\n\r\n"),
                (413, POST + b"Content-Length: 99999999\r\n\r\n" + b"x" * 500_000),
                (413, CHUNKED + b"fffffff\r\n"),
                (415, POST + b"Content-Encoding: gzip\r\n\r\n"),
                (431, HEALTH + b"A: b\r\n" * 4000 + b"\r\n"),
                (431, CHUNKED + b"0\r\nA: " + b"b" * 70_000 + b"\r\n\r\n")]:
            with self.subTest(request=request[:160]):
                found, body = read_response(node.send(request))
                self.assertEqual(found, status, body)
                self.assertTrue(json.loads(body)["message"])
        node.stop()

    def test_slow_clients_are_dropped_but_a_reserve_may_wait(self) -> None:
        node = Node(self).wait_ready()
        node.call("Enqueue", queue="q", jobs=[{"buried": True}])
        worker = node.begin_reserve("q")
        silent = node.send(b"")
        for slow in [node.send(HEALTH), node.send(POST + b"Content-Length: 2\r\n\r\n{")]:
            self.assertEqual(read_response(slow)[0], 408)
        self.assertEqual(silent.recv(1), b"")
        node.call("Enqueue", queue="q", jobs=[{"body": "aGk="}])
        self.assertIn(b"aGk=", read_response(worker)[1])

    def test_full_node_still_answers_probes(self) -> None:
        node = Node(self, max_connections=1)
        only = node.send(HEALTH + b"\r\n")
        read_response(only)
        self.assertEqual(node.request("GET", "/healthz"), (200, "ok\n"))
        self.assertEqual(node.metrics()["holdfast_connections"], 1)
        status, text = node.request("GET", "/v1/Admin/GetNodeInfo")
        self.assertEqual(status, 503)
        self.assertIn("--max-connections", text)
        only.close()
        wait_until(lambda: node.request("GET", "/v1/Admin/GetNodeInfo")[0] == 200)

    def test_taken_default_port_is_replaced(self) -> None:
        free = Node(self, OWN_NETWORK, listen_http=None)
        taken = Node(self, OWN_NETWORK + TAKE_DEFAULT_PORT, listen_http=None, log_format="json")
        self.assertEqual(free.ports()["http"], "127.0.0.1:7480")
        self.assertNotEqual(taken.ports()["http"], "127.0.0.1:7480")
        self.assertTrue(taken.events("http_port_taken"))

    def test_taken_explicit_port_is_an_error(self) -> None:
        taken = self.enterContext(socket.create_server(("127.0.0.1", 0)))
        node = Node(self, listen_http=f"127.0.0.1:{taken.getsockname()[1]}")
        self.assertEqual(node.wait(), 1)
        self.assertIn("--listen-http takes another address", node.log.read_text())

    def test_port_can_be_turned_off(self) -> None:
        node = Node(self, listen_http="none")
        self.assertNotIn("http", node.ports())
        node.stop()


if __name__ == "__main__":
    unittest.main()
