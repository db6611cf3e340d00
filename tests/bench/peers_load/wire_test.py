"""wire_test.py PEERS_LOAD: the load speaks to Redis and NATS in the form that their clients use.

It once sent Redis inline text, which Redis parses slowly, and so the comparison favoured Holdfast.
"""

import contextlib
import json
import socket
import sys
import unittest
from collections.abc import Iterator
from typing import BinaryIO

from tests.harness.process import Process
from tests.harness.wait import PATIENCE_S

BODY = b"x" * 100
# What redis-py sends for these commands.
XADD = b"*5\r\n$4\r\nXADD\r\n$5\r\nbench\r\n$1\r\n*\r\n$1\r\nb\r\n$100\r\n%s\r\n" % BODY
XREADGROUP = (b"*9\r\n$10\r\nXREADGROUP\r\n$5\r\nGROUP\r\n$7\r\nworkers\r\n$1\r\nw\r\n"
              b"$5\r\nCOUNT\r\n$1\r\n1\r\n$7\r\nSTREAMS\r\n$5\r\nbench\r\n$1\r\n>\r\n")
XACK = b"*4\r\n$4\r\nXACK\r\n$5\r\nbench\r\n$7\r\nworkers\r\n$3\r\n7-0\r\n"
XDEL = b"*3\r\n$4\r\nXDEL\r\n$5\r\nbench\r\n$3\r\n7-0\r\n"
JOB = b"*1\r\n*2\r\n$5\r\nbench\r\n*1\r\n*2\r\n$3\r\n7-0\r\n*2\r\n$1\r\nb\r\n$100\r\n%s\r\n" % BODY


@contextlib.contextmanager
def cycling_client(protocol: str) -> Iterator[tuple[socket.socket, BinaryIO]]:
    """Starts the load with one cycle in flight. Yields its connection, and a reader of it."""
    with socket.create_server(("127.0.0.1", 0)) as listener:
        listener.settimeout(PATIENCE_S)
        with Process([sys.argv[1], protocol, "cycle", listener.getsockname()[1], 1, 1, 600]):
            link, _ = listener.accept()
            link.settimeout(PATIENCE_S)
            with link, link.makefile("rb") as reader:
                yield link, reader


class WireTest(unittest.TestCase):
    def test_redis_gets_arrays_and_the_ack_shares_a_round_trip_with_the_delete(self) -> None:
        cycle = [(XADD, b"$3\r\n7-0\r\n"), (XREADGROUP, JOB), (XACK + XDEL, b":1\r\n:1\r\n")]
        with cycling_client("redis") as (link, reader):
            for request, reply in 2 * cycle:
                for line in request.splitlines(keepends=True):
                    self.assertEqual(reader.readline(), line)
                link.sendall(reply)

    def test_nats_is_spared_the_checks_and_replies_that_its_clients_turn_off(self) -> None:
        with cycling_client("nats") as (_, reader):
            verb, options = reader.readline().split(maxsplit=1)
        self.assertEqual(verb, b"CONNECT")
        self.assertEqual(json.loads(options), {"verbose": False, "pedantic": False})


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1])
