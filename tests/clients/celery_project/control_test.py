"""Revocations, events, beat and the backend rpc://."""

import socket
import threading
import time
from unittest import mock

from case import Case, result_of
from celery import group
from celery.exceptions import TaskRevokedError
from holdfast_queue import Event, Unavailable
from holdfast_queue._broker import _intake, _revocations

from tests.harness.wait import PATIENCE_S, wait_until


class Revocations(Case):
    def test_revocations_outlast_all_workers(self):
        shop = self.shop()
        revoked = [shop["run"].apply_async(["revoked"], countdown=wait) for wait in (None, 1000)]
        shop.app.control.revoke([task.id for task in revoked])
        shop.hf.kick(shop.queue(), 1, delayed=True)
        kept = shop["run"].apply_async(["kept"], countdown=0.1)
        worker = shop.worker()
        for task in revoked:
            self.assertRaises(TaskRevokedError, result_of, task)
        result_of(kept)
        shop.wait_until_empty()
        self.assertEqual(shop.names(), ["kept"])
        self.stop(worker)

    def test_countdown_stays_revoked_after_celery_has_forgotten_it(self):
        shop = self.shop(worker_enable_remote_control=False)
        shop.worker()
        result_of(shop["echo"].delay(1))  # It has read the recent revocations, and hears no more.
        task = shop["run"].apply_async(["revoked"], countdown=1000)
        task.revoke()
        shop.hf.kick(shop.queue(), 1, delayed=True)
        self.assertRaises(TaskRevokedError, result_of, task)

    def test_id_can_be_used_again_and_its_revocation_is_removed(self):
        shop = self.shop()
        shop.app.control.revoke("daily")
        revocations = _revocations.Revocations(shop.hf, shop.queue("celery.revoked"))
        task = shop.hf.call("Peek", job_id=shop.hf.enqueue("other", 1, attributes={"id": "daily"}))
        self.assertTrue(revocations.cover(task.job))
        task.job.create_time.seconds += 3 * 3600 + 1
        self.assertFalse(revocations.cover(task.job))
        with mock.patch.object(_revocations, "_KEEP_S", 0.1):
            shop.app.control.revoke("daily")
        shop.worker()
        wait_until(lambda: shop.hf.call("GetQueue", name=shop.queue("celery.revoked"))
                   .counts.total_deleted == 2)

    def test_terminate_ends_a_running_task(self):
        shop = self.shop()
        shop.worker()
        task = shop["hold"].delay("held")
        wait_until(shop.runs)
        task.revoke(terminate=True)
        self.assertRaises(TaskRevokedError, result_of, task)
        shop.wait_until_empty()
        self.assertEqual(shop.names(), ["held"])


class UnreadableRevocations(Case):
    """The shard of the revocations has stopped, but that of the tasks serves."""

    def setUp(self):
        self.site = site = self.shop()
        self.revocations = _revocations.Revocations(site.hf, site.queue("celery.revoked"))
        self.readable, self.news = threading.Event(), []
        self.intake = _intake.Intake(site.hf, self.revocations, self.news.append, name="w",
                                     lease=None)
        self.addCleanup(self.intake.close)
        self.addCleanup(self.readable.set)

    def start_without(self, method, warning):
        """Returns when the intake has warned that it cannot call this method."""
        real = getattr(self.revocations, method)

        def call(*arguments):
            if not self.readable.is_set():
                raise Unavailable("no leader", retryable=True)
            return real(*arguments)

        setattr(self.revocations, method, call)
        with self.assertLogs("holdfast_queue", "WARNING") as logs:
            self.intake.subscribe([self.site.queue()], 10)
            wait_until(lambda: logs.records, "a warning")
        self.assertRegex(logs.records[0].getMessage(), f"^cannot {warning} yet: no leader")

    def task_count(self):
        return sum(len(one.tasks) for one in self.news)

    def test_new_worker_warns_and_takes_no_task(self):
        self.site["echo"].delay(1)
        self.start_without("recent", "read the revocations and take tasks")
        self.assertEqual((self.news, len(self.site.jobs("ready"))), ([], 1))
        self.readable.set()
        wait_until(lambda: self.task_count() == 1)

    def test_countdown_holds_up_neither_other_tasks_nor_a_reconnection(self):
        self.site["echo"].apply_async([1], countdown=1000)
        self.site.hf.kick(self.site.queue(), 1, delayed=True)
        self.start_without("cover", "check whether a countdown is revoked")
        self.site["echo"].delay(2)
        wait_until(lambda: self.task_count() == 1)
        with self.assertLogs("holdfast_queue", "WARNING"):
            self.intake.tell(Event("disconnected", "the stream broke"))
        wait_until(lambda: any(one.is_connected for one in self.news))
        self.readable.set()
        wait_until(lambda: self.site.jobs("delayed"))
        self.assertEqual(self.task_count(), 1)


class Events(Case):
    def test_events_are_written_only_for_a_listener(self):
        shop = self.shop(task_send_sent_event=True)
        worker = shop.worker("-E", "--heartbeat-interval", "1")
        result_of(shop["run"].delay("unheard", 1.2))
        self.assertEqual(shop.jobs("finished", "celery.exchange.celeryev"), [])
        events, tasks = [], []
        with shop.app.connection() as connection:
            receiver = shop.app.events.Receiver(connection, {"*": events.append})
            receiver.on_consume_ready = lambda *_, **__: tasks.append(shop["echo"].delay(7))
            for _ in receiver.consume(timeout=PATIENCE_S):
                kinds = [one["type"] for one in events if one.get("uuid") == tasks[0].id]
                if len(kinds) == 4 and any(one["type"] == "worker-heartbeat" for one in events):
                    break
        self.assertCountEqual(kinds, ["task-sent", "task-received", "task-started",
                                      "task-succeeded"])
        self.stop(worker)

    def test_listener_gets_each_message_of_a_burst_once_and_in_order(self):
        shop, seen = self.shop(), []
        with shop.app.connection() as connection, shop.app.events.default_dispatcher() as events:
            receiver = shop.app.events.Receiver(connection, {"*": seen.append}, routing_key="a.*")
            with receiver.consumer_context(wakeup=False) as (listening, _, _):
                for number in range(300):
                    events.send("a-b" if number % 3 else "other-b", number=number)
                while len(seen) < 200:
                    listening.drain_events(timeout=PATIENCE_S)
                self.assertRaises(socket.timeout, listening.drain_events, timeout=0.2)
        self.assertEqual([one["number"] for one in seen], [n for n in range(300) if n % 3])

    def test_commands_arrive_after_their_log_was_deleted(self):
        shop = self.shop()
        shop.worker()
        self.assertTrue(shop.app.control.ping(timeout=PATIENCE_S, limit=1))
        shop.hf.delete_queue(shop.queue("celery.exchange.celery.pidbox"))
        wait_until(lambda: shop.jobs("delayed", "celery.exchange.celery.pidbox"))
        self.assertTrue(shop.app.control.ping(timeout=PATIENCE_S, limit=1))


class OtherParts(Case):
    def test_results_come_through_rpc(self):
        shop = self.shop(result_backend="rpc://")
        worker = shop.worker()
        polled = shop["echo"].delay("polled")
        wait_until(polled.ready)
        self.assertEqual(result_of(polled), "polled")
        self.assertEqual(result_of(group(shop["add"].s(n, 1) for n in range(20)).delay()),
                         list(range(1, 21)))
        self.assertEqual([queue.name for queue in shop.hf.list_queues(shop.namespace)
                          if shop.hf.call("GetQueue", name=queue.name).counts.ready], [])
        self.stop(worker)

    def test_beat_alone_and_inside_a_worker(self):
        for is_inside in (False, True):
            entry = {"task": "run", "schedule": 0.3, "args": ["tick"]}
            shop = self.shop(beat_schedule={"a": entry})
            schedule = ("-s", shop.folder / "schedule")
            shop.worker(*(("-B", *schedule) if is_inside else ()))
            if not is_inside:
                shop.start("beat", *schedule)
            wait_until(lambda shop=shop: len(shop.runs("tick")) >= 3)

    def test_broadcast_reaches_every_worker(self):
        shop = self.shop()
        for _ in range(2):
            shop.worker("-P", "solo", SHOP_BINDINGS="1")
        began = time.time()
        shop["run"].apply_async(["all"], exchange="everyone", routing_key="any", countdown=0.5)
        wait_until(lambda: len({one["pid"] for one in shop.runs("all")}) == 2)
        self.assertGreaterEqual(min(one["time"] for one in shop.runs()), began + 0.5)
