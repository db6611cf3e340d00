"""Ticks, rates and unique keys stay exact when the leader of three nodes is killed."""

import contextlib
import json
import socket
import unittest

from tests.features.feature_node import FeatureNode
from tests.features.job_times import LEASE_S, excess, hand_out_time, seconds
from tests.http.http_node import JSON, PATIENCE_S, wait_for

RATE, BURST = 50, 5


def hand_out_times(node: FeatureNode, count: int) -> list[float]:
    """Reserves at least `count` jobs, and retries while there is no leader."""
    times: list[float] = []
    body = json.dumps({"queues": ["fast"], "wait": "5s", "max_jobs": 20, "lease": f"{LEASE_S}s"})

    def has_enough() -> bool:
        answer = json.loads(node.request("POST", "/v1/Holdfast/Reserve", body.encode(), JSON)[1])
        times.extend(map(hand_out_time, answer.get("jobs", [])))
        return len(times) >= count

    wait_for(has_enough)
    return times


class FailoverTest(unittest.TestCase):
    def start_cluster(self) -> list[FeatureNode]:
        with contextlib.ExitStack() as stack:
            probes = [stack.enter_context(socket.create_server(("127.0.0.1", 0))) for _ in range(3)]
            members = ",".join(f"{number}=127.0.0.1:{probe.getsockname()[1]}"
                               for number, probe in enumerate(probes, 1))
        nodes = [FeatureNode(self, node_id=number, initial_cluster=members, listen=None, shards=1)
                 for number in (1, 2, 3)]
        for node in nodes:
            node.await_ready()
        nodes[0].text(f"health --cluster --wait {PATIENCE_S}s")
        return nodes

    def test_leader_is_killed(self) -> None:
        nodes = self.start_cluster()
        number = wait_for(lambda: nodes[0].cli("cluster status")["shards"][0]["leader"])
        leader = nodes.pop(number - 1)
        node = nodes[0]
        put = "schedule set q --queue q --cron '* * * * * *' --missed all"
        first_tick = seconds(node.cli(put)["next_time"])
        unique = "enqueue unique --dedup-key k --dedup-scope done body"
        holder = node.cli(unique)[0]["id"]
        for queue, rate in (("slow", "1/d"), ("fast", f"{RATE}/s --burst {BURST}")):
            node.cli(f"queue set {queue} --max-rate {rate}")
            node.cli(f"enqueue {queue} --count 200 body")
        node.cli("reserve slow")
        times = hand_out_times(node, 30)
        node.await_count("q", "run_count", 1)

        leader.kill()
        times += hand_out_times(node, 30)
        self.assertLessEqual(excess(times, RATE, BURST), 0)
        self.assertEqual(node.reserve("slow"), [])
        self.assertEqual(node.cli(unique)[0]["id"], holder)
        node.await_count("q", "run_count", node.cli(f"{put} changed")["run_count"] + 1)
        runs = node.cli("schedule pause q")["run_count"]
        self.assertEqual(node.take_ticks("q"), [first_tick + n for n in range(runs)])


if __name__ == "__main__":
    unittest.main()
