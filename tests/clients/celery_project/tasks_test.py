"""Tasks, as one prefork worker with the first example's settings runs them."""

import datetime
import json
import os
import time
import uuid

from case import Case, Shop, result_of
from celery import chain, chord, group
from celery.exceptions import TaskRevokedError
from kombu import Queue
from kombu.exceptions import OperationalError
from shop import COPIES

from tests.harness.process import run
from tests.harness.wait import wait_until


class Tasks(Case):
    @classmethod
    def setUpClass(cls):
        cls.it = cls.enterClassContext(Shop(os.environ["SHOP_NODE"], worker_direct=True))
        cls.worker = cls.it.worker(SHOP_BINDINGS="1")

    def setUp(self):
        self.it.app.set_current()

    def test_serializers_and_compression_keep_the_data(self):
        text = "Grüße \N{GRINNING FACE} \"quoted\" \\ \0 </script>"
        echo = self.it["echo"]
        for options in ({}, {"serializer": "pickle"}, {"compression": "zlib"}):
            self.assertEqual(result_of(echo.apply_async([text], **options)), text, options)

    def test_canvas(self):
        add = self.it["add"]
        self.assertEqual(result_of(chain(add.s(1, 2), add.s(3), add.s(4)).delay()), 10)
        self.assertEqual(result_of(group(add.s(n, n) for n in range(3)).delay()), [0, 2, 4])
        self.assertEqual(result_of(chord([add.s(1), add.s(2)], add.s(10)).delay()), 13)

    def test_retries_reuse_the_id(self):
        self.assertEqual(result_of(self.it["flaky"].delay("flaky", 2, countdown=0.1)), 2)
        self.assertEqual(len({one["id"] for one in self.it.runs("flaky")}), 1)

    def test_two_tasks_with_one_id_both_run(self):
        for _ in range(2):
            self.it["run"].apply_async(["twin"], task_id="same", countdown=0.1)
        wait_until(lambda: len(self.it.runs("twin")) == 2)

    def test_countdown_is_never_early(self):
        due = time.time() + 1
        result_of(self.it["run"].apply_async(["due"], countdown=1))
        (ran,) = self.it.runs("due")
        self.assertGreaterEqual(ran["time"], due)

    def test_countdown_waits_in_the_cluster_however_long_it_is(self):
        now = datetime.datetime.now(datetime.UTC)
        for days, wakes_after in ((1, 1), (20_000, 14)):
            task = self.it["run"].apply_async(["late"], eta=now + datetime.timedelta(days=days))
            (job,) = [one for one in self.it.jobs("delayed") if one.attributes["id"] == task.id]
            waits = self.it.hf.call("Peek", job_id=job.id).job.ready_time.seconds - now.timestamp()
            self.assertAlmostEqual(waits / 86400, wakes_after, places=2)
            self.it.hf.kick_jobs([job.id])  # as when the 14 days are over

            def is_back(job=job):
                found = self.it.hf.call("Peek", job_id=job.id).job
                return found.attempts == 1 and found.HasField("ready_time") and not found.failures

            wait_until(is_back)
        self.assertEqual(self.it.runs("late"), [])

    def test_expired_task_is_revoked(self):
        with self.assertRaises(TaskRevokedError):
            result_of(self.it["run"].apply_async(["expired"], countdown=0.3, expires=0.1))
        self.assertEqual(self.it.runs("expired"), [])

    def test_routes_use_the_bindings_that_only_the_worker_knows(self):
        routes = {("feeds", "feed.eu.news"): 2, ("feeds", "feed.eu.sport.live"): 1,
                  ("feeds", "feed"): 1, ("copies", "any"): 2, ("everyone", "any"): 1,
                  ("C.dq2", "w1@shop"): 1, ("orders", "orders"): 2}
        for exchange, key in routes:
            self.it["run"].apply_async([f"{exchange} {key}"], exchange=exchange, routing_key=key)

        def counts():
            return {route: len(self.it.runs(" ".join(route))) for route in routes}

        wait_until(lambda: sum(counts().values()) >= sum(routes.values()))
        self.assertEqual(counts(), routes)
        with self.assertRaisesRegex(OperationalError, "no queue is bound"):
            self.it["run"].apply_async(["lost"], exchange="feeds", routing_key="other")

    def test_rejected_unknown_and_foreign_jobs_are_buried(self):
        self.it["reject"].delay()
        self.it.app.send_task("not.deployed.yet")
        self.it.hf.enqueue(self.it.queue(), {"to": "anna"})
        wait_until(lambda: len(self.it.jobs("buried")) == 3)
        self.assertEqual({job.attributes.get("task") for job in self.it.jobs("buried")},
                         {"reject", "not.deployed.yet", None})

    def test_list_of_jobs_shows_name_id_and_arguments_of_a_pickle(self):
        task = self.it["run"].apply_async(["Zoë"], {"seconds": 2}, queue="idle",
                                          serializer="pickle")
        listed = run(os.environ["HOLDFAST_BINARY"], "jobs", "list", self.it.queue("idle"),
                     "--bodies", "--match", f"attribute.id={task.id}",
                     "--endpoint", os.environ["SHOP_NODE"]).stdout
        self.assertIn(f'{{"task": "run", "id": "{task.id}", "args": "[\'Zoë\']", '
                      '"kwargs": "{\'seconds\': 2}"', listed)

    def test_task_above_the_limit_is_rejected_with_the_cause(self):
        with self.assertRaisesRegex(OperationalError, "1048576"):
            self.it["echo"].delay("x" * (1 << 20))

    def test_ping_and_inspect(self):
        control = self.it.app.control
        self.assertEqual(control.ping(timeout=30, limit=1), [{"w1@shop": {"ok": "pong"}}])
        inspect = control.inspect(["w1@shop"], timeout=30)
        self.assertIn("run", inspect.registered()["w1@shop"])
        self.assertEqual(json.loads(self.it.celery("inspect", "ping", "-d", "w1@shop", "-t", "30",
                                                   "--json")), {"w1@shop": {"ok": "pong"}})

    def test_worker_adds_and_cancels_a_queue(self):
        control, name = self.it.app.control, f"extra {uuid.uuid4()}"
        control.add_consumer(name, reply=True, limit=1, timeout=30)
        self.assertEqual(result_of(self.it["echo"].apply_async([1], queue=name)), 1)
        control.cancel_consumer(name, reply=True, limit=1, timeout=30)
        self.it["run"].apply_async(["unwanted"], queue=name)
        self.assertEqual(result_of(self.it["echo"].delay(2)), 2)
        wait_until(lambda: self.it.jobs("ready", name.replace(" ", "$20")))
        self.assertEqual(self.it.runs("unwanted"), [])


class Order(Case):
    def test_priorities_and_their_reversal(self):
        for query, expected in (("", "9 5 none"), ("zero_first=true", "none 5 9")):
            shop = self.shop(query)
            for priority in (5, None, 9):
                shop["run"].apply_async([str(priority).lower()], priority=priority)
            order = [json.loads(job.body)["args"].strip("[']") for job in shop.jobs("ready")]
            self.assertEqual(" ".join(order), expected)

    def test_task_for_two_queues_is_not_repeated_when_the_second_is_full(self):
        shop = self.shop()
        shop.app.conf.task_queues = [Queue(name, COPIES) for name in ("celery", "full")]
        shop.hf.update_queue(shop.queue("full"), max_jobs=1)
        shop.hf.enqueue(shop.queue("full"), 1)
        with self.assertRaisesRegex(OperationalError, r"added to \['celery'\], but then"):
            shop["run"].apply_async(["once"], declare=shop.app.conf.task_queues, exchange="copies",
                                    routing_key="any")
        self.assertEqual(len(shop.jobs("ready")), 1)

    def test_purge_takes_waiting_tasks_and_countdowns(self):
        shop = self.shop()
        self.assertEqual(shop.app.control.purge(), 0)
        shop["run"].delay("ready")
        shop["run"].apply_async(["later"], countdown=1000)
        with shop.app.connection() as connection:
            size = connection.default_channel.queue_declare("celery", passive=True).message_count
        self.assertEqual((size, shop.app.control.purge()), (1, 2))
