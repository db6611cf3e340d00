"""A placed cluster exports what the alert rules, their tests and the dashboard rely on."""

import collections
import unittest

from tests.api.http.alert_rules import QUERIES, RULES, TESTS, selectors_of
from tests.api.manage.managed_node import ManagedNode
from tests.api.push.receiver import Receiver
from tests.harness.cluster import member_settings
from tests.harness.wait import PATIENCE_S, wait_until

# A move needs six reserves free.
SETTINGS = {"shards": 2, "replicas": 3, "min_free_bytes": "64MiB", "push_allow": "only,127.0.0.1"}
WAIT = ("--wait", "--wait-timeout", PATIENCE_S)
FROM_PROMETHEUS = {"job", "namespace", "instance", "up", "holdfast:nodes_wanted"}
# The tests of the rules invent the values of the other labels.
ENUMERATED = {"avoidable", "kind", "le", "safety", "state"}
# These have samples only with TLS, JWTs, token files, a broken node or a standby, and their tests
# check them.
NEED_MORE = ("holdfast_tls_", "holdfast_jwt_", "holdfast_token_files_", "holdfast_member_ailment",
             "holdfast_standby_")


class PlacedMetricsTest(unittest.TestCase):
    def test_metrics_and_problems_follow_a_cluster_that_loses_its_redundancy(self) -> None:
        self.nodes = [ManagedNode(self, zone=zone, **settings, **SETTINGS)
                      for zone, settings in zip("aabc", member_settings(4), strict=True)]
        for node in self.nodes:
            node.wait_ready().metrics()
        self.nodes[0].cli("cluster", "placement", *WAIT)
        self.check_retries_at_a_node_without_the_queue()
        self.check_series_exist()
        self.check_zone_majority()
        self.check_stopped_shard()
        self.check_removals()

    def await_problem(self, node: ManagedNode, kind: str, text: str) -> None:
        wait_until(lambda: any(problem["kind"] == kind and text in problem["message"]
                               for problem in node.manage("GetOverview")["problems"]))
        self.assertEqual(node.metrics()[f'holdfast_problems{{kind="{kind}"}}'], 1)

    def check_retries_at_a_node_without_the_queue(self) -> None:
        self.nodes[0].call("Enqueue", queue="q", jobs=[{"group": "g"}])
        kept = 'holdfast_queue_enqueued_total{queue="q"}'
        wait_until(lambda: sum(kept in node.metrics() for node in self.nodes) == 3)
        [other] = [node for node in self.nodes if kept not in node.metrics()]
        for _ in range(3):
            [job] = other.call("Reserve", queues=["q"], wait="60s")["jobs"]
            other.call("Release", leases=[job["lease"]], mode="RELEASE_MODE_FAIL", delay="0s")
        other.await_metric('holdfast_queue_handed_out_total{queue="q"}', 3)
        self.assertEqual(other.metrics()['holdfast_queue_retries_total{queue="q"}'], 2)
        self.assertEqual(other.metrics()['holdfast_queue_handed_out_total{queue="*"}'], 0)

    def check_series_exist(self) -> None:
        receiver = Receiver(self, lambda _: (200, {}, b""))
        self.nodes[0].post("Push/UpdatePush", 200, queue="hooks",
                           settings={"subscribers": [{"url": receiver.url()}]})
        self.nodes[0].call("Enqueue", queue="hooks", jobs=[{}])
        texts = [*RULES.values(), *QUERIES,
                 *(series["series"] for test in TESTS for series in test["input_series"])]
        used = [(name, labels) for text in texts for name, labels in selectors_of(text)
                if name not in FROM_PROMETHEUS and not name.startswith(NEED_MORE)]

        def check() -> bool:
            real = collections.defaultdict(list)
            for node in self.nodes:
                for name, labels in selectors_of("\n".join(node.metrics())):
                    real[name].append(labels)
            self.assertEqual([(name, labels) for name, labels in used if not any(
                all(label in FROM_PROMETHEUS or label in sample
                    and (label not in ENUMERATED or sample[label] == value)
                    for label, value in labels.items()) for sample in real[name])], [])
            return True

        wait_until(check, ignore=AssertionError)

    def check_zone_majority(self) -> None:
        series = 'holdfast_placement_zone_majority_shards{majority_zone="a",avoidable="true"}'
        self.nodes[3].await_metric(series, 0)
        self.nodes[0].cli("cluster", "place", 1, "1,2,3", *WAIT)
        self.await_problem(self.nodes[3], "zone_majority", "zone a would stop shard 1,")
        self.assertEqual(self.nodes[3].metrics()[series], 1)

    def check_stopped_shard(self) -> None:
        """Node 4 has no replica of the shard, and must notice that it has stopped."""
        for node in self.nodes[:2]:
            node.kill()
        self.await_problem(self.nodes[3], "no_leader", "the nodes of shard 1 that are down")
        self.nodes[3].await_metric("holdfast_shards_leaderless", 1)
        for node in self.nodes[:2]:
            node.start()
        self.nodes[0].wait_ready().await_metric("holdfast_shards_leaderless", 0)

    def check_removals(self) -> None:
        first = self.nodes[0]
        first.await_metric("holdfast_placement_short_shards", 0)
        for node in 4, 3:
            first.cli("cluster", "remove", node, "--yes")
        self.await_problem(first, "replicas_missing", "Shards 0 and 1 have fewer than 3 replicas")
        first.cli("cluster", "remove", 2, "--yes")
        self.await_problem(first, "last_replica", "Shards 0 and 1 have at most 1 of 3 replicas")
        self.assertEqual(first.metrics()["holdfast_placement_short_shards"], 2)
        self.assertEqual(first.metrics()["holdfast_placement_replicas_min"], 1)


if __name__ == "__main__":
    unittest.main()
