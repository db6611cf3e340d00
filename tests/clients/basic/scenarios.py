"""What the examples must survive. Each test has one cluster, and runs all languages at once."""

import concurrent.futures
import contextlib
import os
import signal
import unittest
from collections.abc import Callable, Iterable, Sequence
from typing import Any

import grpc

from tests.api.contract.stubs import v1
from tests.api.proxy.proxied_cluster import ProxiedCluster, Proxy
from tests.clients.basic import builds
from tests.clients.basic.queues import Program, Queue
from tests.clients.faulty_proxy import FAULTS, FaultyProxy
from tests.harness.cluster import Cluster
from tests.harness.node import Node
from tests.harness.process import run
from tests.harness.regions import Regions
from tests.harness.wait import PATIENCE_S

# `run` sets these.
HOLDFAST = ""
EXAMPLES: list[builds.Example] = []

# A node has half of the lease to extend it, which must be enough on a busy machine.
LEASE_S = 3
LONG_S = 3 * LEASE_S
BACKOFF_S = 1
# For a hand-out and a line of output on a busy machine.
SLACK_S = 4


def each(queues: Iterable[Queue], step: Callable[[Queue], Any]) -> list[Any]:
    """Runs a step for all queues at once. Returns the results, or reports every failure."""
    with concurrent.futures.ThreadPoolExecutor(len(EXAMPLES)) as pool:
        futures = {queue.name: pool.submit(step, queue) for queue in queues}
    errors = {name: error for name, future in futures.items() if (error := future.exception())}
    if errors:
        raise ExceptionGroup(f"failed in {', '.join(errors)}", list(errors.values()))
    return [future.result() for future in futures.values()]


def start_together(queues: Sequence[Queue], *bodies: object) -> None:
    """Adds jobs to each queue, and starts the first ones together, however slow a producer is."""
    def add(queue: Queue) -> str:
        queue.ask("pause", queue.name)
        return queue.add(*bodies)[0]

    first = dict(zip(queues, each(queues, add), strict=True))
    each(queues, lambda queue: queue.ask("resume", queue.name))
    each(queues, lambda queue: queue.await_started(first[queue]))


def await_extension(queue: Queue, worker: Program, job: str) -> None:
    """Waits until the node has extended the job's lease to the longest run time."""
    worker.wait_until(lambda: "m" in queue.job(job)["lease_remaining"].removesuffix("ms"),
                      f"the extension of job {job}", pause_s=0.5)


class Examples(unittest.TestCase):
    def queues(self, nodes: Sequence[Node], *options: object, lease_s: int = LEASE_S,
               examples: Sequence[builds.Example] = EXAMPLES, **variables: str) -> list[Queue]:
        """A queue for each language. Its programs start at the first node."""
        def ask(*arguments: object) -> Any:
            # The tests harm the first node, so ask the others.
            endpoints = ",".join(node.address for node in nodes[:0:-1])
            return nodes[0].ask(*arguments, "--endpoint", endpoints, "--timeout", PATIENCE_S)

        environment = {"QUEUE_NODES": ",".join(node.address for node in nodes), **variables}
        options = ("--default-lease", f"{lease_s}s", "--backoff-min", f"{BACKOFF_S}s",
                   "--backoff-multiplier", 100, *options)
        return [self.enterContext(Queue(example, ask, environment, *options))
                for example in examples]

    def nodes(self) -> list[Node]:
        return self.enterContext(Cluster(HOLDFAST, shards=3)).nodes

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
            queue.start_worker()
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
            first, second = queue.start_worker(), queue.start_worker()
            queue.add(35)
            queue.check_each_ran_once()
            self.assertEqual(first.fail_overs() + second.fail_overs(), 0)

        def end(queue: Queue) -> None:
            # These connect only after the freeze.
            queue.start_worker()
            queue.add(0, 0)
            for worker in queue.workers:
                worker.wait_until(worker.fail_overs, "a worker to leave", timeout_s=60)
            queue.check_none_lost()

        nodes = self.nodes()
        queues = self.queues(nodes, lease_s=12)
        each(queues, begin)
        start_together(queues, LONG_S)
        nodes[0].signal(signal.SIGSTOP)
        each(queues, end)

    def test_workers_leave_a_node_without_a_quorum(self) -> None:
        def begin(queue: Queue) -> None:
            queue.start_worker()
            queue.add(0)
            queue.check_each_ran_once()

        def end(queue: Queue) -> None:
            queue.add(0, 0)
            queue.check_none_lost()

        regions = self.enterContext(Regions(HOLDFAST, ("west", "east", "east"), round_trip_s=0,
                                            shards=3))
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
            queue.await_exit(idle, timeout_s=SLACK_S)

        each(self.queues(self.nodes(), "--max-attempts", 1), step)

    def test_job_of_a_killed_worker_returns_within_30_seconds(self) -> None:
        def step(queue: Queue) -> None:
            workers = [queue.start_worker(), queue.start_worker()]
            [job] = queue.add(LONG_S)
            victim = queue.await_started(job)
            victim.signal(signal.SIGSTOP)  # It must not finish while the test looks.
            await_extension(queue, victim, job)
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
        # Together they exceed HTTP/2's first window, and the 16 messages that Node.js buffers.
        unread = [{"body": b"0", "attributes": {"padding": "x" * 15_000}}] * (builds.SLOTS - 1)

        def begin(queue: Queue) -> None:
            queue.start_worker().await_started(*queue.add(0))
            queue.await_counts(total_deleted=1)

        def fill(queue: Queue) -> None:
            for job in [{"body": b"24"}, *unread]:  # One at a time, for separate responses.
                stub.Enqueue(v1.EnqueueRequest(queue=queue.name, jobs=[job]), timeout=PATIENCE_S)

        def check(queue: Queue) -> None:
            queue.await_counts(total_deleted=1 + builds.SLOTS)
            starts = queue.workers[0].jobs("started")
            self.assertEqual((len(starts), len(set(starts))), (1 + builds.SLOTS,) * 2)

        examples = [builds.build(example.language, more_slots=True) for example in EXAMPLES]
        nodes = self.nodes()
        queues = self.queues(nodes, "--max-attempts", 1, lease_s=8, examples=examples)
        stub = v1.HoldfastStub(self.enterContext(grpc.insecure_channel(nodes[1].address)))
        each(queues, begin)
        each(queues, fill)
        for queue in queues:
            self.assertGreater(queue.counts()["reserved"], 1, f"{queue.name} has no unread job")
        nodes[0].restart()
        each(queues, check)

    def behind_faulty_proxies(self) -> list[tuple[Queue, FaultyProxy]]:
        nodes = self.nodes()
        pairs = [(queue, self.enterContext(contextlib.closing(FaultyProxy(nodes[0].address))))
                 for queue in self.queues(nodes)]
        for queue, proxy in pairs:
            queue.environment["QUEUE_NODES"] = proxy.endpoints
        return pairs

    def test_programs_outlast_a_proxy_that_responds_by_itself(self) -> None:
        def step(queue: Queue) -> None:
            # The node executes each of these Enqueue calls, so the dedup key must work.
            proxies[queue].fail(*FAULTS, "503")
            programs = [queue.start_producer(0), queue.start_worker()]
            for program in programs:
                program.wait_until(lambda program=program: program.fail_overs() > len(FAULTS))
            proxies[queue].heal()
            self.assertEqual(programs[0].wait(), 0)
            queue.check_each_ran_once()

            worker = queue.await_started(*queue.add(LONG_S))
            before = worker.fail_overs()
            proxies[queue].fail("401", "403", "404", "page", "503", keep_streams=True)
            worker.wait_until(lambda: worker.fail_overs() > before + 4)
            proxies[queue].heal()
            queue.check_each_ran_once()

        proxies = dict(self.behind_faulty_proxies())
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
            self.assertIn("too late", worker.output())

        proxies = dict(self.behind_faulty_proxies())
        each(proxies, step)

    def check_proxy(self, program: str) -> None:
        def check_rejections(queue: Queue) -> None:
            for token, message in (("wrong", "token"), (stranger, "permission")):
                for rejected in (queue.start_worker(QUEUE_TOKEN=token),
                                 queue.start_producer(0, QUEUE_TOKEN=token)):
                    self.assertGreater(rejected.wait(), 0)
                    self.assertIn(message, rejected.output().lower())
                    self.assertEqual(rejected.fail_overs(), 0, rejected.output())

        cluster = self.enterContext(ProxiedCluster())
        cluster.start(HOLDFAST)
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
