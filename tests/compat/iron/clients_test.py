"""IronMQ's own clients, unchanged: npm's iron_mq and ironium, and PyPI's iron-mq."""

import importlib
import json
import os
import pathlib
import sys
import unittest
import unittest.mock
import urllib
import urllib.parse
from typing import Any

from tests.compat.iron.iron_node import HOLDFAST, SETTINGS, main
from tests.harness.node import Node, create_certificates
from tests.harness.ports import split_address
from tests.harness.process import run, temporary_folder
from tests.harness.receiver import Receiver, receiving
from tests.harness.wait import wait_until
from tests.pypi.packages import PACKAGES

# Where it really is, with the node_modules that tools/setup has installed.
PROGRAMS = (pathlib.Path(__file__).parent / "node" / "package-lock.json").resolve().parent


class Clients(unittest.TestCase):
    node: Node
    receiver: Receiver
    settings: dict[str, Any]

    @classmethod
    def setUpClass(cls) -> None:
        folder = cls.enterClassContext(temporary_folder())
        os.environ.update(HOME=folder, NO_PROXY="*", no_proxy="*")
        cls.receiver = cls.enterClassContext(receiving())
        cls.node = cls.enterClassContext(Node(
            HOLDFAST, **SETTINGS, tls_dir=create_certificates(HOLDFAST, f"{folder}/tls"),
            tls_mode="prefer"))
        token = cls.node.cli("token", "create", "admin", "--data-dir", cls.node.data).stdout.strip()
        host, port = split_address(cls.node.ports()["http"])
        cls.settings = {"host": host, "port": port, "token": token}

    def run_program(self, name: str) -> None:
        self.assertTrue((PROGRAMS / "node_modules").exists(), "run tools/setup")
        done = run("node", PROGRAMS / name, json.dumps(self.settings), self.receiver.url,
                   env={"NODE_EXTRA_CA_CERTS": self.node.client_env["HOLDFAST_CA"],
                        "NODE_ENV": "development"})
        self.assertEqual(done.stdout, "passed\n")

    def test_npm_iron_mq(self) -> None:
        self.run_program("iron_mq_uses.js")

    def test_npm_ironium_over_https(self) -> None:
        self.run_program("ironium_uses.js")

    def python_client(self, project: str) -> Any:
        sys.path.insert(0, PACKAGES)
        # IronMQ.queues() looks for this function where Python 2 had it.
        self.enterContext(
            unittest.mock.patch.object(urllib, "urlencode", urllib.parse.urlencode, create=True))
        return importlib.import_module("iron_mq").IronMQ(protocol="http", project_id=project,
                                                         **self.settings)

    def test_python_pull_queues(self) -> None:
        mq = self.python_client("pull")
        self.assertEqual(mq.create_queue("a b", {"message_timeout": 120})["message_timeout"], 120)
        self.assertEqual(mq.update_queue("a b", {"message_timeout": 121})["message_timeout"], 121)
        queue = mq.queue("a b")
        self.assertEqual(queue.update({"message_expiration": 404})["message_timeout"], 121)
        ids = queue.post("1", {"body": "2"}, "3", "4", "5", "6")["ids"]
        self.assertEqual((queue.size(), queue.total_messages(), queue.id()), (6, 6, "pull.a$20b"))
        self.assertEqual([each["id"] for each in queue.peek(2)["messages"]], ids[:2])
        self.assertEqual(queue.get_message_by_id(ids[1])["body"], "2")
        message, = queue.get()["messages"]
        renewed = queue.touch(message["id"], message["reservation_id"], 300)["reservation_id"]
        self.assertEqual(queue.release(message["id"], renewed, 3600), {"msg": "Released"})
        message, = queue.reserve(timeout=300, wait=30)["messages"]
        self.assertRaisesRegex(Exception, "400", queue.delete, message["id"])
        self.assertEqual(queue.delete(message["id"], message["reservation_id"]), {"msg": "Deleted"})
        queue.delete_multiple(messages=queue.reserve(max=2))
        queue.delete_multiple(ids=[ids[4]])
        self.assertEqual(queue.reserve(delete=True)["messages"][0]["body"], "6")
        self.assertEqual(queue.info()["size"], 1)
        self.assertEqual(queue.clear(), {"msg": "Cleared"})
        alert = {"type": "fixed", "trigger": 1, "queue": "alerts"}
        self.assertEqual(queue.add_alerts(alert), queue.update_alerts(alert))
        self.assertEqual(queue.remove_alerts(alert), {"msg": "Deleted"})

        old = mq.postMessage("old", ["1", "2", "3"])["ids"]
        mq.deleteMessage("old", old[0])
        self.assertEqual(mq.getMessage("old")["messages"][0]["id"], old[1])
        mq.clearQueue("old")
        self.assertEqual(mq.getQueueDetails("old")["size"], 0)
        self.assertEqual(mq.getQueues(), ["a b", "old"])
        self.assertEqual(mq.queues(per_page=1, previous="a", prefix="a "), ["a b"])
        self.assertEqual(queue.delete_queue(), {"msg": "Deleted"})
        self.assertRaisesRegex(Exception, "404", queue.info)

    def test_python_push_queues(self) -> None:
        mq = self.python_client("push")
        a, b, c = ({"name": name, "url": f"{self.receiver.url}/202/python"} for name in "abc")
        mq.create_queue("q", {"push": {"subscribers": [a], "retries_delay": 3600}})
        queue = mq.queue("q")
        queue.replace_subscribers(b)
        queue.add_subscribers(c)
        queue.remove_subscribers("b")
        self.assertEqual(queue.info()["push"]["subscribers"], [c])
        message, = queue.post("x")["ids"]
        headers = self.receiver.first("/202/python").headers
        queue.delete(message, headers["Iron-Reservation-Id"], headers["Iron-Subscriber-Name"])
        wait_until(lambda: queue.get_message_push_statuses(message)["subscribers"][0]["status_code"]
                   == 200)


if __name__ == "__main__":
    main()
