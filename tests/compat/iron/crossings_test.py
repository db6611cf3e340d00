"""IronMQ's API together with queue options, limits, backups, clock steps and new leaders."""

import contextlib
import datetime
import functools
import http.client
import pathlib
import time
import unittest
from typing import Any

from tests.compat.iron.iron_node import HOLDFAST, ID_OFFSET, SETTINGS, Api, finish, main
from tests.harness.clock import SteppedClock
from tests.harness.cluster import Cluster
from tests.harness.node import Node
from tests.harness.ports import ANY_PORT
from tests.harness.process import run, temporary_folder
from tests.harness.receiver import receiving
from tests.harness.wait import PATIENCE_S, wait_until

DAY_S = 86_400
WAIT_S_MAX = 30


def bodies(messages: list[Any]) -> list[str]:
    return [message["body"] for message in messages]


def begin_poll(api: Api, queue: str) -> http.client.HTTPConnection:
    poll = api.begin("POST", f"/{queue}/reservations", {"wait": WAIT_S_MAX, "timeout": 3600})
    # The node accepts connections in order, so it has that one after this.
    api.send("GET", f"/{queue}")
    return poll


class OneNode(unittest.TestCase):
    node: Node

    @classmethod
    def setUpClass(cls) -> None:
        cls.node = cls.enterClassContext(Node(HOLDFAST, **SETTINGS))
        admin = cls.node.cli("token", "create", "admin", "--data-dir", cls.node.data)
        cls.node.client_env["HOLDFAST_TOKEN"] = admin.stdout.strip()
        wait_until(lambda: cls.node.cli("token", "list"), ignore=AssertionError)

    def setUp(self) -> None:
        self.api = Api(self.node, self.node.client_env["HOLDFAST_TOKEN"])

    def limited(self, name: str, limit: str) -> Api:
        self.api.create(name)
        token = self.node.cli("token", "create", name, "--allow",
                              f"enqueue:p.{name},work:p.{name}", limit).stdout.strip()
        return Api(self.node, token)

    def test_a_pause_outlasts_a_put_and_its_end_serves_a_long_poll(self) -> None:
        self.api.post("paused", "x")
        self.node.cli("pause", "p.paused")
        self.api.create("paused", message_timeout=100)
        self.assertEqual(self.api.reserve("paused") + self.api.reserve("paused", delete=True), [])
        poll = begin_poll(self.api, "paused")
        self.node.cli("resume", "p.paused")
        self.assertEqual(bodies(finish(poll).json["messages"]), ["x"])

    def test_rate_and_max_reserved_outlast_a_put(self) -> None:
        self.api.post("q", *"abcdef")
        self.node.cli("queue", "set", "p.q", "--max-reserved=2", "--max-rate=1/h", "--burst=4")
        self.api.create("q", message_timeout=100)
        first, second = self.api.reserve("q", n=9, timeout=3600)
        # A touch takes neither a place nor a token.
        first |= self.api.settle("q", first, "touch", timeout=3600).json
        self.assertEqual(self.api.reserve("q", delete=True), [])
        for message in (first, second):
            self.assertEqual(self.api.settle("q", message).status, 200)
        self.assertEqual(bodies(self.api.reserve("q", n=9, delete=True)), ["c", "d"])
        self.assertEqual(self.api.reserve("q"), [])

    def test_groups_keep_their_order_and_their_holds(self) -> None:
        self.node.cli("queue", "set", "p.groups", "--group-ordered")
        for body in ("a1", "a2", "b1", "b2"):
            self.node.cli("enqueue", "p.groups", body, "--group", body[0])
        lease = self.node.ask("reserve", "p.groups")[0]["lease"]
        self.node.cli("release", lease, "--hold-group=1h")
        for expected in ("b1", "b2"):
            message, = self.api.reserve("groups", n=9, timeout=3600)
            self.assertEqual(message["body"], expected)
            # A touch changes the lease, and must not open the group.
            message |= self.api.settle("groups", message, "touch", timeout=3600).json
            self.assertEqual(self.api.reserve("groups"), [])
            self.assertEqual(self.api.settle("groups", message).status, 200)
        poll = begin_poll(self.api, "groups")
        self.node.cli("resume", "p.groups")
        self.assertEqual(bodies(finish(poll).json["messages"]), ["a1"])

    def test_a_dedup_key_lasts_until_a_delete_a_pop_or_a_clear(self) -> None:
        def enqueue() -> int:
            return int(self.node.cli("enqueue", "p.keys", "x", "--dedup-key=k",
                                     "--dedup-scope=done").stdout.split()[0])
        jobs = [enqueue()]
        self.api.settle("keys", self.api.take("keys"), "release")
        message = self.api.take("keys", timeout=3600)
        self.assertEqual(enqueue(), jobs[0])
        self.api.settle("keys", message)
        jobs.append(enqueue())
        self.assertEqual(int(self.api.take("keys", delete=True)["id"]) - ID_OFFSET, jobs[1])
        jobs.append(enqueue())
        self.api.ok("DELETE", "/keys/messages", {})
        self.assertEqual((len({*jobs, enqueue()}), self.api.info("keys")["size"]), (4, 1))

    def test_a_bulk_move_serves_a_long_poll_and_leaves_reservations(self) -> None:
        moved = self.api.post("from", "reserved", "moved")[1]
        reserved, = self.api.reserve("from", timeout=3600)
        self.api.create("to")
        poll = begin_poll(self.api, "to")
        self.node.cli("jobs", "move", "--queue=p.from", "--state=ready", "--to=p.to", "--yes")
        message, = finish(poll).json.get("messages") or [self.api.take("to")]
        self.assertEqual((message["body"], message["reserved_count"]), ("moved", 1))
        self.assertEqual(self.api.send("DELETE", f"/from/messages/{moved}").status, 404)
        self.assertEqual((self.api.settle("from", reserved).status,
                          self.api.settle("to", message).status), (200, 200))
        self.assertEqual([self.api.info(queue)["size"] for queue in ("from", "to")], [0, 0])

    def test_the_largest_body_fits_although_json_makes_it_six_times_as_long(self) -> None:
        body = "\x01" * (1 << 20)
        self.api.post("large", body)
        too_large = {"messages": [{"body": body + "x"}]}
        self.assertEqual(self.api.send("POST", "/large/messages", too_large).status, 400)
        self.assertTrue(bodies(self.api.reserve("large", n=9)) == [body])

    def test_a_post_beyond_the_call_rate_stores_nothing(self) -> None:
        api, statuses = self.limited("rate", "--max-calls-per-second=2"), []

        def answers(status: int) -> bool:
            statuses.append(api.send("POST", "/rate/webhook", b"x").status)
            return statuses[-1] == status
        for status in (201, 429, 201):
            wait_until(functools.partial(answers, status))
        self.assertEqual(self.api.info("rate")["size"], statuses.count(201))

    def test_a_kept_connection_counts_once_until_it_closes(self) -> None:
        api = self.limited("kept", "--max-connections=1")
        kept = http.client.HTTPConnection(api.address, timeout=PATIENCE_S)
        with contextlib.closing(kept):
            def post() -> int:
                kept.request("POST", f"{api.prefix}/kept/webhook", b"x", api.headers)
                response = kept.getresponse()
                response.read()
                return response.status
            wait_until(lambda: post() == 201)
            status, text = api.send("POST", "/kept/webhook", b"x").said
            self.assertEqual((status, post()), (429, 201))
            self.assertIn("connections", text)
        wait_until(lambda: api.send("POST", "/kept/webhook", b"x").status == 201)
        self.assertEqual(self.api.info("kept")["size"], 3)


class Faults(unittest.TestCase):
    def setUp(self) -> None:
        self.folder = pathlib.Path(self.enterContext(temporary_folder()))
        self.begin_s = time.monotonic()

    def start(self, **settings: Any) -> Node:
        return self.enterContext(Node(HOLDFAST, **SETTINGS | settings))

    def test_a_restart_keeps_reservations_and_a_restore_ends_them(self) -> None:
        node, receiver = self.start(), self.enterContext(receiving())
        api = Api(node)
        api.create("q", message_timeout=3600, message_expiration=DAY_S,
                   dead_letter={"queue_name": "dead", "max_reservations": 5})
        api.create("push", type="unicast", push={
            "subscribers": [{"name": "a", "url": f"{receiver.url}/200/a", "headers": {"K": "v"}}],
            "retries": 7, "retries_delay": 9, "error_queue": "errors"})
        node.cli("pause", "p.push")
        pushed, = api.post("push", "x", push_headers={"Own": "1"})
        ids = api.post("q", *map(str, range(100)))
        old, = api.reserve("q")
        saved = [api.info(queue) for queue in ("q", "push", "dead")]

        api = Api(node.restart().wait_ready())
        touched = api.settle("q", old, "touch")
        self.assertEqual(touched.status, 200)
        node.cli("backup", "create", self.folder / "backup")
        # The backup does not know this reservation id.
        newer = old | api.settle("q", old | touched.json, "touch").json

        data = self.folder / "restored"
        run(HOLDFAST, "backup", "restore", self.folder / "backup", "--data-dir", data)
        restored = self.start(data_dir=data)
        whole = Api(restored)
        self.assertEqual([whole.info(queue) for queue in ("q", "push", "dead")], saved)
        messages = whole.reserve("q", n=100)
        self.assertEqual([message["id"] for message in messages], ids)
        for stale in (old, old | touched.json, newer):
            for verb in ("", "touch", "release"):
                self.assertEqual(whole.settle("q", stale, verb).status, 403)
        self.assertEqual(whole.settle("q", messages[0]).status, 200)
        restored.cli("resume", "p.push")
        headers = receiver.first("/200/a").headers
        self.assertEqual([headers[name] for name in ("Iron-Message-Id", "K", "Own")],
                         [pushed, "v", "1"])

        api.ok("DELETE", "/q")
        node.cli("backup", "restore", self.folder / "backup", "--queue", "p.q")
        self.assertEqual(api.info("q"), saved[0])
        self.assertEqual(bodies(api.reserve("q", n=100)), bodies(messages))
        self.assertEqual(api.settle("q", newer).status, 404)

    def test_messages_that_are_not_in_memory_and_a_node_without_spare_connections(self) -> None:
        node, sent = self.start(shards=1, max_hot_jobs=1000), list(map(str, range(2000)))
        ids = Api(node).post("q", *sent[:1000]) + Api(node).post("q", *sent[1000:])
        api = Api(node.restart().wait_ready())
        self.assertEqual(api.ok("GET", f"/q/messages/{ids[-1]}")["message"]["body"], sent[-1])
        api.ok("DELETE", "/q/messages", {"ids": ids[-100:]})
        self.assertEqual(bodies(api.ok("GET", "/q/messages?n=100")["messages"]), sent[:100])
        taken: list[str] = []
        while api.info("q")["size"] > 0:
            taken += bodies(api.reserve("q", n=100, wait=WAIT_S_MAX, delete=True))
        self.assertEqual(taken, sent[:-100])

        node.settings["max_connections"] = 1
        api = Api(node.restart())
        wait_until(lambda: api.send("GET", "/q").status == 200)

        def is_refused() -> bool:
            # The poll is refused itself if the previous connection still has the only place.
            with contextlib.closing(begin_poll(api, "q")):
                reply = api.send("GET", "/q")
                return reply.status == 503 and "--max-connections" in reply.json["msg"]
        wait_until(is_refused)
        wait_until(lambda: api.send("POST", "/q/webhook", b"x").status == 201)
        self.assertEqual(api.take("q")["reserved_count"], 1)

    def test_clock_steps_end_no_reservation_delay_or_expiration(self) -> None:
        clock = SteppedClock(self.folder)
        node = self.start(env=clock.env)
        api = Api(node)
        api.create("long", message_timeout=3600, message_expiration=7200)
        api.post("long", "reserved")
        api.post("long", "delayed", delay=3600)
        held, = api.reserve("long")

        def is_ahead(days: int) -> bool:
            shown = node.ask("peek", "p.long", "--state=delayed")["create_time"]
            offset_s = datetime.datetime.fromisoformat(shown).timestamp() - time.time()
            return round(offset_s / DAY_S) == days

        for days in (3, -3):
            begin = time.monotonic()
            api.post("short", "timed out")
            api.reserve("short", timeout=1)
            api.post("short", "delayed", delay=1)
            clock.set(days * DAY_S)
            wait_until(functools.partial(is_ahead, days))
            for _ in range(2):
                api.take("short", delete=True)
                self.assertGreater(time.monotonic() - begin, 0.99)
            self.assertEqual((api.reserve("long"), api.info("long")["size"]), ([], 2))
        self.assertEqual(api.settle("long", held).status, 200)

    def check_polls(self, polls: dict[str, http.client.HTTPConnection], api: Api) -> None:
        """Each poll gets its queue's next message, or fails and leaves it untouched."""
        def posts(queue: str) -> bool:
            return api.send("POST", f"/{queue}/webhook", b"x").status == 201
        for queue in polls:
            wait_until(functools.partial(posts, queue))
        # On an overloaded machine, a wait may have ended before the post.
        is_late = time.monotonic() - self.begin_s >= WAIT_S_MAX - 1
        for queue, poll in polls.items():
            reply = finish(poll)
            self.assertIn(reply.status, (200, 500, 503), reply.json)
            self.assertTrue(reply.json.get("messages") or reply.status != 200 or is_late, queue)
            message, = reply.json.get("messages") or [api.take(queue)]
            self.assertEqual((message["body"], message["reserved_count"]), ("x", 1))

    def test_long_polls_during_a_transfer_and_a_failover(self) -> None:
        cluster = self.enterContext(Cluster(HOLDFAST, 3, listen_http=ANY_PORT, shards=1))
        apis = [Api(node) for node in cluster]

        def lead(number: int) -> None:
            wait_until(lambda: cluster[0].cli("cluster", "transfer", number), ignore=AssertionError)

        def begin_polls(name: str, pollers: list[Api]) -> dict[str, http.client.HTTPConnection]:
            queues = {f"{name}{index}": api for index, api in enumerate(pollers)}
            wait_until(lambda: all(apis[0].send("PUT", f"/{queue}").status == 200
                                   for queue in queues))
            return {queue: begin_poll(api, queue) for queue, api in queues.items()}

        lead(2)
        polls = begin_polls("transfer", apis)
        lead(3)
        self.check_polls(polls, apis[0])
        polls = begin_polls("failover", apis[:2])
        cluster[2].kill()
        self.check_polls(polls, apis[0])


if __name__ == "__main__":
    main()
