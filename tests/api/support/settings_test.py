"""The log level and the rate of moves change without a restart."""

import json
import os
import pathlib
import signal
import tempfile
import unittest
from typing import Any

from tests.api.http.http_node import HOLDFAST, JSON, Node
from tests.harness import overlap
from tests.harness.cluster import Cluster
from tests.harness.node import Node as PlainNode
from tests.harness.ports import reserve_address

KIB, MIB = 1 << 10, 1 << 20
UPDATE = "/v1/Support/UpdateRuntimeSettings"


def values(node: PlainNode, *flags: str) -> list[tuple[str, int]]:
    return [(each["current"]["log_level"], each["current"]["snapshot_bytes_per_second"])
            for each in node.ask("cluster", "tune", *flags)]


class OneNode(unittest.TestCase):
    def update(self, node: Node, token: str = "", **fields: Any) -> tuple[int, str]:
        headers = JSON | ({"Authorization": f"Bearer {token}"} if token else {})
        return node.request("POST", UPDATE, json.dumps(fields).encode(), headers)

    def test_level_applies_at_once_and_cannot_hide_the_audit(self) -> None:
        node = Node(self, log_format="json", listen_beanstalk="127.0.0.1:0").wait_ready()

        def logs_bad_command() -> bool:
            before = node.log.read_text().count('"level":"debug"')
            node.send(b"nonsense\r\n", "beanstalk").recv(100)
            return node.log.read_text().count('"level":"debug"') > before

        self.assertFalse(logs_bad_command())
        self.assertIn("restarts", node.cli("cluster", "tune", "--log-level=DEBUG").stdout)
        self.assertTrue(logs_bad_command())
        token = node.cli("token", "create", "ops", "--allow=admin", "--data-dir", node.data).stdout
        node.wait_until(
            lambda: self.update(node, token.strip(), settings={"log_level": "error"})[0] == 200)
        self.assertFalse(logs_bad_command())
        node.wait_until(lambda: any(
            record["identity"] == "ops" and 'log_level="error"' in record["detail"]
            for record in node.events("audit")))
        self.assertEqual([line["log_level"] for line in node.events("settings_changed")],
                         ["debug", "error"])
        self.assertEqual(values(node.restart().wait_ready()), [("info", 64 * MIB)])

    def test_wrong_values_change_nothing(self) -> None:
        node = Node(self).wait_ready()
        requests: dict[str, dict[str, Any]] = {
            "settings": {},
            "settings.log_level": {"settings": {"log_level": "off"}},
            "settings.snapshot_bytes_per_second": {
                "settings": {"log_level": "debug", "snapshot_bytes_per_second": 64 * KIB - 1}},
            "node_id": {"node_id": 7, "settings": {"log_level": "debug"}}}
        for field, request in requests.items():
            status, text = self.update(node, **request)
            self.assertEqual(status, 400, text)
            self.assertIn(f'"{field}"', text)
        for flag in ("--node=0", "--log-level=", "--snapshot-bytes-per-second=0"):
            node.cli("cluster", "tune", flag, codes=[2])
        for query in ("node_ids=7", "&".join(["node_ids=1"] * 5)):
            self.assertEqual(node.request("GET", f"/v1/Support/GetDiagnostics?{query}")[0], 400)
        self.assertEqual(values(node), [("info", 64 * MIB)])

    def test_sighup_applies_what_changed_in_the_file(self) -> None:
        file = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()), "holdfast.conf")
        file.write_text("log-level = info\n")
        node = Node(self, config=file, log_format="json").wait_ready()

        def reload(text: str, event: str) -> str:
            file.write_text(text)
            node.signal(signal.SIGHUP)
            return str(node.wait_until(lambda: node.events(event))[0]["message"])

        node.cli("cluster", "tune", "--snapshot-bytes-per-second=1MiB")
        self.assertRegex(reload("log-level = debug\nzone = b\n", "settings_need_restart"),
                         "settings: zone$")
        self.assertEqual(values(node), [("debug", MIB)])
        self.assertIn("loud", reload("log-level = loud\n", "settings_reload_failed"))
        self.assertEqual(values(node), [("debug", MIB)])
        self.assertEqual(values(node, "--reset"), [("debug", 64 * MIB)])


class SeveralNodes(unittest.TestCase):
    def test_change_reaches_one_node_or_all_even_without_a_quorum(self) -> None:
        nodes = self.enterContext(Cluster(HOLDFAST, 3, shards=1))
        self.assertEqual(values(nodes[0], "--snapshot-bytes-per-second=2MiB"),
                         [("info", 2 * MIB)] * 3)
        self.assertEqual(values(nodes[0], "--node=2", "--log-level=error"), [("error", 2 * MIB)])
        self.assertEqual([level for level, _ in values(nodes[2])], ["info", "error", "info"])
        nodes[1].kill()
        nodes[2].kill()
        done = nodes[0].cli("cluster", "tune", "--reset", codes=[1])
        self.assertIn("node 3: it cannot be reached", done.stderr)
        self.assertEqual(values(nodes[0], "--node=1"), [("info", 64 * MIB)])

    def test_new_rate_applies_to_a_transfer_in_flight(self) -> None:
        first = self.enterContext(Cluster(HOLDFAST, 1, shards=1, unflushed_bytes="1MiB"))[0]
        # At 64 KiB a second, 16 MiB take twice as long as this test is willing to wait.
        first.cli("enqueue", "q", "--lines=-", "--raw",
                  stdin="".join(os.urandom(16 * KIB).hex() + "\n" for _ in range(512)))
        first.cli("cluster", "tune", "--snapshot-bytes-per-second=64KiB")
        address = reserve_address()
        first.cli("cluster", "add", 2, address)
        second = PlainNode(HOLDFAST, node_id=2, listen=address, join=first.address)
        self.addCleanup(second.close)
        second.ports()

        def has_jobs() -> bool:
            done = second.cli("queue", "show", "q", "--stale", "--format=json", "--timeout=1s",
                              codes=range(9))
            return done.returncode == 0 and json.loads(done.stdout)["counts"]["ready"] == 512

        # The event comes when the transfer has run for some seconds.
        first.wait_until(lambda: "member_lagging" in first.log.read_text())
        self.assertFalse(has_jobs())
        first.cli("cluster", "tune", "--snapshot-bytes-per-second=1GiB")
        second.wait_until(has_jobs)


if __name__ == "__main__":
    overlap.main()
