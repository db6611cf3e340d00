"""IronMQ's API on one node: queues, messages, the wire rules of its clients, and the guards."""

import base64
import contextlib
import http.client
import json
import socket
import unittest

from tests.compat.iron.iron_node import HOLDFAST, ID_OFFSET, SETTINGS, Api, finish, main
from tests.harness.node import Node
from tests.harness.ports import split_address
from tests.harness.wait import PATIENCE_S, wait_until

NO_QUEUE = (404, "Queue not found")
NO_MESSAGE = (404, "Message not found")
NO_RESERVATION = (400, "A reservation_id is required")
TIMED_OUT = (403, "Reservation timed out")
ONE = {"messages": [{"body": "x"}]}
NODES: list[Node] = []


def setUpModule() -> None:
    node = Node(HOLDFAST, **SETTINGS, listen_beanstalk="127.0.0.1:0", max_body_bytes="100KiB")
    NODES.append(unittest.enterModuleContext(node))


class OwnProject(unittest.TestCase):
    def setUp(self) -> None:
        self.node = NODES[0]
        self.project = self._testMethodName
        self.api = Api(self.node, "any token", self.project)


class Queues(OwnProject):
    def test_defaults_and_merging(self) -> None:
        expected = {"project_id": self.project, "name": "q", "type": "pull", "message_timeout": 60,
                    "message_expiration": 604800, "replicas": 1,
                    "consistency_factor": "full_synchronous"}
        self.assertEqual(self.api.create("q"), expected)
        self.api.create("q", message_timeout=45)
        changed = self.api.ok("PATCH", "/q", {"queue": {"message_expiration": 404}})["queue"]
        self.assertEqual(changed, expected | {"message_timeout": 45, "message_expiration": 404})
        self.assertEqual(self.api.create("q"), changed)
        self.assertEqual(self.api.ok("GET", "/q/info")["queue"],
                         changed | {"id": f"{self.project}.q", "size": 0, "total_messages": 0})
        self.api.post("posted", "x")
        self.assertLessEqual((expected | {"name": "posted"}).items(),
                             self.api.info("posted").items())

    def test_only_put_and_post_work_without_the_queue(self) -> None:
        message = f"/messages/{ID_OFFSET + 5}"
        lease = {"reservation_id": "0" * 32}
        body: object
        for method, path, body in [
                ("GET", "", None), ("PATCH", "", {}), ("DELETE", "", None),
                ("GET", "/messages", None), ("DELETE", "/messages", {}),
                ("DELETE", "/messages", {"ids": []}), ("POST", "/reservations", {"wait": 30}),
                ("GET", message, None), ("DELETE", message, None), ("DELETE", "/messages/x", None),
                ("POST", message + "/touch", lease), ("POST", message + "/release", lease),
                ("GET", message + "/subscribers", None),
                ("DELETE", "/subscribers", {"subscribers": [{"name": "a"}]})]:
            self.assertEqual(self.api.send(method, "/q" + path, body).said, NO_QUEUE, method + path)

    def test_pages(self) -> None:
        names = [f"q{number:02}" for number in range(32)]
        for name in names:
            self.api.create(name)
        self.node.cli("enqueue", f"{self.project}.q00$unreachable", "x")
        Api(self.node, project=self.project + ".q").create("other")

        def listed(query: str) -> list[str]:
            return [queue["name"] for queue in self.api.ok("GET", query)["queues"]]
        self.assertEqual(listed("?page=1"), names[:30])
        self.assertEqual(listed("?per_page=1000"), names)
        self.assertEqual(listed("?per_page=2"), names[:2])
        self.assertEqual(listed("?previous=q29"), names[30:])
        self.assertEqual(listed("?previous=q105&prefix=q1&per_page=3"), names[11:14])
        self.assertEqual(self.api.send("GET", "?per_page=x").status, 400)

    def test_wrong_values_name_their_field(self) -> None:
        self.api.create("q")
        six = {f"H{number}": "v" for number in range(6)}
        for method, path, body, cause in [
                ("PUT", "/q", b"{", "malformed JSON"), ("PUT", "/q", [1], "must be an object"),
                ("PUT", "/q", {"queue": {"type": "x"}}, "queue.type"),
                ("PUT", "/q", {"queue": {"message_timeout": 86401}}, "message_timeout"),
                ("PUT", "/q", {"queue": {"message_expiration": 2592001}}, "message_expiration"),
                ("PUT", "/q", {"queue": {"dead_letter": {"queue_name": "q"}}}, "another queue"),
                ("PUT", "/q", {"queue": {"dead_letter": {"max_reservations": 2}}}, "queue_name"),
                ("PUT", "/" + "n" * 200, {}, "more than 200"), ("PUT", "/100%", {}, "%25"),
                ("POST", "/q/messages", {}, "messages must have"),
                ("POST", "/q/messages", {"messages": [{"body": ""}] * 1001}, "more than 1000"),
                ("POST", "/q/messages", {"messages": [{"body": "x"}, {}]}, "messages[1].body"),
                ("POST", "/q/messages", {"messages": [{"body": {}}]}, "must be a string"),
                ("POST", "/q/messages", {"messages": [{"body": "x" * 102401}]}, "than 102400"),
                ("POST", "/q/messages", {"messages": [{"body": "x" * 102400}] * 164}, "16777216"),
                ("POST", "/q/webhook", b"x" * 102401, "than 102400"),
                *[("POST", "/q/messages", {"messages": [{"body": "x", name: value}]}, name)
                  for name, value in [("delay", 604801), ("delay", -1), ("delay", 0.5),
                                      ("push_headers", six), ("push_headers", {"A": "b\r\nC: d"}),
                                      ("push_headers", {"A": ""}),
                                      ("push_headers", {"iron-message-id": "1"})]],
                ("POST", "/q/reservations", {"n": 101}, "n must"),
                ("POST", "/q/reservations", {"n": "1x"}, "n must be a whole number from 1 to 100"),
                *[("POST", "/q/reservations", {"timeout": text}, "from 0 to 86400")
                  for text in ("", "nan", "inf", "1.5", "86401")],
                ("GET", "/q/messages?n=x", None, "from 1 to 100"),
                ("PUT", "/q", {"message_timeout": 5}, "message_timeout is in the wrong place"),
                ("PATCH", "/q", {"queue": {}, "push": {}}, "push is in the wrong place"),
                ("PUT", "/q", {"queue": {"push": {"rate_limit": -2}}}, "-1, or a whole number"),
                ("DELETE", "/q/messages", {"id": "1"}, "ids is required"),
                ("DELETE", "/q/messages", {"reservation_id": "1"}, "ids is required"),
                ("POST", "/q/reservations", {"wait": -1}, "from 0 to 30"),
                ("GET", "/q/messages?n=101", None, "n must"),
                ("DELETE", "/q/messages", {"ids": ["1"] * 101}, "more than 100")]:
            status, text = self.api.send(method, path, body).said
            self.assertEqual(status, 400, text)
            self.assertIn(cause, text)
        self.assertEqual(self.api.info("q")["total_messages"], 0)
        self.assertEqual(self.api.send("GET", "/q/nothing").status, 404)
        self.assertEqual(self.api.send("PUT", "/q/messages").headers["Allow"], "POST, DELETE, GET")


class Messages(OwnProject):
    def test_reservations(self) -> None:
        ids = self.api.post("q", "a", "", 'é"\\\n\0😀')
        first, = self.api.reserve("q")
        self.assertEqual(first, {"id": ids[0], "body": "a", "reserved_count": 1,
                                 "reservation_id": first["reservation_id"]})
        self.assertEqual(self.api.ok("GET", "/q/messages?n=5")["messages"],
                         [{"id": ids[1], "body": "", "reserved_count": 0},
                          {"id": ids[2], "body": 'é"\\\n\0😀', "reserved_count": 0}])
        path = f"/q/messages/{ids[0]}"
        self.assertEqual(self.api.send("DELETE", path).said, NO_RESERVATION)
        self.assertEqual(self.api.send("POST", path + "/touch").said, NO_RESERVATION)
        self.assertEqual(self.api.settle("q", first | {"reservation_id": "x"}).said, TIMED_OUT)
        touched = first | self.api.settle("q", first, "touch").json
        for verb in ("", "touch", "release"):
            self.assertEqual(self.api.settle("q", first, verb).said, TIMED_OUT)
        self.assertEqual(self.api.ok("GET", path),
                         {"message": {"id": ids[0], "body": "a", "reserved_count": 2}})
        self.assertEqual(self.api.settle("q", touched, "release").status, 200)
        again, second = self.api.reserve("q", n=2)
        self.assertEqual((again["id"], again["reserved_count"]), (ids[0], 3))
        self.assertEqual(self.api.settle("q", second | {"id": ids[0]}).said, TIMED_OUT)
        self.assertEqual(self.api.info("q")["size"], 3)
        self.api.ok("DELETE", "/q/messages", {"ids": [again, second, ids[2], ids[2]]})
        self.assertEqual(self.api.send("GET", path).said, NO_MESSAGE)
        self.assertEqual(self.api.settle("q", again).said, NO_MESSAGE)
        self.assertLessEqual({"size": 0, "total_messages": 3}.items(), self.api.info("q").items())

    def test_a_message_belongs_to_its_queue(self) -> None:
        self.api.create("other")
        waiting = self.api.post("q", "a", "b")[1]
        message, = self.api.reserve("q")
        for verb in ("", "touch", "release"):
            self.assertEqual(self.api.settle("other", message, verb).said, NO_MESSAGE)
        for method in ("GET", "DELETE"):
            self.assertEqual(self.api.send(method, f"/other/messages/{waiting}").said, NO_MESSAGE)

    def test_nothing_else_clears_or_deletes_a_queue(self) -> None:
        self.api.post("messages", "x")
        for path, body in [("/messages/messages/", {}), ("/messages/messages", {"ids": []}),
                           ("/messages/messages", {"ids": None}), ("/messages/messages", b"{"),
                           ("//messages", {})]:
            self.api.send("DELETE", path, body)
            self.assertEqual(self.api.info("messages")["size"], 1, (path, body))

    def test_times(self) -> None:
        self.api.create("expires", message_expiration=1)
        self.api.create("short", message_timeout=1)
        for queue in ("expires", "short", "touched", "released"):
            self.api.post(queue, "x")
        self.api.post("delayed", "later", delay=3600)
        self.api.post("delayed", "soon", delay=1)
        stale, = self.api.reserve("short")
        self.api.settle("touched", self.api.reserve("touched", timeout=3600)[0], "touch", timeout=1)
        self.api.settle("released", self.api.reserve("released")[0], "release", delay=3600)
        self.assertEqual(self.api.take("delayed")["body"], "soon")
        self.assertEqual(self.api.take("short")["reserved_count"], 2)
        self.assertEqual(self.api.settle("short", stale).said, TIMED_OUT)
        self.assertEqual(self.api.take("touched")["reserved_count"], 3)
        self.assertEqual(self.api.reserve("released", wait=1), [])
        wait_until(lambda: self.api.info("expires")["size"] == 0)

    def test_long_polls(self) -> None:
        self.api.create("q")
        for deletes in (False, True):
            self.api.begin("POST", "/q/reservations", {"wait": 30, "delete": deletes}).close()
        poll = self.api.begin("POST", "/q/reservations", {"wait": 30})
        self.api.post("q", "x")
        message, = finish(poll).json["messages"]
        self.assertEqual((message["body"], message["reserved_count"]), ("x", 1))

    def test_dead_letters(self) -> None:
        letters = {"queue_name": "dead letters", "max_reservations": 2}
        self.assertEqual(self.api.create("q", dead_letter=letters)["dead_letter"], letters)
        self.api.post("q", "poison")
        self.api.settle("q", self.api.take("q"), "release")
        self.assertEqual(self.api.take("q", timeout=1)["reserved_count"], 2)
        self.assertEqual(self.api.take("dead%20letters")["body"], "poison")
        self.assertEqual(self.api.info("dead%20letters")["message_expiration"], 604800)
        self.assertNotIn("dead_letter", self.api.create("q", dead_letter={"queue_name": ""}))
        self.api.post("q", "patient")
        for count in range(1, 31):
            message, = self.api.reserve("q")
            self.assertEqual((message["body"], message["reserved_count"]), ("patient", count))
            self.api.settle("q", message, "release")
        self.assertEqual(self.api.create("q", dead_letter={"queue_name": "d"})["dead_letter"],
                         {"queue_name": "d", "max_reservations": 10})

    def test_large_batches(self) -> None:
        bodies = [str(number) + "é" * 20_000 for number in range(10)]
        self.api.post("q", *bodies)
        peeked = self.api.ok("GET", "/q/messages?n=10")["messages"]
        self.assertEqual([each["body"] for each in peeked], bodies)
        taken = self.api.reserve("q", n=5) + self.api.reserve("q", n=5, delete=True)
        self.assertEqual([each["body"] for each in taken], bodies)
        self.assertEqual(self.api.info("q")["size"], 5)

    def test_a_full_queue_says_what_it_stored(self) -> None:
        self.node.cli("queue", "set", f"{self.project}.q", "--max-jobs", 1)
        reply = self.api.send("POST", "/q/messages", {"messages": [{"body": "a"}, {"body": "b"}]})
        self.assertEqual((reply.status, reply.json["ids"]),
                         (507, [self.api.reserve("q")[0]["id"], None]))
        self.assertEqual(self.api.send("POST", "/q/messages", ONE).status, 507)

    def test_other_protocols_see_the_same_jobs(self) -> None:
        queue = f"{self.project}.a$20b"
        job = int(self.api.post("a%20b", "from iron")[0]) - ID_OFFSET
        self.assertIn("from iron", self.node.cli("peek", "--id", job).stdout)
        address = split_address(self.node.ports()["beanstalk"])
        with socket.create_connection(address, PATIENCE_S) as tcp, tcp.makefile("rwb") as stream:
            def ask(command: bytes) -> list[bytes]:
                stream.write(command + b"\r\n")
                stream.flush()
                return stream.readline().split()
            ask(f"use {queue}".encode())
            ask(f"watch {queue}".encode())
            self.assertEqual(ask(b"reserve"), [b"RESERVED", b"%d" % job, b"9"])
            self.assertEqual(stream.readline(), b"from iron\r\n")
            self.assertEqual(ask(b"delete %d" % job), [b"DELETED"])
            binary = int(ask(b"put 1024 0 60 3\r\n\xffa\xc3")[1])
        text = int(self.node.cli("enqueue", queue, "from grpc").stdout)
        first, second = self.api.reserve("a%20b", n=5)
        self.assertEqual((int(first["id"]) - ID_OFFSET, first["body"]), (binary, "\ufffda\ufffd"))
        self.assertEqual(base64.b64decode(first["body_base64"]), b"\xffa\xc3")
        self.assertEqual((int(second["id"]) - ID_OFFSET, second["body"]), (text, "from grpc"))
        self.assertEqual(self.api.settle("a%20b", first).status, 200)


class WireRules(OwnProject):
    """What the clients in other languages need."""

    def test_php_writes_an_empty_object_as_a_list(self) -> None:
        for body in (None, b"{}", b"[]"):
            self.assertEqual(self.api.send("PUT", "/q", body).status, 200)
            self.api.post("q", "a", "b", push_headers=[])
            self.assertEqual(len(self.api.ok("POST", "/q/reservations", body)["messages"]), 1)
            self.assertEqual(self.api.send("DELETE", "/q/messages", body).said, (200, "Cleared"))
            self.assertEqual(self.api.info("q")["size"], 0)
            self.assertEqual(self.api.send("DELETE", "/q", body).said, (200, "Deleted"))

    def test_go_sends_a_body_with_get(self) -> None:
        message, = self.api.post("q", "x")
        for path in ("", "/q", "/q/messages", f"/q/messages/{message}"):
            self.assertEqual(self.api.ok("GET", path, {}), self.api.ok("GET", path))

    def test_java_overrides_the_method(self) -> None:
        def send(method: str, path: str, body: object, real: str = "POST") -> object:
            return self.api.send(real, path, body, {"X-HTTP-Method-Override": method}).json
        self.api.post("q", "x")
        send("DELETE", "/q", {}, real="GET")
        send("PATCH", "/q", {"queue": {"message_timeout": 69}})
        self.assertEqual(send("DELETE", "/q/messages", {}), {"msg": "Cleared"})
        self.assertLessEqual({"size": 0, "message_timeout": 69}.items(), self.api.info("q").items())
        self.assertEqual(send("DELETE", "/q", None), {"msg": "Deleted"})

    def test_java_compares_the_headers_of_errors(self) -> None:
        for method, path, headers, status in [
                ("GET", "/q", {}, 404), ("PUT", "", {}, 405), ("POST", "/q/messages", {}, 400),
                ("GET", "/q", {"Host": "rebound.example"}, 403),
                ("POST", "/q/webhook", {"Content-Length": "999999999"}, 413)]:
            reply = self.api.send(method, path, None, headers)
            self.assertEqual((reply.status, list(reply.json)), (status, ["msg"]))
            self.assertEqual(reply.headers["Content-Type"], "application/json")
            self.assertGreater(int(reply.headers["Content-Length"]), 0)
            self.assertNotIn("Transfer-Encoding", reply.headers)

    def test_dotnet_compares_statuses_and_texts(self) -> None:
        for path, body in [("/q/messages", ONE), ("/q/webhook", b"x")]:
            self.assertEqual(self.api.send("POST", path, body).said,
                             (201, "Messages put on queue."))
        first, second = self.api.reserve("q", n=2)
        self.assertEqual(self.api.settle("q", first, "release").said, (200, "Released"))
        touch = self.api.settle("q", second, "touch")
        self.assertEqual(touch.said, (200, "Touched"))
        self.assertEqual(self.api.settle("q", second | touch.json).said, (200, "Deleted"))
        self.api.create("push", type="unicast")
        subscribers = {"subscribers": [{"name": "s", "url": "ironmq:///q"}]}
        for method in ("POST", "PUT", "DELETE"):
            self.assertEqual(self.api.send(method, "/push/subscribers", subscribers).said,
                             (200, "Updated"))

    def test_responses_are_never_compressed(self) -> None:
        self.api.post("q", "x" * 10_000)
        for encoding in ("gzip/deflate", "gzip, deflate"):
            reply = self.api.send("GET", "/q/messages", None, {"Accept-Encoding": encoding})
            self.assertNotIn("Content-Encoding", reply.headers)
            self.assertEqual(reply.json["messages"][0]["body"], "x" * 10_000)

    def test_ids_zeros_and_unknown_keys(self) -> None:
        ids = self.api.post("q", *"abcde", delay=0, timeout=5, expires_in=9, headers={"a": [{}]})
        self.assertEqual(ids, sorted(set(ids)))
        self.assertRegex(ids[0], r"^\d{19}$")
        message, = self.api.reserve("q", n=0, timeout=0, wait=0)
        self.assertRegex(message["reservation_id"], r"^[0-9a-f]{32}$")
        unset = {"reservation_id": "", "subscriber_name": ""}
        self.api.ok("DELETE", f"/q/messages/{ids[1]}", unset)
        self.api.ok("DELETE", "/q/messages",
                    {"ids": [ids[2], int(ids[3]), {"id": ids[4], **unset}]})
        self.assertEqual(self.api.info("q")["size"], 1)

    def test_numbers_in_strings(self) -> None:
        queue = self.api.create("q", message_timeout="45", message_expiration="0")
        self.assertEqual((queue["message_timeout"], queue["message_expiration"]), (45, 604800))
        self.api.post("q", "later", delay="3600")
        self.api.post("q", *"abc", delay="0")
        messages = self.api.reserve("q", n="2", timeout="60", wait="1")
        self.assertEqual([each["body"] for each in messages], ["a", "b"])

    def test_old_versions_and_malformed_paths_get_a_msg(self) -> None:
        for path, status, cause in [("/1/projects/p/queues", 404, "version 3"),
                                    ("/2/projects/p/queues", 404, "version 3"),
                                    ("/3/projects/p%zz/queues", 400, "%25"),
                                    ("/3/projects/p/queues/100% full", 400, "malformed")]:
            with socket.create_connection(split_address(self.api.address), PATIENCE_S) as tcp:
                tcp.sendall(f"GET {path} HTTP/1.1\r\nHost: localhost\r\n\r\n".encode())
                with http.client.HTTPResponse(tcp) as response:
                    response.begin()
                    self.assertEqual(response.status, status, path)
                    self.assertIn(cause, json.load(response)["msg"])

    def test_keep_alive_expect_and_escaped_names(self) -> None:
        with contextlib.closing(http.client.HTTPConnection(self.api.address)) as connection:
            for name in ("a%2Fb%20%C3%A9%24", "/a%2fb%20%c3%a9$"):
                connection.request("POST", f"{self.api.prefix}/{name}/messages", json.dumps(ONE),
                                   {"Expect": "100-continue"})
                response = connection.getresponse()
                response.read()
                self.assertEqual((response.status, response.will_close), (201, False))
        self.assertEqual(self.api.ok("GET", "?prefix=a/b+"), {"queues": [{"name": "a/b é$"}]})
        self.assertEqual(self.api.info("a%2Fb%20%C3%A9%24")["size"], 2)
        self.assertEqual(Api(self.node, project="-12.3").create("q")["project_id"], "-12.3")

    def test_the_defaults_of_go_and_ironium(self) -> None:
        self.api.post("q", *"abc")
        for fields, size in [({"n": 1, "timeout": 60, "wait": 0, "delete": False}, 3),
                             ({"n": 1, "timeout": 0, "delete": True}, 2),
                             ({"n": 50, "timeout": 600, "wait": 60}, 2)]:
            self.assertEqual(len(self.api.reserve("q", **fields)), 1)
            self.assertEqual(self.api.info("q")["size"], size)


class Guards(OwnProject):
    def test_other_sites_change_nothing(self) -> None:
        self.api.post("q", "x")
        for page in [{"Origin": "https://other.example"}, {"Origin": "null"},
                     {"Origin": "http://127.0.0.1:1"}, {"Sec-Fetch-Site": "cross-site"},
                     {"Sec-Fetch-Site": "same-site"}, {"Host": "rebound.example"}]:
            for path, more in [("/q/webhook?oauth=guess", {}), ("/q/reservations", {}),
                               ("/q/messages", {}), ("/q", {"X-HTTP-Method-Override": "DELETE"})]:
                headers = {"Content-Type": "text/plain"} | page | more
                self.assertEqual(self.api.send("POST", path, ONE, headers).status, 403, headers)
        self.assertNotIn("Access-Control-Allow-Origin", self.api.send("OPTIONS", "/q").headers)
        self.assertEqual([each["reserved_count"] for each in self.api.reserve("q", n=9)], [1])

    def test_webhooks_take_any_content_type(self) -> None:
        for headers in [{"Content-Type": "application/x-www-form-urlencoded"},
                        {"Content-Type": "text/plain", "Origin": f"http://{self.api.address}"}]:
            self.assertEqual(self.api.send("POST", "/q/webhook", b"a=1&b", headers).status, 201)
            self.assertEqual(self.api.reserve("q")[0]["body"], "a=1&b")


class OtherNodes(unittest.TestCase):
    def test_a_stop_answers_long_polls(self) -> None:
        node = self.enterContext(Node(HOLDFAST, **SETTINGS))
        api = Api(node)
        api.create("q")
        poll = api.begin("POST", "/q/reservations", {"wait": 30})
        # The node accepts connections in order, so it has that one after this.
        api.info("q")
        node.stop()
        self.assertEqual(finish(poll).status, 503)

    def test_a_full_disk_refuses_only_posts_and_metrics_show_it(self) -> None:
        node = self.enterContext(Node(HOLDFAST, **SETTINGS))
        Api(node).post("q", "x")
        node.settings["min_free_bytes"] = "900000GiB"
        api = Api(node.restart())
        wait_until(lambda: api.send("POST", "/q/webhook", b"y").status == 507)
        self.assertEqual(api.settle("q", api.take("q")).status, 200)

        def is_counted() -> bool:
            api.send("POST", "/q/webhook", b"y")
            with contextlib.closing(http.client.HTTPConnection(api.address)) as connection:
                connection.request("GET", "/metrics")
                return b'method="enqueue",result="DISK_FULL"' in connection.getresponse().read()
        wait_until(is_counted)


if __name__ == "__main__":
    main()
