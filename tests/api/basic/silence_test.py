"""A worker whose handler blocks neither reads nor responds to pings, and still keeps its job."""

import time
import unittest

from tests.api.basic.basic_node import BasicNode
from tests.api.basic.raw_call import RawCall
from tests.harness.wait import PATIENCE_S, wait_until

# The node closes other connections after 40 s of silence.
SILENCE_S = 45


class Silence(unittest.TestCase):
    def test_only_a_connection_with_a_job_may_stay_silent(self) -> None:
        node = BasicNode(self).wait_ready()
        job_id = node.add()
        idle, busy = RawCall(node, queues=["empty"]), RawCall(node)
        began = time.monotonic()
        while idle.socket.recv(1 << 16):
            self.assertLess(time.monotonic(), began + PATIENCE_S, "the idle connection stays open")
        wait_until(lambda: time.monotonic() > began + SILENCE_S)
        self.assertGreater(node.lease_left(job_id), 3000)
        # The first response, the job, and a heartbeat every 15 s.
        self.assertEqual([len(busy.read().jobs) for _ in range(5)], [0, 1, 0, 0, 0])
        self.assertEqual(busy.pings, 0)
        busy.socket.close()
        node.await_abandonment(job_id)


if __name__ == "__main__":
    unittest.main()
