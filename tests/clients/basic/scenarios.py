"""What the examples must survive, in all languages."""

import collections
import contextlib
import os
import signal
import time
from collections.abc import Sequence

from tests.api.proxy.proxied_cluster import ProxiedCluster, Proxy
from tests.clients.basic import builds, lab
from tests.clients.basic.lab import BACKOFF_S, LEASE_S, LONG_S, SLACK_S, Lab, each
from tests.clients.basic.queues import Program, Queue
from tests.clients.faulty_proxy import FAULTS, FaultyProxy
from tests.harness import ports
from tests.harness.node import Node
from tests.harness.process import run
from tests.harness.regions import Regions

# An idle PHP worker sees a signal only at the node's next response.
IDLE_STOP_S = {"php": 15}


class HealthyProxy(FaultyProxy):
    """Lets health checks pass, because gRPC would otherwise send no call to meet a fault."""

    def __init__(self, node: str) -> None:
        self.faults_met: collections.Counter[str] = collections.Counter()
        super().__init__(node)

    def next_fault(self, method: str) -> str | None:
        fault = None if method == "Watch" else super().next_fault(method)
        self.faults_met[method] += fault is not None
        return fault


def start_together(queues: Sequence[Queue], *bodies: object) -> None:
    """Adds jobs to each queue, and starts the first ones together, however slow a producer is."""
    def add(queue: Queue) -> str:
        queue.ask("pause", queue.name)
        return queue.add(*bodies)[0]

    first = dict(zip(queues, each(queues, add), strict=True))
    each(queues, lambda queue: queue.ask("resume", queue.name))
    each(queues, lambda queue: queue.await_started(first[queue]))


class Examples(Lab):
    def test_whole_worker_has_few_lines(self) -> None:
        # Comments count, and so does every source file that is not the producer. Blank lines don't.
        for language, suffix, lines_max in (("python", ".py", 70), ("go", ".go", 130)):
            texts = [path.read_text() for path in builds.sources(language) if path.suffix == suffix
                     and "producer" not in str(path.relative_to(builds.SOURCES))]
            lines = [line for text in texts for line in text.splitlines() if line.strip()]
            self.assertIn(len(lines), range(1, lines_max + 1), language)

    def test_each_job_runs_once_without_faults(self) -> None:
        def step(queue: Queue) -> None:
            workers = [queue.start_worker(), queue.start_worker()]
            queue.add(LONG_S, *[0] * 50, 1, LEASE_S, LEASE_S + 1)
            queue.check_each_ran_once()
            self.assertEqual([worker.fail_overs() for worker in workers], [0, 0])

        each(self.queues(self.nodes()), step)

    def test_blocked_handler_outlasts_the_pings_of_both_sides(self) -> None:
        def step(queue: Queue) -> None:
            worker = queue.start_worker()
            queue.add(60, 0)
            queue.check_each_ran_once()
            self.assertEqual(worker.fail_overs(), 0, worker.output())

        each(self.queues(self.nodes(), lease_s=20), step)

    def test_no_job_is_lost_with_a_killed_node(self) -> None:
        def begin(queue: Queue) -> None:
            queue.start_worker_at(1)
            queue.start_worker()
            # The producer pauses until the kill, so that it is still adding jobs then.
            producer = queue.start_producer(*[0] * 200)
            producer.wait_until(lambda: producer.jobs("added"), pause_s=0.002)
            producer.signal(signal.SIGSTOP)

        def end(queue: Queue) -> None:
            producer = queue.producers[0]
            self.assertEqual((producer.wait(), len(producer.jobs("added"))), (0, 200))
            queue.check_none_lost()
            self.assertTrue(all(worker.running() for worker in queue.workers))

        nodes = self.nodes()
        queues = self.queues(nodes, lease_s=2)
        each(queues, begin)
        start_together(queues, 6)
        for queue in queues:
            queue.producers[0].signal(signal.SIGCONT)
        nodes[0].kill()
        each(queues, end)

    def test_all_programs_leave_a_frozen_node(self) -> None:
        def begin(queue: Queue) -> None:
            # gRPC's C core stops pinging after 20 s without data, unless an option prevents it.
            worker = queue.start_worker_at(1)
            queue.add(35)
            queue.check_each_ran_once()
            self.assertEqual(worker.fail_overs(), 0)

        def end(queue: Queue) -> None:
            [first] = queue.workers
            # These connect only after the freeze.
            second = queue.start_worker()
            queue.add(0, 0)
            first.wait_until(first.fail_overs, "the worker to leave", timeout_s=60)
            queue.check_none_lost()
            first.signal(signal.SIGTERM)
            queue.await_exit(first)
            second.await_started(*queue.add(0))

        nodes = self.nodes()
        queues = self.queues(nodes, lease_s=12)
        each(queues, begin)
        start_together(queues, LONG_S)
        nodes[0].signal(signal.SIGSTOP)
        each(queues, end)

    def test_workers_leave_a_node_without_a_quorum(self) -> None:
        def begin(queue: Queue) -> None:
            queue.start_worker_at(1)
            queue.add(0)
            queue.check_each_ran_once()

        def end(queue: Queue) -> None:
            queue.add(0, 0)
            queue.check_none_lost()

        regions = self.enterContext(Regions(lab.HOLDFAST, ("west", "east", "east"),
                                            round_trip_s=0, shards=3))
        queues = self.queues(list(regions.nodes.values()))
        each(queues, begin)
        regions.cut("west")
        each(queues, end)

    def check_rolling_restart(self, nodes: Sequence[Node], queues: Sequence[Queue]) -> None:
        """Each node stops while each queue has a busy worker, and one that takes short jobs."""
        for queue in queues:
            queue.start_worker()
            queue.start_worker()
        for node in nodes:
            start_together(queues, LONG_S, *[*[0] * 10, 1] * 4)
            node.restart().wait_ready()
            each(queues, Queue.check_each_ran_once)
        for queue in queues:
            self.assertTrue(any(map(Program.fail_overs, queue.workers)), queue.name)

    def test_each_job_runs_once_through_a_rolling_restart(self) -> None:
        nodes = self.nodes()
        self.check_rolling_restart(nodes, self.queues(nodes, "--max-attempts", 1))

    def check_last_job(self, queue: Queue) -> None:
        """A busy worker finishes its job after SIGTERM, and is not handed the next one."""
        running, waiting = queue.add(LONG_S, 0)
        worker = queue.start_worker()
        worker.await_started(running)
        worker.signal(signal.SIGTERM)
        queue.await_exit(worker)
        self.assertEqual((worker.jobs("started"), worker.jobs("finished")), ([running], [running]))
        job = queue.job(waiting)
        self.assertEqual((job["state"], job["attempts"]), ("ready", 0), queue.name)

    def test_each_job_runs_once_through_restarts_of_the_workers(self) -> None:
        def step(queue: Queue) -> None:
            self.check_last_job(queue)
            # These signals arrive at any point of the loop, also while a job is on its way.
            queue.add(*[0] * 100, 1, *[0] * 100, 1, *[0] * 100, 1, 1, 1, 1, 1)
            for _ in range(5):
                worker = queue.start_worker()
                worker.wait_until(lambda worker=worker: worker.jobs("started"), pause_s=0.002)
                worker.signal(signal.SIGTERM)
                queue.await_exit(worker)
            idle = queue.start_worker()
            queue.add(0)
            queue.check_each_ran_once()
            idle.signal(signal.SIGTERM)
            queue.await_exit(idle, timeout_s=IDLE_STOP_S.get(queue.name, 0) + SLACK_S)

        each(self.queues(self.nodes(), "--max-attempts", 1), step)

    def test_job_of_a_killed_worker_returns_within_30_seconds(self) -> None:
        def step(queue: Queue) -> None:
            workers = [queue.start_worker(), queue.start_worker()]
            [job] = queue.add(LONG_S)
            victim = queue.await_started(job)
            victim.signal(signal.SIGSTOP)  # It must not finish while the test looks.
            queue.await_extension(job)
            victim.kill()
            workers.remove(victim)
            workers[0].wait_until(lambda: job in workers[0].jobs("started"), "the job to return",
                                  timeout_s=30 + 1.25 * BACKOFF_S + SLACK_S)
            queue.check_none_lost()

        each(self.queues(self.nodes()), step)

    def test_job_that_always_fails_is_buried_and_blocks_no_other(self) -> None:
        def step(queue: Queue) -> None:
            poison, *others = queue.add("poison", 0, 0, 0)
            worker = queue.start_worker()
            queue.check_none_lost(buried=[poison])
            starts = worker.jobs("started")
            self.assertEqual(sorted(starts), sorted([poison] * 3 + others))
            self.assertEqual(starts[:2], [poison, others[0]])
            job = queue.job(poison)
            self.assertEqual((job["state"], job["failures"]), ("buried", 3))
            self.assertTrue(job["failure_records"][-1]["message"], job)

        each(self.queues(self.nodes(), "--max-attempts", 3), step)

    def test_unread_jobs_reach_a_worker_whose_node_restarts(self) -> None:
        def begin(queue: Queue) -> None:
            queue.start_worker().await_started(*queue.add(0))
            queue.await_counts(total_deleted=1)

        def fill(queue: Queue) -> None:
            queue.workers[0].signal(signal.SIGSTOP)
            # Together they exceed HTTP/2's first window, and the 16 messages that Node.js buffers.
            for _ in range(32):  # One at a time, for separate responses.
                queue.enqueue(0, attributes={"padding": "x" * 15_000})
            self.assertGreater(len(queue.reserved()), 1, f"{queue.name} has no unread job")

        nodes = self.nodes(1)
        queues = self.queues(nodes, "--max-attempts", 1, lease_s=8, languages=builds.WITH_SLOTS,
                             QUEUE_SLOTS="32")
        each(queues, begin)
        # The node holds back jobs after 10 s of silence, so each worker gets one just before.
        each(queues, lambda queue: queue.await_started(*queue.enqueue(0)))
        each(queues, lambda queue: queue.await_counts(total_deleted=2))
        each(queues, fill)
        nodes[0].restart()
        each(queues, lambda queue: queue.workers[0].signal(signal.SIGCONT))
        each(queues, Queue.check_each_ran_once)

    def test_new_call_takes_over_the_jobs_and_their_slots(self) -> None:
        def begin(queue: Queue) -> None:
            queue.start_worker()
            for job in queue.enqueue(*[25] * 3, *[0] * 3)[:3]:
                queue.await_started(job)

        def end(queue: Queue) -> None:
            queue.await_node()
            time.sleep(1)  # For jobs that it should not get.
            self.assertLessEqual(len(queue.reserved()), 3, queue.name)
            queue.check_each_ran_once()
            self.assertEqual(queue.workers[0].most_at_once(), 3, queue.name)

        nodes = self.nodes(1)
        queues = self.queues(nodes, languages=builds.WITH_SLOTS, QUEUE_SLOTS="3")
        each(queues, begin)
        nodes[0].restart().wait_ready()
        each(queues, end)

    def test_only_a_worker_with_jobs_waits_for_a_node_before_it_stops(self) -> None:
        def begin(queue: Queue) -> None:
            queue.start_worker().await_started(*queue.enqueue(LEASE_S))
            queue.workers[0].signal(signal.SIGSTOP)  # It must not finish before the node stops.
            queue.start_worker().await_started(*queue.enqueue(0))
            queue.await_counts(total_deleted=1)

        def stop(queue: Queue) -> None:
            queue.workers[0].signal(signal.SIGCONT)
            never_connected = queue.start_worker()
            never_connected.wait_until(never_connected.fail_overs)
            for worker in queue.workers:
                worker.signal(signal.SIGTERM)
            busy, *idle = queue.workers
            for worker in idle:
                queue.await_exit(worker, timeout_s=30)
            busy.wait_until(lambda: busy.jobs("finished"))
            before = busy.fail_overs()
            busy.wait_until(lambda: busy.fail_overs() > before + 3, "gRPC's retries to give up")

        def end(queue: Queue) -> None:
            queue.await_exit(queue.workers[0])
            queue.check_each_ran_once()

        nodes = self.nodes(1)
        queues = self.queues(nodes, lease_s=60)
        each(queues, begin)
        nodes[0].stop()
        each(queues, stop)
        nodes[0].start().wait_ready()
        each(queues, end)

    def test_worker_accepts_a_large_job(self) -> None:
        for queue in self.queues(self.nodes(1, max_body_bytes="32MiB"), "--max-attempts", 1,
                                 lease_s=60):
            # Some handlers fail with this body, so it only has to arrive.
            large, small = queue.enqueue("0" + " " * (20 << 20)) + queue.enqueue(0)
            worker = queue.start_worker()
            queue.await_counts(ready=0, reserved=0)
            self.assertEqual((worker.jobs("started"), worker.fail_overs()), ([large, small], 0))
            worker.kill()

    def test_programs_use_a_list_of_host_names_with_tls(self) -> None:
        def step(queue: Queue) -> None:
            queue.start_worker()
            queue.add(0, 0, 0)
            queue.check_each_ran_once()

        nodes = self.nodes(tls=True)
        names = ",".join(node.address.replace(ports.HOST, "localhost") for node in nodes)
        queues = self.queues(nodes, QUEUE_NODES=names, QUEUE_CA=nodes[0].client_env["HOLDFAST_CA"])
        nodes[0].kill()
        each(queues, step)

    def behind_proxies(self, kind: type[FaultyProxy]) -> list[tuple[Queue, FaultyProxy]]:
        nodes = self.nodes()
        pairs = [(queue, self.enterContext(contextlib.closing(kind(nodes[0].address))))
                 for queue in self.queues(nodes)]
        for queue, proxy in pairs:
            queue.environment["QUEUE_NODES"] = proxy.endpoints
        return pairs

    def test_programs_outlast_a_proxy_that_responds_by_itself(self) -> None:
        def step(queue: Queue) -> None:
            # The node executes each of these Enqueue calls, so the dedup key must work.
            proxies[queue].fail(*FAULTS, "503")
            programs = [queue.start_producer(0), queue.start_worker()]
            met = proxies[queue].faults_met
            programs[0].wait_until(lambda: met["Enqueue"] > len(FAULTS))
            programs[1].wait_until(lambda: met["Reserve"] > len(FAULTS))
            proxies[queue].heal()
            self.assertEqual(programs[0].wait(), 0)
            queue.check_each_ran_once()

            worker = queue.await_started(*queue.add(LONG_S))
            proxies[queue].fail("401", "403", "404", "page", "503", keep_streams=True)
            worker.wait_until(lambda: met["Delete"] > 10)
            proxies[queue].heal()
            queue.check_each_ran_once()

        proxies = dict(self.behind_proxies(HealthyProxy))
        each(proxies, step)

    def test_worker_goes_on_after_a_late_delete(self) -> None:
        def step(queue: Queue) -> None:
            worker = queue.start_worker()
            [job] = queue.add(LONG_S)
            worker.await_started(job)
            proxies[queue].fail("503")  # It also cuts the call, so the job returns.
            [taken] = queue.ask("reserve", queue.name, "--wait", "60s", "--lease", "1h")
            self.assertEqual(str(taken["id"]), job)
            proxies[queue].heal()
            worker.await_started(*queue.add(0))
            worker.wait_until(worker.was_late)

        proxies = dict(self.behind_proxies(FaultyProxy))
        each(proxies, step)

    def check_proxy(self, program: str) -> None:
        def check_rejections(queue: Queue) -> None:
            for token, message in (("wrong", "token"), (stranger, "permission")):
                for rejected in (queue.start_worker(QUEUE_TOKEN=token),
                                 queue.start_producer(0, QUEUE_TOKEN=token)):
                    self.assertGreater(rejected.wait(), 0)
                    self.assertIn(message, rejected.output().lower())
                    self.assertEqual(rejected.fail_overs(), 0, rejected.output())
            queue.workers.clear()  # Later checks expect no rejection.

        cluster = self.enterContext(ProxiedCluster())
        cluster.start(lab.HOLDFAST)
        proxy = Proxy(program, cluster)
        stranger = cluster.create_token("stranger", "enqueue:other,work:other")
        queues = self.queues(cluster.nodes, "--max-attempts", 1, QUEUE_CA=str(cluster.ca),
                             QUEUE_NODES=proxy.grpc.replace("127.0.0.1", "localhost"),
                             QUEUE_TOKEN=cluster.create_token("examples", "enqueue:*,work:*"))
        each(queues, check_rejections)
        each(queues, self.check_last_job)
        self.check_rolling_restart(cluster.nodes, queues)

    def test_each_job_runs_once_behind_nginx(self) -> None:
        self.check_proxy("nginx")

    def test_each_job_runs_once_behind_envoy(self) -> None:
        folder = run("tools/envoy", timeout_s=1800).stdout.strip()
        os.environ["PATH"] += f":{folder}"
        self.check_proxy("envoy")
