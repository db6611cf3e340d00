"""A single node syncs a lone call on its loop, and says so if that sync hangs or fails.

    lone_sync_test.py HOLDFAST LIBFAULTS [TEST...]
"""

import concurrent.futures
import http.client
import json
import signal
import ssl
import unittest

from tests.api.http.http_node import HOLDFAST, JSON
from tests.api.manage.managed_node import READY, encode
from tests.cluster.faulty_nodes import ANY_CODE, FaultyNode
from tests.harness import overlap, ports
from tests.harness.node import create_certificates
from tests.harness.process import temporary_folder
from tests.harness.wait import PATIENCE_S, wait_until

PENDING = "holdfast_log_sync_pending_seconds"


def enqueue(node):
    return node.call("Enqueue", queue="mail", jobs=[{"body": encode("x")}])


class FaultyTlsNode(FaultyNode):
    def connection(self, port: str = "http") -> http.client.HTTPConnection:
        trust = ssl.create_default_context(cafile=self.client_env["HOLDFAST_CA"])
        return http.client.HTTPSConnection(self.ports()[port], timeout=PATIENCE_S, context=trust)


class LoneSync(unittest.TestCase):
    def setUp(self):
        self.pool = self.enterContext(concurrent.futures.ThreadPoolExecutor(1))
        self.node = FaultyNode(self, loops=1).wait_ready()
        self.enqueued = 0

    def hang_a_sync_on_the_loop(self):
        """Enqueues one job at a time until the loop syncs one. Returns the future of that call."""
        held = self.node.faults / "held"

        def is_held():
            call = self.pool.submit(enqueue, self.node)
            self.enqueued += 1
            wait_until(lambda: call.done() or held.exists())
            return call if held.exists() else None

        self.node.afflict("hang-loop")
        return wait_until(is_held)

    def check_probes(self):
        """The node responds. It may not be ready, if an overloaded machine prolongs a sync."""
        self.assertEqual(self.node.request("GET", "/healthz")[0], 200)
        self.assertIn(self.node.request("GET", "/readyz")[0], (200, 503))
        self.node.cli("health", codes=[0, 7])

    def check_hang_is_reported_until_it_ends(self, call):
        node = self.node
        wait_until(lambda: node.request("GET", "/readyz")[0] == 503)
        self.assertIn("disk is sick", node.request("GET", "/readyz")[1])
        self.assertGreaterEqual(node.metrics()[PENDING], 5)
        self.assertEqual(node.request("GET", "/healthz")[0], 200)
        node.cli("health", codes=[7])
        self.assertIn("node 1 has a sick disk", node.cli("cluster", "status", codes=[5]).stdout)
        wait_until(lambda: "disk_sick" in node.problems())
        self.assertFalse(call.done())

        node.heal()
        call.result()
        node.wait_ready()
        node.cli("health")
        node.cli("cluster", "status")
        wait_until(lambda: node.events("disk_well"))
        self.assertEqual(len(node.events("disk_sick")), 1)

    def test_a_hung_sync_is_reported_and_its_call_ends_when_the_disk_recovers(self):
        node = self.node
        call = self.hang_a_sync_on_the_loop()
        self.check_probes()
        wait_until(lambda: node.metrics()[PENDING] > 1)
        wait_until(lambda: "slow_sync" in node.problems())
        wait_until(lambda: node.events("slow_sync"))
        self.assertEqual(node.status()["node_id"], 1)
        late = node.cli("enqueue", "other", "x", "--timeout", "1s", codes=ANY_CODE)
        self.assertNotEqual(late.returncode, 0)
        self.check_hang_is_reported_until_it_ends(call)
        enqueue(node)
        self.assertEqual(len(node.jobs("mail", READY)), self.enqueued + 1)
        node.stop()

    def test_a_hang_on_the_loop_is_reported_over_tls(self):
        self.node.stop()
        certificates = create_certificates(HOLDFAST, self.enterContext(temporary_folder()))
        self.node = FaultyTlsNode(self, loops=1, tls_dir=certificates).wait_ready()
        self.check_hang_is_reported_until_it_ends(self.hang_a_sync_on_the_loop())

    def test_a_hang_on_the_thread_of_the_log_is_reported(self):
        self.node.afflict("hang")
        # A write of this size never stays on the loop.
        self.check_hang_is_reported_until_it_ends(self.pool.submit(
            self.node.call, "Enqueue", queue="mail", jobs=[{"body": encode("x" * 20_000)}]))

    def test_a_command_that_times_out_points_to_the_disk(self):
        self.node.afflict("hang")
        failed = self.node.cli("enqueue", "mail", "x", "--timeout", "1s", codes=[4])
        self.node.heal()
        self.assertIn("look for a slow disk", failed.stderr)

    def test_a_full_disk_refuses_a_write_of_the_loop_and_loses_nothing(self):
        node = self.node
        request = json.dumps({"queue": "mail", "jobs": [{}]})

        def refusal():
            status, text = node.request("POST", "/v1/Holdfast/Enqueue", request, JSON)
            self.enqueued += status == 200
            return None if status == 200 else text

        node.afflict("full-loop")
        self.assertIn("DISK_FULL", wait_until(refusal))
        self.assertEqual(node.request("GET", "/healthz")[0], 200)
        node.heal()
        wait_until(lambda: not refusal())
        node.kill()
        node.start().wait_ready()
        self.assertEqual(len(node.jobs("mail", READY)), self.enqueued)

    def test_a_stop_waits_for_a_sync_on_the_loop_and_keeps_its_job(self):
        node = self.node
        node.settings["loops"] = 2
        node.restart().wait_ready()
        call = self.hang_a_sync_on_the_loop()
        node.signal(signal.SIGTERM)
        wait_until(lambda: '"stopping"' in node.log.read_text().rpartition("serves gRPC")[2])
        node.heal()
        # On an overloaded machine, the node may close the connection before the sync returns.
        is_answered = call.exception() is None
        self.assertEqual(node.wait(), 0)
        node.start().wait_ready()
        self.assertIn(len(node.jobs("mail", READY)),
                      [self.enqueued] if is_answered else [self.enqueued - 1, self.enqueued])

    def test_sigterm_ends_a_node_whose_sync_hangs(self):
        self.hang_a_sync_on_the_loop()
        self.node.signal(signal.SIGTERM)
        self.assertEqual(self.node.wait(), 1)

    def test_a_slow_disk_keeps_its_syncs_off_the_loop_and_probes_respond(self):
        node = self.node
        call = self.hang_a_sync_on_the_loop()
        node.afflict("crawl")
        (node.faults / "hang-loop").unlink()
        self.check_probes()
        call.result()
        # From here on, a sync on the loop would never return.
        node.afflict("hang-loop")
        for _ in range(7):
            call = self.pool.submit(enqueue, node)
            self.check_probes()
            call.result()
        # A slow disk is not sick, unless the first sync was held long enough to count as hung.
        self.assertLessEqual(len(node.events("disk_sick")), 1)
        self.assertEqual(node.request("GET", "/readyz")[0], 200)

    def test_a_node_with_a_peer_never_syncs_on_its_loop(self):
        self.node.cli("cluster", "add", 2, ports.reserve_address(), "--learner")
        self.node.afflict("hang-loop")
        for _ in range(50):
            enqueue(self.node)
        self.assertFalse((self.node.faults / "held").exists())


if __name__ == "__main__":
    overlap.main()
