"""The relay's metrics and health checks."""

import contextlib
import http.client
import re
import signal

from tests.clients import pages
from tests.clients.cluster import Cluster
from tests.harness.node import Node
from tests.harness.wait import PATIENCE_S
from tests.outbox.case import HOLDFAST, Case
from tests.outbox.postgres import Postgres

UP, ERRORS = 'dependency_up{dependency="%s"}', 'errors_total{dependency="%s"}'


class Http(Case):
    def watch(self, *flags):
        relay = self.relay("--listen-http= 127.0.0.1:0", *flags)
        self.address = re.search(r"address=(\S+)", relay.log.read_text())[1]
        return relay

    def get(self, path):
        with contextlib.closing(http.client.HTTPConnection(self.address, timeout=PATIENCE_S)) as c:
            c.request("GET", path)
            response = c.getresponse()
            return response.status, response.read().decode()

    def metrics(self):
        samples = re.findall(r"(?m)^holdfast_relay_(\S+) (\S+)$", self.get("/metrics")[1])
        return {name: float(value) for name, value in samples}

    def await_metrics(self, **expected):
        self.last_relay.wait_until(lambda: expected.items() <= self.metrics().items(),
                                   f"the metrics {expected}")

    def await_readiness(self, status, pattern="ok"):
        def matches():
            found, text = self.get("/readyz")
            return found == status and re.search(pattern, text, re.DOTALL)

        self.last_relay.wait_until(matches, f"{status} {pattern}")
        self.assertEqual(self.get("/healthz"), (200, "ok\n"))

    def test_metrics_count_rows_and_a_full_queue_is_no_failure(self):
        self.hf.update_queue(self.queue, max_jobs=2)
        self.add(1, 2, 3)
        self.db.execute("INSERT INTO holdfast_outbox (queue, body) VALUES ('no spaces', '')")
        self.db.execute("UPDATE holdfast_outbox SET created_at = now() - interval '1 hour'")
        relay = self.watch()
        self.await_metrics(relayed_rows_total=2, set_aside_rows_total=1, waiting_rows=1,
                           refused_rows=1, ready=1)
        self.assertAlmostEqual(self.metrics()["lag_seconds"], 3600 + 300, delta=300)
        self.hf.purge_queue(self.queue, "ready")
        self.await_metrics(relayed_rows_total=3, waiting_rows=0, lag_seconds=0, ready=1)
        self.assertEqual(
            set(re.findall(r"# TYPE (\S+)", self.get("/metrics")[1])),
            set(re.findall(r"holdfast_relay_\w+", pages.section("reference/transactions"))))
        self.assertEqual(self.get("/other")[0], 404)
        relay.stop()

    def test_a_refused_row_of_a_group_shows_until_it_is_repaired(self) -> None:
        self.add(1)
        self.add(2, 3, group="tenant")
        self.db.execute("UPDATE holdfast_outbox SET delay = '-1s' WHERE id < 3")
        earlier = self.relay()
        self.drain()
        earlier.stop()
        self.assertEqual(self.data(), [3])
        self.watch()
        self.await_readiness(
            200, f'^ok\nwarning: queue "{self.queue}": .* overtake .*rows: 1, first id: 2')
        self.db.execute("UPDATE holdfast_outbox SET delay = NULL, refusal = NULL WHERE id = 2")
        self.await_readiness(200, "^ok\n$")

    def test_a_hung_database_and_a_hung_cluster_show_without_any_row(self):
        server = self.enterContext(contextlib.closing(Postgres()))
        self.use_database(server.url())
        self.use_node(self.enterContext(Node(HOLDFAST, shards=1)))
        self.command("migrate")
        self.watch()
        self.await_readiness(200)
        with server.frozen():
            self.node.signal(signal.SIGSTOP)
            self.await_readiness(503, "cluster: .*database: ")
            metrics = self.metrics()
        self.assertNotIn("waiting_rows", metrics)
        self.assertEqual([metrics[name] for name in ("ready", UP % "database", UP % "cluster")],
                         [0, 0, 0])
        self.node.signal(signal.SIGCONT)
        self.await_readiness(200)
        self.assertTrue(all(self.metrics()[ERRORS % part] for part in ("database", "cluster")))
        server.kill()
        self.await_readiness(503, "^database: ")
        self.assertNotIn(server.password, self.get("/readyz")[1])

    def test_a_node_without_a_quorum_is_not_enough(self):
        cluster = self.enterContext(Cluster(HOLDFAST))
        self.watch("--endpoint", cluster[0].address)
        self.await_readiness(200)
        cluster.kill(1)
        cluster.kill(2)
        self.await_readiness(503, "^cluster: ")

    def test_a_missing_privilege_or_hidden_rows_show(self):
        role = "relay_" + self.queue
        password = self.db.info.password
        self.db.execute(f"CREATE USER {role} PASSWORD '{password}';"
                        f"GRANT USAGE ON SCHEMA public TO {role};"
                        f"GRANT SELECT, UPDATE ON holdfast_outbox TO {role};"
                        f"GRANT ALL ON holdfast_outbox_claims TO {role}")
        self.watch("--database", self.url.replace("//test:", f"//{role}:"))
        self.await_readiness(503, "database: .*permission denied")
        self.db.execute(f"GRANT DELETE ON holdfast_outbox TO {role}")
        self.await_readiness(200)
        self.db.execute("ALTER TABLE holdfast_outbox ENABLE ROW LEVEL SECURITY")
        self.await_readiness(503, "database: row security")
        self.assertNotIn("waiting_rows", self.metrics())

    def test_a_queue_that_the_token_may_not_feed_shows(self):
        cluster = self.enterContext(Cluster(HOLDFAST, nodes=1, auth=True))
        token = cluster[0].folder / "token"
        token.write_text(cluster.create_token("narrow", "enqueue:other"))
        self.watch("--endpoint", cluster.endpoints, "--token-file", token)
        self.await_readiness(200)
        self.add(1)
        self.await_readiness(503, f'queue "{self.queue}": .*permissions of .narrow')
        token.with_name("new").write_text(cluster.create_token("wide", "enqueue:*"))
        token.with_name("new").replace(token)
        self.await_metrics(relayed_rows_total=1, ready=1)
