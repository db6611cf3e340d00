"""What a node tells its operator: readiness, log lines, and notifications for systemd."""

import socket
import tempfile
import unittest
import uuid

from tests.api.http.http_node import Node
from tests.harness import overlap
from tests.harness.cluster import member_settings
from tests.harness.ports import ANY_PORT
from tests.harness.wait import PATIENCE_S, wait_until

AS_JOURNAL = ["sh", "-c", 'export JOURNAL_STREAM=$(stat -Lc %d:%i /dev/stderr); exec "$@"', "sh"]


class OperatorTest(unittest.TestCase):
    def service_manager(self, name: str) -> socket.socket:
        manager = self.enterContext(socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM))
        manager.bind(name.replace("@", "\0"))
        manager.settimeout(PATIENCE_S)
        return manager

    def test_service_manager_hears_of_start_and_stop(self) -> None:
        # The path of a socket must be short.
        path = self.enterContext(tempfile.TemporaryDirectory(dir="/tmp")) + "/notify"
        manager = self.service_manager(path)
        node = Node(self, ["env", f"NOTIFY_SOCKET={path}"])
        self.assertIn(b"READY=1", manager.recv(4096).splitlines())
        self.assertIn("serving HTTP on", node.log.read_text())
        node.stop()
        self.assertIn(b"STOPPING=1", manager.recv(4096).splitlines())

    def test_node_without_quorum_is_started_and_alive_but_not_ready(self) -> None:
        name = f"@holdfast-{uuid.uuid4()}"
        manager = self.service_manager(name)
        one, two = member_settings(2)
        first = Node(self, env={"NOTIFY_SOCKET": name}, log_format="json", **one)
        self.assertIn(b"READY=1", manager.recv(4096))
        second = Node(self, log_format="json", **two).wait_ready()
        first.wait_ready().call("Enqueue", queue="q", jobs=[{}])
        ready_jobs = 'holdfast_queue_jobs{queue="q",state="ready"}'
        second.await_metric(ready_jobs, 1)

        second.kill()
        wait_until(lambda: "no quorum" in first.request("GET", "/readyz")[1])
        self.assertEqual(first.request("GET", "/healthz")[0], 200)
        first.await_metric('holdfast_member_up{member="2"}', 0)
        self.assertEqual([first.metrics()[key] for key in (ready_jobs, "holdfast_ready")], [1, 0])
        self.assertEqual(first.events("member_lost")[-1]["member"], 2)
        self.assertEqual(wait_until(lambda: first.events("quorum_lost"))[0]["level"], "error")

        first.stop()
        wait_until(lambda: b"STOPPING=1" in manager.recv(4096))
        first.start()
        self.assertIn(b"READY=1", manager.recv(4096))
        self.assertEqual(first.request("GET", "/readyz")[0], 503)

    def test_log_explains_internal_error_of_beanstalkd(self) -> None:
        one, two = member_settings(2)
        first = Node(self, shards=1, listen_beanstalk=ANY_PORT, **one)
        second = Node(self, shards=1, **two).wait_ready()
        first.wait_ready()
        second.kill()
        wait_until(lambda: "no quorum" in first.request("GET", "/readyz")[1])
        with first.send(b"put 0 0 60 1\r\nx\r\n" * 3, "beanstalk").makefile("rb") as replies:
            self.assertEqual([replies.readline() for _ in range(3)], [b"INTERNAL_ERROR\r\n"] * 3)
        wait_until(lambda: "sent INTERNAL_ERROR" in first.log.read_text())
        (line,) = [line for line in first.log.read_text().splitlines() if "INTERNAL_ERROR" in line]
        self.assertIn("1 of 2 members cannot be reached", line)

    def test_late_queue_is_logged_once_unless_it_is_paused(self) -> None:
        node = Node(self, log_format="JSON", alert_age="100ms").wait_ready()
        node.call("PauseQueue", queue="paused", allow_missing=True)
        for queue in ("paused", "late"):
            node.call("Enqueue", queue=queue, jobs=[{}, {}])
        wait_until(lambda: node.events("queue_late"))
        node.metrics()  # Another survey.
        node.call("PurgeQueue", queue="late")
        wait_until(lambda: node.events("queue_recovered"))
        self.assertEqual([(line["level"], line["queue"], line["ready"])
                          for line in node.events("queue_late")], [("warning", "late", 2)])

    def test_lines_have_priorities_only_for_journald(self) -> None:
        node = Node(self, AS_JOURNAL, min_free_bytes="1000TiB")
        # The two lines come in either order.
        wait_until(lambda: "disk_full" in node.log.read_text())
        wait_until(lambda: "serving HTTP" in node.log.read_text())
        self.assertRegex(node.log.read_text(), r"(?m)^<6>\S+ info serving HTTP")
        self.assertRegex(node.log.read_text(), r'(?m)^<3>\S+ error .* event="disk_full"$')
        inherited = Node(self, ["env", "JOURNAL_STREAM=1:1"]).wait_ready()
        self.assertRegex(inherited.log.read_text(), r"^\d{4}-")

    def test_grpc_logs_through_the_same_logger(self) -> None:
        node = Node(self, ["env", "GRPC_VERBOSITY=debug"], log_format="json").wait_ready()
        node.stop()
        self.assertTrue(node.events("grpc"))

    def test_wrong_settings_name_the_flag(self) -> None:
        for name, value in {"log_format": "xml", "alert_age": "soon", "listen_http": "80"}.items():
            node = Node(self, **{name: value})
            self.assertEqual(node.wait(), 2)
            self.assertRegex(node.log.read_text(), f"{name.replace('_', '-')}.*{value}")


if __name__ == "__main__":
    overlap.main()
