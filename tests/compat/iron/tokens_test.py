"""Tokens, permissions, limits and the audit log in IronMQ's API."""

import json
import pathlib
import select
import unittest
from typing import Any

from tests.compat.iron.iron_node import HOLDFAST, SETTINGS, Api, finish, main
from tests.harness import ports
from tests.harness.node import Node
from tests.harness.process import temporary_folder
from tests.harness.wait import PATIENCE_S, wait_until

ONE = {"messages": [{"body": "x"}]}


class Tokens(unittest.TestCase):
    node: Node
    audit: pathlib.Path
    secret: str
    admin: Api

    @classmethod
    def setUpClass(cls) -> None:
        cls.audit = pathlib.Path(cls.enterClassContext(temporary_folder())) / "audit"
        cls.node = Node(HOLDFAST, **SETTINGS, auth="required", audit_log=cls.audit,
                        log_level="debug")
        cls.addClassCleanup(cls.node.close)
        cls.node.ports()
        cls.secret = wait_until(lambda: cls.node.cli(
            "token", "create", "admin", "--data-dir", cls.node.data,
            codes=range(256)).stdout.strip())
        cls.node.client_env["HOLDFAST_TOKEN"] = cls.secret
        cls.admin = Api(cls.node.wait_ready(), cls.secret)

    def tearDown(self) -> None:
        self.assertNotIn(self.secret, self.node.log.read_text() + self.audit.read_text())

    def caller(self, name: str, allow: str, *limits: object) -> Api:
        token = self.node.cli("token", "create", name, "--allow", allow, *limits).stdout.strip()
        api = Api(self.node, token)
        wait_until(lambda: api.send("GET", "").status != 401)
        return api

    def audited(self, **fields: str) -> Any:
        def find() -> Any:
            lines = self.audit.read_text().split("\n")[:-1]
            return [line for line in map(json.loads, lines) if fields.items() <= line.items()]
        return wait_until(find)[0]

    def test_credentials(self) -> None:
        nobody = Api(self.node)
        port = ports.split_address(nobody.address)[1]
        cookie = {"Cookie": f"holdfast_token_{port}={self.secret}", "X-Holdfast-Console": "1"}
        for query, headers, status in [
                ("", {}, 401), ("?oauth=hf_wrong", {}, 401), ("", cookie, 401),
                (f"?oauth={self.secret}", {"Authorization": "OAuth wrong"}, 401),
                (f"?oauth={self.secret}", {}, 201),
                (f"?a=b&oauth={self.secret}", {"Origin": "https://shop.example"}, 201),
                ("", {"Authorization": f"oauth  {self.secret}"}, 201),
                ("", {"Authorization": f"Bearer {self.secret}"}, 201)]:
            self.assertEqual(nobody.send("POST", "/hook/webhook" + query, b"x", headers).status,
                             status, headers.keys())
        self.audited(action="ironmq webhook", result="NOT_AUTHENTICATED")
        for path, body in [(f"/hook&oauth={self.secret}", {"queue": {"type": 1}}),
                           ("/hook", {"queue": {"push": {"subscribers": [
                               {"name": "a", "url": f"ironmq://p:{self.secret}@/"}]}}})]:
            status, text = self.admin.send("PUT", path, body).said
            self.assertEqual(status, 400)
            self.assertNotIn(self.secret[3:], text)

    def test_each_call_needs_its_permission(self) -> None:
        callers = {name: self.caller(name, f"{name}:p.m*")
                   for name in ("enqueue", "work", "inspect", "manage")}
        stranger = self.caller("stranger", "enqueue:o.*,work:o.*,inspect:o.*,manage:o.*")
        self.assertEqual(callers["enqueue"].send("POST", "/m/messages", ONE).status, 201)
        message = "/m/messages/" + self.admin.post("m", "x")[0]
        lease = {"reservation_id": "0" * 32}
        for method, path, body, allowed in [
                ("POST", "/m/messages", ONE, "enqueue"), ("POST", "/m/webhook", b"", "enqueue"),
                ("GET", "/m", None, "inspect"), ("GET", "/m/messages", None, "inspect"),
                ("GET", message, None, "inspect"),
                ("GET", message + "/subscribers", None, "inspect"),
                ("POST", "/m/reservations", {}, "work"),
                ("POST", message + "/touch", lease, "work"),
                ("POST", message + "/release", lease, "work"), ("DELETE", message, lease, "work"),
                ("DELETE", "/m/messages", {"ids": []}, "work manage"),
                ("PUT", "/m", {}, "manage"), ("PATCH", "/m", {}, "manage"),
                *[(verb, "/m/subscribers", {}, "manage") for verb in ("POST", "PUT", "DELETE")],
                ("DELETE", "/m/messages", {}, "manage"), ("DELETE", "/m", None, "manage")]:
            self.assertEqual(stranger.send(method, path, body).said, (404, "Queue not found"))
            for name, api in callers.items():
                reply = api.send(method, path, body)
                self.assertEqual("lacks the permission" in reply.json.get("msg", ""),
                                 name not in allowed, (name, method, path, reply.json))
        self.admin.create("mine")
        self.admin.create("theirs")
        self.assertEqual(callers["inspect"].ok("GET", ""), {"queues": [{"name": "mine"}]})
        self.audited(identity="manage", action="ironmq clear", queue="p.m", result="OK")
        self.audited(identity="work", action="ironmq clear", result="NOT_PERMITTED")

    def test_other_queues_need_enqueue(self) -> None:
        owner = self.caller("owner", "manage:p.own*,work:p.own*,enqueue:p.own*")
        for number, target in enumerate(["foreign", "own-target"]):
            own = {"subscribers": [{"name": "s", "url": "ironmq:///own-copy"}]}
            for kind, settings in enumerate([
                    {"dead_letter": {"queue_name": target}},
                    {"push": own | {"error_queue": target}},
                    {"push": {"subscribers": [{"name": "s", "url": f"ironmq:///{target}"}]}}]):
                reply = owner.send("PUT", f"/own{kind}", {"queue": settings})
                self.assertEqual(reply.status, [403, 200][number], reply.json)
        self.assertEqual(self.admin.send("GET", "/foreign").status, 404)
        self.audited(identity="owner", action="ironmq create-queue", result="NOT_PERMITTED")

    def test_inspectors_see_no_secrets(self) -> None:
        closed = ports.reserve_address()
        subscriber = {"name": "s", "url": f"http://user:hidden@{closed}/in?key=hidden",
                      "headers": {"X-Key": "hidden"}}
        self.admin.create("pushes", push={"subscribers": [subscriber]})
        message, = self.admin.post("pushes", "x", delay=3600)
        self.assertEqual(self.admin.info("pushes")["push"]["subscribers"], [subscriber])
        reader = self.caller("reader", "inspect:p.pushes")
        for path in ("", f"/messages/{message}", f"/messages/{message}/subscribers"):
            shown = json.dumps(reader.ok("GET", "/pushes" + path))
            self.assertIn(f"http://{closed}/...", shown)
            self.assertNotIn(f"{closed}/in", shown)
            self.assertNotIn("hidden", shown)
        self.assertNotIn("hidden", json.dumps(self.audited(queue="p.pushes", result="OK")))
        self.admin.create("named", push={"subscribers": [subscriber | {"name": subscriber["url"]}]})
        entry = json.dumps(self.audited(queue="p.named", result="OK"))
        self.assertIn(f"subscribers=http://{closed}/...", entry)
        self.assertNotIn("hidden", entry)

    def test_limits_and_revocation_of_a_long_poll(self) -> None:
        api = self.caller("limited", "enqueue:p.limited,work:p.limited", "--max-waiting-workers", 1,
                          "--max-stored-jobs", 2)
        self.admin.create("limited")
        three = {"messages": [{"body": ""}] * 3}
        self.assertEqual(api.send("POST", "/limited/messages", three).status, 429)
        polls = [api.begin("POST", "/limited/reservations", {"wait": 30}) for _ in range(2)]
        answered = select.select([poll.sock for poll in polls], [], [], PATIENCE_S)[0]
        refused, waiting = sorted(polls, key=lambda poll: poll.sock not in answered)
        self.assertEqual(finish(refused).status, 429)
        self.node.cli("token", "revoke", "limited")
        self.assertEqual(finish(waiting).status, 401)


if __name__ == "__main__":
    main()
