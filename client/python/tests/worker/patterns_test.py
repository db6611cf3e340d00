"""The workflows in examples/workflows have the right effects on time: patterns_test.py HOLDFAST"""

from __future__ import annotations

import importlib
import logging
import pathlib
import sys
import threading
import unittest
from datetime import timedelta
from typing import Any, Callable
from unittest import mock

from node_case import PATIENCE_S, main

from holdfast_queue import Job, TemporaryNode, Worker

EXAMPLES = pathlib.Path("client/python/examples/workflows").resolve()
sys.path.insert(0, str(EXAMPLES))


class Services:
    """Records each call as "DAY name(arguments)". replies: by name, a Mock's side_effect."""

    def __init__(self, day: Callable[[], int], replies: dict[str, Any]) -> None:
        self.calls: list[str] = []
        self._day = day
        self._replies = {name: mock.Mock(side_effect=reply) for name, reply in replies.items()}

    def __getattr__(self, name: str) -> Callable[..., Any]:
        def call(*arguments: Any, **options: Any) -> Any:
            self.calls.append(f"{self._day()} {name}({', '.join(map(str, arguments))})")
            return self._replies[name](*arguments, **options) if name in self._replies else name

        return call


class PatternsTest(unittest.TestCase):
    """test_NAME runs NAME.py."""

    @classmethod
    def setUpClass(cls) -> None:
        cls.node = TemporaryNode(test_clock=True).__enter__()
        cls.addClassCleanup(cls.node.__exit__)
        cls.hf = cls.node.client(timeout=PATIENCE_S, warnings="error")

    def setUp(self) -> None:
        self.example = importlib.import_module(self._testMethodName.removeprefix("test_"))
        self.worker, self.began = Worker(self.hf, concurrency=4), self.node.now()
        patch = mock.patch.object(logging.getLogger("holdfast_queue"), "warning")
        self.logged = patch.start()
        self.addCleanup(patch.stop)

    def tearDown(self) -> None:
        self.assertEqual([c for c in self.logged.call_args_list if "warning:" in c.args[0]], [])

    def day(self) -> int:
        return (self.node.now() - self.began) // timedelta(days=1)

    def serve(self, **replies: Any) -> None:
        self.services = Services(self.day, replies)
        self.example.register(self.worker, self.services)

    def start(self, queue: str, data: Any = None) -> int:
        return self.hf.enqueue(queue, data, keep_finished="90d")

    def drain(self) -> None:
        self.node.drain(self.worker, timeout=PATIENCE_S)

    def live(self, *days: int) -> None:
        """Works off what is due now, and again after each of these spans."""
        for span in (0, *days):
            self.node.advance(timedelta(days=span))
            self.node.drain(self.worker, advance=False, timeout=PATIENCE_S)

    def result(self, job_id: int) -> Any:
        self.drain()
        return self.hf.wait_for_job(job_id, timeout=1)

    def expect(self, *calls: str) -> None:
        self.assertEqual(self.services.calls, list(calls))

    def expect_in_any_order(self, *calls: str) -> None:
        self.assertCountEqual(self.services.calls, calls)

    def test_chain(self) -> None:
        self.serve()
        self.assertEqual(self.result(self.start("orders", 17)), "ship")
        self.expect("0 authorize(17)", "0 capture(authorize)", "0 ship(capture)")

    def test_fan_out(self) -> None:
        self.serve()
        hosts = [{"name": name, "soak": f"{days}d"} for name, days in zip("abcd", (5, 1, 2, 1))]
        self.assertEqual(self.result(self.start("rollouts", hosts)), list("abcd"))
        self.expect_in_any_order("0 install(a)", "0 install(b)", "1 install(c)", "3 install(d)")

    def test_approval(self) -> None:
        self.serve()
        answered, ignored = self.start("expenses"), self.start("expenses")
        self.live(2)
        self.example.decide(self.hf, answered, "yes")
        self.assertEqual([self.result(answered), self.result(ignored)], ["yes", "no answer"])
        self.assertEqual(self.day(), 3)
        self.expect_in_any_order(f"0 ask({answered})", f"0 ask({ignored})")

    def test_polling(self) -> None:
        self.serve(has_arrived=[False, OSError("down"), False, True])
        self.assertEqual(self.result(self.start("parcels", 7)), "arrived")
        self.expect(*(f"{day} has_arrived(7)" for day in (0, 1, 1, 2)))

    def test_cron(self) -> None:
        self.serve()
        self.example.schedule(self.hf)
        self.addCleanup(self.hf.delete_schedule, "exports", "daily")
        self.node.advance("1d")
        self.live(1, 1)
        (export,) = self.hf.list_jobs("exports", "delayed")
        self.hf.send(export.id, name="uploaded")
        self.live(1)
        self.expect("1 begin()", "3 publish()", "4 begin()")

    def test_mutex(self) -> None:
        self.serve()
        self.example.set_up(self.hf)
        for database, change in (("eu", "a"), ("eu", "b"), ("us", "c")):
            self.example.migrate(self.hf, database, change)
        self.drain()
        self.services.calls.remove("0 expand(c)")
        self.services.calls.remove("1 contract(c)")
        self.expect("0 expand(a)", "1 contract(a)", "1 expand(b)", "2 contract(b)")

    def test_early_webhook(self) -> None:
        def pay_at_once(invoice: int) -> None:
            for event, amount in (("a", 60), ("a", 60), ("b", 40)):
                self.example.webhook(self.hf, invoice, event, amount)

        self.serve(request=pay_at_once)
        self.assertEqual(self.result(invoice := self.start("invoices", 100)), 100)
        self.expect(f"0 request({invoice})")

    def test_cart(self) -> None:
        late = ["oil"]
        self.serve(remind=lambda user, _: late and self.example.add(self.hf, user, late.pop()))
        cart = self.example.add(self.hf, "anna", "tea")
        self.live(1)
        self.assertEqual(self.example.add(self.hf, "anna", "jam"), cart)
        self.drain()
        self.expect("3 remind(anna, ['tea', 'jam'])", "5 remind(anna, ['oil'])")

    def test_subscription(self) -> None:
        self.serve()
        job = self.start("subscriptions", 1)
        self.live(30, 30, 5)
        self.assertEqual([row.kind for row in self.hf.list_steps(job)].count("value"), 1)
        self.hf.send(job, name="cancel")
        self.assertEqual((self.result(job), self.day()), (3, 65))
        rounds = {0: "", 30: "@1", 60: "@2"}
        self.expect(*(f"{day} charge({job}{mark}/charge)" for day, mark in rounds.items()))

    def test_agent(self) -> None:
        self.serve(think=[("tool", "trains"), ("ask", "When?"), ("answer", "9:15")])
        job = self.start("agents", "go")
        self.live(2)
        self.hf.send(job, name="reply", data="early")
        self.assertEqual(self.result(job), "9:15")
        before = "0 think(go)", "0 search(trains)", "0 think(go, search)"
        self.expect(*before, "2 think(go, search, early)")

    def test_start_once(self) -> None:
        self.serve()
        job = self.example.start(self.hf, "anna")
        self.live(3)
        self.assertEqual(self.example.start(self.hf, "anna"), job)
        self.drain()
        self.expect("0 welcome(anna)", "7 survey(anna)")

    def test_new_code(self) -> None:
        self.serve()
        old_worker = Worker(self.hf)

        @old_worker.job("loans")
        def old_loan(job: Job) -> None:
            job.step("pay", lambda: self.services.pay(job.data))
            job.sleep("30d")

        self.start("loans", "old")
        self.node.drain(old_worker, advance=False, timeout=PATIENCE_S)
        self.node.advance("1d")
        self.start("loans", "new")
        self.drain()
        ends = "30 collect(old)", "31 collect(new)"
        self.expect("0 pay(old)", "1 check(new)", "1 pay(new)", *ends)

    def test_cleanup(self) -> None:
        self.serve()
        cancelled, _ = self.start("previews", "a"), self.start("previews", "b")
        self.live(2)
        self.hf.cancel_job(cancelled)
        self.drain()
        self.expect_in_any_order("0 create(a)", "0 create(b)", "2 destroy(a)", "7 destroy(b)")

    def test_child_timeout(self) -> None:
        started, stopped = threading.Event(), threading.Event()
        self.serve(render=lambda stop: started.set() or (stop.wait(PATIENCE_S) and stopped.set()))
        job = self.start("films")
        with self.worker:
            self.assertTrue(started.wait(PATIENCE_S))
            self.node.advance("1d")
            self.assertEqual(self.hf.wait_for_job(job, timeout=PATIENCE_S), "draft")
            self.assertTrue(stopped.wait(PATIENCE_S))
        self.expect("0 render()", "1 draft()")

    def test_saga(self) -> None:
        self.serve(book_hotel=[ValueError("no rooms"), "room"])
        job = self.start("trips")
        self.drain()
        self.assertEqual(self.hf.kick_jobs([job]), [None])
        self.drain()
        self.assertEqual(self.hf.get_job(job).state, "buried")
        self.expect("0 book_flight()", "0 book_hotel()", "0 cancel(book_flight)")

    def test_fallback(self) -> None:
        self.serve(charge_card=[self.example.Declined("no funds"), "card"])
        self.assertEqual(self.result(self.start("checkouts")), "ship")
        self.expect("0 charge_card()", "0 charge_wallet()", "1 ship(charge_wallet)")

    def test_reminder(self) -> None:
        self.serve()
        prompt, late = self.start("contracts", "prompt"), self.start("contracts", "late")
        self.live()
        self.hf.send(prompt, name="signed", data="anna")
        self.live(1, 4)
        self.hf.send(late, name="signed", data="ben")
        self.assertEqual([self.result(prompt), self.result(late)], ["anna", "ben"])
        self.expect("1 remind(late)")

    def test_race(self) -> None:
        self.serve(quote=str.upper)
        suppliers = [{"name": "slow", "lead_time": "5d"}, {"name": "fast", "lead_time": "2d"}]
        self.assertEqual((self.result(self.start("tenders", suppliers)), self.day()), ("FAST", 2))
        self.assertEqual(self.hf.get_queue("offers").counts.delayed, 0)
        self.expect("2 quote(fast)")

    def test_timers(self) -> None:
        self.serve()
        self.assertIsNone(self.result(self.start("sign-ups")))
        self.expect("1 tip(1)", "3 tip(3)", "7 tip(7)")

    def test_status_page(self) -> None:
        self.example.register(self.worker)
        job, seen = self.start("deliveries"), []
        for message in ("paid", "packed", "ignored"):
            self.live()
            seen.append(self.example.status(self.hf, job))
            self.hf.send(job, name=message)
        self.assertEqual(seen, ["unpaid", "packing", "shipped"])
        self.assertEqual((self.result(job), self.day()), (None, 7))
        self.assertIn("[messages_unread]", self.logged.call_args_list.pop().args[1])


if __name__ == "__main__":
    untested = [p for p in EXAMPLES.glob("*.py") if not hasattr(PatternsTest, f"test_{p.stem}")]
    assert not untested, untested
    main()
