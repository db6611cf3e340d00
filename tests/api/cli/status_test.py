"""`holdfast status` says that all is well only if it has seen everything."""

import unittest
from typing import Any

from tests.api.http.http_node import HOLDFAST, Node
from tests.harness.cluster import Cluster


def await_status(node: Any, code: int, **options: Any) -> str:
    """The node samples its queues about once a second."""
    def text() -> str:
        done = node.cli("status", codes=range(256), **options)
        return str(done.stdout) if done.returncode == code else ""
    return str(node.wait_until(text))


class StatusTest(unittest.TestCase):
    def test_it_shows_the_backlog_and_then_a_problem(self) -> None:
        node = Node(self).wait_ready()
        self.assertTrue(await_status(node, 0).startswith("all is well\n"))
        node.cli("enqueue", "mail", "x", "--count", 3)
        node.cli("bury", node.ask("reserve", "mail", "--worker", "w")[0]["lease"])
        node.wait_until(lambda: node.ask("status", codes=[0, 11])["backlog"]["buried"] == 1)
        self.assertIn("not well", await_status(node, 11))
        status = node.ask("status", codes=[11])
        self.assertEqual((status["verdict"], status["backlog"]["ready"],
                          status["workers"]["active"], status["queues"][0]["name"]),
                         ("trouble", 2, 1, "mail"))
        self.assertIn("queue_buried", [one["kind"] for one in status["problems"]["worst"]])

    def test_it_counts_the_warnings_of_calls(self) -> None:
        node = Node(self).wait_ready()
        self.assertEqual(node.ask("status")["call_warnings"]["calls"], {})
        node.cli("queue", "set", "mail", "--group-ordered")
        node.cli("enqueue", "mail", "x")
        warnings = node.ask("status", codes=[0, 11])["call_warnings"]
        self.assertEqual(warnings["calls"], {"job_without_group": 1})
        self.assertRegex(warnings["latest_time"], r"^\d{4}-.*Z$")

    def test_a_token_learns_only_its_part(self) -> None:
        node = Node(self).wait_ready()
        node.cli("enqueue", "secret", "x")
        node.cli("enqueue", "shop", "x")
        admin = node.cli("token", "create", "admin", "--data-dir", node.data).stdout.strip()
        node.client_env["HOLDFAST_TOKEN"] = admin
        node.settings["auth"] = "required"  # An open node with tokens has a problem.
        node.restart().wait_ready()

        def status(allow: str, code: int) -> Any:
            token = node.cli("token", "create", allow.partition(":")[0], "--allow", allow).stdout
            return node.ask("status", codes=[code], env={"HOLDFAST_TOKEN": token.strip()})

        node.wait_until(lambda: node.ask("status")["backlog"]["queues"] == 2)
        tenant = status("inspect:shop", 0)
        self.assertEqual((tenant["verdict"], tenant["nodes"], tenant["backlog"]["ready"]),
                         ("partial", None, 1))
        self.assertNotIn("secret", str(tenant))
        monitor = status("monitor", 0)
        self.assertEqual((monitor["verdict"], monitor["backlog"], monitor["workers"]),
                         ("partial", None, None))
        producer = status("enqueue:shop", 1)
        self.assertEqual((producer["verdict"], producer["problems"]), ("unknown", None))

    def test_it_reports_a_lost_node_and_a_lost_quorum(self) -> None:
        with Cluster(HOLDFAST, 3, shards=2) as cluster:
            cluster[2].stop()
            self.assertIn("2 of 3 responding", await_status(cluster[0], 6))
            cluster[1].kill()
            self.assertIn("1 of 3 responding", await_status(cluster[0], 5))
            cluster[0].kill()
            self.assertEqual(cluster[0].cli("status", "--timeout", "1s", codes=[4]).stdout, "")


if __name__ == "__main__":
    unittest.main()
