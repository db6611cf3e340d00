"""Ticks, rates and unique keys stay exact when the leader of three nodes is killed."""

import json
import unittest

from tests.api.features.feature_node import FeatureNode
from tests.api.features.job_times import LEASE_S, excess, hand_out_time, seconds
from tests.api.http.http_node import JSON
from tests.harness.cluster import member_settings
from tests.harness.wait import PATIENCE_S, wait_until

RATE, BURST = 50, 5


def hand_out_times(node: FeatureNode, count: int) -> list[float]:
    """Reserves at least `count` jobs, and retries while there is no leader."""
    times: list[float] = []
    body = json.dumps({"queues": ["fast"], "wait": "5s", "max_jobs": 20, "lease": f"{LEASE_S}s"})

    def has_enough() -> bool:
        answer = json.loads(node.request("POST", "/v1/Holdfast/Reserve", body.encode(), JSON)[1])
        times.extend(map(hand_out_time, answer.get("jobs", [])))
        return len(times) >= count

    wait_until(has_enough)
    return times


class FailoverTest(unittest.TestCase):
    def start_cluster(self) -> list[FeatureNode]:
        nodes = [FeatureNode(self, shards=1, **settings) for settings in member_settings(3)]
        for node in nodes:
            node.wait_ready()
        nodes[0].text(f"health --cluster --wait {PATIENCE_S}s")
        return nodes

    def test_leader_is_killed(self) -> None:
        nodes = self.start_cluster()
        number = wait_until(lambda: nodes[0].answer("cluster status")["shards"][0]["leader"])
        leader = nodes.pop(number - 1)
        node = nodes[0]
        put = "schedule set q --queue q --cron '* * * * * *' --missed all"
        first_tick = seconds(node.answer(put)["next_time"])
        unique = "enqueue unique --dedup-key k --dedup-scope done body"
        holder = node.answer(unique)[0]["id"]
        for queue, rate in (("slow", "1/d"), ("fast", f"{RATE}/s --burst {BURST}")):
            node.answer(f"queue set {queue} --max-rate {rate}")
            node.answer(f"enqueue {queue} --count 200 body")
        node.answer("reserve slow")
        times = hand_out_times(node, 30)
        node.await_count("q", "run_count", 1)

        leader.kill()
        times += hand_out_times(node, 30)
        self.assertLessEqual(excess(times, RATE, BURST), 0)
        self.assertEqual(node.reserve("slow"), [])
        self.assertEqual(node.answer(unique)[0]["id"], holder)
        node.await_count("q", "run_count", node.answer(f"{put} changed")["run_count"] + 1)
        runs = node.answer("schedule pause q")["run_count"]
        self.assertEqual(node.take_ticks("q"), [first_tick + n for n in range(runs)])


if __name__ == "__main__":
    unittest.main()
