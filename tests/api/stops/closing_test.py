"""An answer in transit arrives, although the node closes the connection and the client writes."""

import json
import signal
import socket
import unittest

from tests.api.tls.tls_node import InFolder, TlsNode, trusting
from tests.harness.ports import split_address
from tests.harness.wait import PATIENCE_S, wait_until

BODY = b"x" * 300_000
RESERVE = json.dumps({"queues": ["default"]}).encode()
POST = (b"POST /v1/Holdfast/Reserve HTTP/1.1\r\nHost: localhost\r\nContent-Length: %d\r\n"
        b"Content-Type: application/json\r\n" % len(RESERVE))


def connect(node: TlsNode, protocol: str) -> socket.socket:
    """The receive buffer is small, so most of a large answer waits at the node."""
    connection = socket.socket()
    connection.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 16384)
    connection.settimeout(PATIENCE_S)
    connection.connect(split_address(node.ports()[protocol]))
    if node.client is None:
        return connection
    return trusting().wrap_socket(connection, server_hostname="localhost",
                                  suppress_ragged_eofs=False)


def read_while_writing(connection: socket.socket) -> bytes:
    """Reads to the end. Raises an OSError if the connection is reset."""
    answer = b""
    while piece := connection.recv(1 << 16):
        answer += piece
        connection.sendall(b"\r\n")
    connection.close()
    return answer


def is_refused(address: str) -> bool:
    with socket.socket() as probe:
        return probe.connect_ex(split_address(address)) != 0


class Closing(InFolder):
    def nodes(self):
        """Yields a node with TLS, then one without."""
        for tls_dir in ("certs", None):
            node = TlsNode(self, tls_dir=tls_dir)
            node.client = node.client if tls_dir else None
            yield node.wait_ready()

    def ask_for_a_job(self, node, protocol, request):
        """Returns the connection once the answer has begun."""
        with connect(node, "beanstalk") as producer:
            producer.sendall(b"put 0 0 600 %d\r\n%s\r\n" % (len(BODY), BODY))
            self.assertIn(b"INSERTED", producer.recv(100))
        connection = self.enterContext(connect(node, protocol))
        connection.sendall(request)
        self.assertIn(connection.recv(8), (b"RESERVED", b"HTTP/1.1"))
        return connection

    def assert_whole_json(self, answer):
        job, = json.loads(answer.partition(b"\r\n\r\n")[2])["jobs"]
        self.assertEqual(len(job["body"]), len(BODY) // 3 * 4)

    def test_quit_and_connection_close(self):
        for node in self.nodes():
            http = self.ask_for_a_job(node, "http", POST + b"Connection: close\r\n\r\n" + RESERVE)
            self.assert_whole_json(read_while_writing(http))
            beanstalk = self.ask_for_a_job(node, "beanstalk", b"reserve\r\nquit\r\n")
            self.assertTrue(read_while_writing(beanstalk).endswith(BODY + b"\r\n"))

    def test_stop(self):
        for node in self.nodes():
            http = self.ask_for_a_job(node, "http", POST + b"\r\n" + RESERVE)
            beanstalk = self.ask_for_a_job(node, "beanstalk", b"reserve\r\n")
            ports = node.ports()
            node.signal(signal.SIGTERM)
            wait_until(lambda address=ports["beanstalk"]: is_refused(address))
            self.assertIn(BODY + b"\r\n", read_while_writing(beanstalk))
            wait_until(lambda address=ports["http"]: is_refused(address))
            self.assert_whole_json(read_while_writing(http))
            self.assertEqual(node.wait(), 0)


if __name__ == "__main__":
    unittest.main()
