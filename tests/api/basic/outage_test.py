"""Workers keep their jobs through a short outage, and lose them when their machine vanishes.

The test restarts itself in a private network, where iptables drops the packets.
"""

import os
import socket
import sys
import time
import unittest

if "IN_OWN_NAMESPACES" not in os.environ:
    os.execvpe("unshare", ["unshare", "-rn", "sh", "-c", 'ip link set lo up && exec "$@"', "sh",
                           sys.executable, *sys.orig_argv[1:]],
               {**os.environ, "IN_OWN_NAMESPACES": "1", "PATH": os.environ["PATH"] + ":/usr/sbin"})

from tests.api.basic.basic_node import BasicNode
from tests.api.basic.raw_call import RawCall
from tests.harness.ports import ANY_PORT
from tests.harness.process import run
from tests.harness.wait import wait_until


def basic_worker(node: BasicNode, queue: str) -> socket.socket:
    return RawCall(node, queues=[queue]).socket


def beanstalk_worker(node: BasicNode, queue: str) -> socket.socket:
    return node.send(f"watch {queue}\r\nreserve\r\n".encode(), "beanstalk")


def drop_packets(verb: str, connection: socket.socket) -> None:
    for side in ("--sport", "--dport"):
        run("iptables", verb, "INPUT", "-p", "tcp", side, connection.getsockname()[1], "-j", "DROP")


class Outage(unittest.TestCase):
    def test_only_a_long_silence_ends_a_connection(self) -> None:
        node = BasicNode(self, listen_beanstalk=ANY_PORT).wait_ready()
        kinds = {"basic": basic_worker, "idle": beanstalk_worker,
                 "lost-basic": basic_worker, "lost-idle": beanstalk_worker}
        for name in kinds:
            node.call("UpdateQueue", queue={"name": name, "default_lease": "600s"})
        jobs = {name: node.add(queue=name) for name in kinds}
        workers = {name: start(node, name) for name, start in kinds.items()}
        began = time.monotonic()
        for job in jobs.values():
            node.await_state(job, "reserved")
        # One outage covers a heartbeat and its first retransmissions. The other covers TCP's
        # keepalives from 20 to 40 s. The node used to close both connections afterwards.
        for second, verb, name in [(5, "-A", "lost-basic"), (5, "-A", "lost-idle"),
                                   (10, "-A", "basic"), (19, "-A", "idle"),
                                   (32, "-D", "basic"), (42, "-D", "idle")]:
            time.sleep(max(0, began + second - time.monotonic()))
            drop_packets(verb, workers[name])
        wait_until(lambda: node.state(jobs["lost-idle"]) == "ready", timeout_s=40)
        wait_until(lambda: node.lease_left(jobs["lost-basic"]) <= 30, timeout_s=25)
        for name in ("basic", "idle"):
            self.assertEqual(node.state(jobs[name]), "reserved", name)
            self.assertGreater(node.lease_left(jobs[name]), 100, name)


if __name__ == "__main__":
    unittest.main()
