"""Pools, forks, stops and deaths."""

import os
import pathlib
import signal
import sys
import time
import urllib.request

from case import Case, Shop, result_of
from holdfast_queue import RetryPolicy

from tests.harness import ports
from tests.harness.node import Node
from tests.harness.process import Process
from tests.harness.wait import wait_until

POOLS = ("prefork", "threads", "solo", "gevent")
QUICK_RETRIES = RetryPolicy(max_attempts=3, backoff_min=0.05, backoff_max=0.05)


def helper_of(worker):
    children = pathlib.Path(f"/proc/{worker.pid}/task").glob("*/children")
    (helper,) = [int(pid) for path in children for pid in path.read_text().split()
                 if b"_serving" in pathlib.Path(f"/proc/{pid}/cmdline").read_bytes()]
    return helper


def has_ended(pid):
    try:
        return "\nState:\tZ" in pathlib.Path(f"/proc/{pid}/status").read_text()
    except OSError:
        return True


class Pools(Case):
    def test_each_pool_runs_tasks_once_and_takes_commands(self):
        for pool in POOLS:
            with self.subTest(pool):
                shop = self.shop("lease=2")
                worker = shop.worker("-P", pool, "--prefetch-multiplier", "1", "-c", "1")
                for number in range(20):
                    shop["run"].delay(number)
                shop["pass_on"].delay("hop", 2)
                shop["run"].delay("busy", busy=5)  # Under gevent, no other greenlet runs.
                shop.wait_until_empty()
                self.assertCountEqual(shop.names(), [*range(20), "busy", "hop 2", "hop 1", "hop 0"])
                self.assertTrue(shop.app.control.ping(timeout=30, limit=1))
                self.stop(worker)

    def test_leases_last_while_large_tasks_arrive_at_a_blocked_interpreter(self):
        shop = self.shop("lease=2")
        worker = shop.worker("-P", "solo", "--prefetch-multiplier", "8")
        shop["block"].delay("block", 6)
        wait_until(shop.runs)
        for _ in range(3):
            shop["echo"].delay("x" * 900_000)
        shop.wait_until_empty()
        self.assertEqual(shop.names(), ["block"])
        self.stop(worker)

    def test_new_children_publish_and_use_grpc(self):
        shop = self.shop()
        worker = shop.worker("--max-tasks-per-child", "1", "-E")
        for name in "ab":
            shop["pass_on"].delay(name, 15)
        calls = [shop["use_grpc"].delay(os.environ["SHOP_NODE"]) for _ in range(6)]
        self.assertEqual(len({result_of(call) for call in calls}), 6)
        shop.wait_until_empty(timeout_s=180)
        self.assertCountEqual(shop.names(), [f"{name} {n}" for name in "ab" for n in range(16)])
        self.stop(worker)

    def test_gunicorn_publishes_before_and_after_its_fork(self):
        shop, address = self.shop(), ports.reserve_address()
        (shop.folder / "web.py").write_text(
            "from shop import app\n"
            "app.send_task('run', ['master'])\n"
            "def application(environ, start):\n"
            "    app.send_task('run', ['request'])\n"
            "    start('200 OK', [])\n"
            "    return [b'sent']\n")
        command = [sys.executable, "-m", "gunicorn", "--preload", "--workers", "2", "--threads",
                   "2", "--max-requests", "5", "--bind", address, "--chdir", shop.folder, "web"]
        with Process(command, env=shop.env, start_new_session=True) as server:
            server.wait_until(lambda: ports.accepts(address))
            opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
            for _ in range(30):
                with opener.open(f"http://{address}/", timeout=60) as response:
                    self.assertEqual(response.read(), b"sent")
        self.assertEqual(len(shop.jobs("ready")), 31)


class Stops(Case):
    def test_warm_shutdown_finishes_the_running_task_and_returns_the_others(self):
        for pool in ("prefork", "threads", "gevent"):
            with self.subTest(pool):
                shop = self.shop()
                worker = shop.worker("-P", pool, "-c", "1")
                for number in range(8):
                    shop["hold"].delay(number)
                wait_until(lambda shop=shop: shop.runs() and len(shop.jobs("reserved")) == 4)
                os.killpg(worker.pid, signal.SIGINT if pool == "prefork" else signal.SIGTERM)
                worker.wait_until(lambda worker=worker: "Warm shutdown" in worker.log_tail())
                helper = helper_of(worker)
                shop.let_go()
                worker.wait()
                left = shop.jobs("ready")
                self.assertEqual(len(left) + len(shop.runs()), 8, worker.log_tail())
                self.assertEqual([job.failures for job in left], [0] * len(left))
                wait_until(lambda helper=helper: has_ended(helper))

    def test_cold_shutdown_returns_the_running_task_without_a_failure(self):
        shop = self.shop()
        worker = shop.worker()
        shop["hold"].delay("held")
        wait_until(shop.runs)
        worker.signal(signal.SIGQUIT)
        worker.wait()
        self.assertEqual([job.failures for job in shop.jobs("ready")], [0], worker.log_tail())

    def test_tasks_of_a_killed_worker_return_without_waiting_for_their_leases(self):
        shop = self.shop("lease=3600")
        worker = shop.worker("-P", "threads")
        shop["hold"].delay("held")
        wait_until(shop.runs)
        worker.signal(signal.SIGKILL)
        shop.let_go()
        shop.worker()
        shop.wait_until_empty()
        self.assertEqual(shop.names(), ["held", "held"])

    def test_worker_that_was_cut_off_does_not_start_the_tasks_that_it_has_lost(self):
        for pool in ("prefork", "solo"):
            with self.subTest(pool):
                shop = self.shop("lease=2")
                for number in range(4):
                    shop["hold"].delay(number)
                worker = shop.worker("-P", pool, "-c", "1", wait=False)
                wait_until(lambda shop=shop: shop.runs() and len(shop.jobs("reserved")) == 4)
                helper = helper_of(worker)
                os.kill(helper, signal.SIGSTOP)
                wait_until(lambda shop=shop: not shop.jobs("reserved"))
                shop.app.control.purge()  # as if other workers had run them
                os.kill(helper, signal.SIGCONT)
                worker.wait_until(lambda w=worker: w.log.read_text().count("may run it too") == 4)
                if pool == "prefork":
                    worker.wait_until(lambda w=worker: w.log.read_text().count("Connected to") == 2)
                shop.let_go()
                self.assertEqual(result_of(shop["echo"].delay(1)), 1)
                self.assertEqual((shop.names(), helper_of(worker)), ([0], helper))

    def test_acknowledgement_counts_after_the_end_of_its_lease(self):
        for knows_of_the_end in (False, True):
            with self.subTest(knows_of_the_end):
                shop = self.shop("lease=2")
                slow = RetryPolicy(backoff_min=3600, backoff_max=3600)
                shop.hf.update_queue(shop.queue(), retry_policy=slow)
                worker = shop.worker()
                task = shop["hold"].delay("held")
                wait_until(shop.runs)
                os.kill(helper := helper_of(worker), signal.SIGSTOP)
                wait_until(lambda shop=shop: shop.jobs("delayed"))
                if not knows_of_the_end:
                    shop.let_go()
                    result_of(task)
                os.kill(helper, signal.SIGCONT)
                if knows_of_the_end:
                    worker.wait_until(lambda w=worker: "may run it too" in w.log_tail())
                    shop.let_go()
                shop.wait_until_empty()
                self.assertEqual(shop.names(), ["held"])

    def test_worker_replaces_a_killed_helper(self):
        shop = self.shop()
        worker = shop.worker()
        result_of(shop["echo"].delay(1))
        shop.wait_until_empty()
        helper = helper_of(worker)
        os.kill(helper, signal.SIGKILL)
        wait_until(lambda: has_ended(helper) and worker.log.read_text().count("Connected to") == 2)
        self.assertEqual(result_of(shop["echo"].delay(2)), 2)
        wait_until(lambda: shop.app.control.ping(limit=1))


class Outages(Case):
    def test_tasks_without_acks_late_run_once_although_their_worker_stops_in_an_outage(self):
        node = Node(os.environ["HOLDFAST_BINARY"], shards=1, listen=ports.reserve_address())
        with node, Shop(node.address, "lease=5", task_acks_late=False) as shop:
            for number in range(3):
                shop["hold"].delay(number)
            worker = shop.worker("-c", "1")
            wait_until(lambda: shop.runs() and len(shop.jobs("reserved")) == 2)
            node.kill()
            worker.wait_until(lambda: "cannot reach the cluster" in worker.log_tail())
            shop.let_go()
            time.sleep(1)  # for a task that starts wrongly
            worker.stop()
            self.assertEqual(shop.names(), [0])
            node.start()
            shop.worker()
            shop.wait_until_empty()
            wait_until(lambda: len(shop.runs()) >= 3)
            self.assertCountEqual(shop.names(), range(3))


class Poison(Case):
    def check(self, shop, victim, pool="prefork"):
        shop.hf.update_queue(shop.queue(), retry_policy=QUICK_RETRIES)
        shop["kill"].delay("poison", victim)
        worker = shop.worker("-P", pool, wait=False)

        def supervise():
            if not worker.running():
                worker.start()
            return shop.jobs("buried")

        wait_until(supervise, timeout_s=180)
        self.assertEqual(shop.names(), ["poison"] * 3)

    def test_task_that_kills_its_child_ends_buried(self):
        self.check(self.shop(), "itself")

    def test_task_that_kills_the_worker_ends_buried(self):
        self.check(self.shop(), "itself", "solo")

    def test_task_that_kills_the_whole_container_ends_buried(self):
        self.check(self.shop("lease=2"), "group")

    def test_task_that_makes_the_worker_exit_ends_buried(self):
        self.check(self.shop(), "memory", "solo")
