"""A worker with slots in production: deployments, a rolling restart, and kills of its node."""

import collections
import concurrent.futures
import contextlib
import random
import signal
import threading
from collections.abc import Callable, Iterator, Sequence

import grpc

from tests.api.contract.stubs import v1
from tests.clients.basic.lab import Lab, each
from tests.clients.basic.queues import Program, Queue
from tests.harness.node import Node
from tests.harness.wait import wait_until

LANGUAGES = ("python", "go", "node")
SLOTS = 8
DEPLOYMENTS = 50
KILLS = 10
# A job may have only half of it left when its node dies. An election and a takeover must fit in.
LEASE_S = 12


@contextlib.contextmanager
def watching_reserved(queue: Queue) -> Iterator[list[int]]:
    """Collects the queue's number of reserved jobs, about ten times a second."""
    def watch() -> None:
        while not done.wait(0.1):
            with contextlib.suppress(grpc.RpcError):
                found = queue.stub.GetQueue(v1.GetQueueRequest(name=queue.name), timeout=1)
                samples.append(found.counts.reserved)

    samples: list[int] = []
    done = threading.Event()
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        watcher = pool.submit(watch)
        try:
            yield samples
        finally:
            done.set()
        watcher.result()


def interrupt(node: Node, end: Callable[[Node], None], queues: Sequence[Queue]) -> list[Queue]:
    """Ends a node until its workers have a call elsewhere. Returns the queues of these workers."""
    def await_takeover(queue: Queue) -> None:
        worker = queue.workers[-1]
        worker.wait_until(lambda: worker.fail_overs() > before[queue], "the call to end")
        assert queue.await_node() != node.settings["node_id"], queue.name

    before = {queue: queue.workers[-1].fail_overs() for queue in queues
              if queue.await_node() == node.settings["node_id"]}
    end(node)
    each(before, await_takeover)
    node.start().wait_ready()
    return list(before)


def kill_nodes(nodes: Sequence[Node], queues: Sequence[Queue], times: int,
               prepare: Callable[[Queue], None] = lambda _: None) -> None:
    """Kills nodes until each queue's worker has lost its node this often."""
    kills = collections.Counter({queue: 0 for queue in queues})
    for _ in range(times * len(queues)):
        if left := [queue for queue in queues if kills[queue] < times]:
            each(queues, prepare)
            kills.update(interrupt(nodes[left[0].await_node() - 1], Node.kill, queues))
    assert min(kills.values()) >= times, kills.values()


class Deployments(Lab):
    def setUp(self) -> None:
        self.seed = random.randrange(1 << 32)
        print(f"{self.id()}: seed {self.seed}", flush=True)

    def queues_with_slots(self, nodes: Sequence[Node]) -> list[Queue]:
        return self.queues(nodes, "--keep-finished", "1h", lease_s=LEASE_S, languages=LANGUAGES,
                           QUEUE_SLOTS=str(SLOTS))

    def check_stop(self, queue: Queue, worker: Program) -> None:
        """The worker has finished all its jobs, and has left none behind."""
        def stranded() -> set[str]:
            return (reserved & queue.reserved()) - set(queue.printed("started"))

        queue.await_exit(worker)
        reserved = queue.reserved()
        self.assertCountEqual(worker.jobs("finished"), worker.jobs("started"), queue.name)
        self.assertFalse(reserved & set(worker.jobs("started")), queue.name)
        # The others may be on their way to the next worker. A stranded one would wait for 30 s.
        wait_until(lambda: not stranded(), f"{queue.name} to start {reserved}", timeout_s=LEASE_S)

    def deploy(self, queue: Queue) -> None:
        """Each signal arrives among quick jobs. The next worker starts while the last one stops."""
        chance = random.Random(self.seed)
        stopping: list[Program] = []
        for number in range(DEPLOYMENTS):
            queue.enqueue(1 if number % 4 else chance.randint(1, 3) * LEASE_S, priority=0)
            queue.enqueue(*[0] * 40)
            worker, jobs = queue.start_worker(), chance.randint(1, 20)
            worker.wait_until(lambda w=worker, n=jobs: len(w.jobs("started")) >= n, pause_s=0.002)
            worker.signal(signal.SIGTERM)
            stopping.append(worker)
            for worker in [worker for worker in stopping if not worker.running()]:
                stopping.remove(worker)
                self.check_stop(queue, worker)
        for worker in stopping:
            self.check_stop(queue, worker)
        self.assertEqual(queue.reserved(), set(), queue.name)

        queue.start_worker()
        queue.check_each_ran_once()
        costs = collections.Counter((job.attempts, job.failures, job.losses)
                                    for job in queue.list_jobs(v1.JOB_STATE_FINISHED))
        self.assertEqual(costs, {(1, 0, 0): len(queue.enqueued)}, queue.name)

    def test_each_job_runs_once_through_deployments_restarts_and_kills(self) -> None:
        def refill(queue: Queue) -> None:
            """Jobs keep waiting, so that a worker would get more than its slots if it could."""
            if (missing := 60 - queue.counts()["ready"]) > 0:
                queue.enqueue(*chance.choices((0, 1, LEASE_S, 3 * LEASE_S), (30, 10, 1, 1),
                                              k=missing))

        chance = random.Random(self.seed)
        nodes = self.nodes()
        queues = self.queues_with_slots(nodes)
        each(queues, self.deploy)
        with contextlib.ExitStack() as stack:
            samples = [stack.enter_context(watching_reserved(queue)) for queue in queues]
            for node in nodes:
                each(queues, refill)
                interrupt(node, Node.stop, queues)
            kill_nodes(nodes, queues, KILLS, refill)
            each(queues, Queue.check_each_ran_once)
        for queue, reserved in zip(queues, samples, strict=True):
            self.assertEqual(max(reserved), SLOTS, queue.name)
            self.assertEqual(max(map(Program.most_at_once, queue.workers)), SLOTS, queue.name)

    def test_jobs_return_within_a_minute_if_the_worker_is_killed_afterwards(self) -> None:
        def fill_a_worker(queue: Queue) -> None:
            # With these leases, the jobs would wait for an hour if nobody watched the worker.
            worker = queue.start_worker()
            for job in queue.enqueue(*[3000] * SLOTS):
                worker.await_started(job)
                queue.await_extension(job)

        def deploy() -> None:
            each(queues, lambda queue: queue.workers[-1].signal(signal.SIGTERM))
            each(queues, fill_a_worker)

        def restart() -> None:
            for node in nodes:
                interrupt(node, Node.stop, queues)

        def kill(queue: Queue) -> None:
            workers = [worker for worker in queue.workers if worker.running()]
            held = {job for worker in workers for job in worker.jobs("started")}
            self.assertEqual((queue.reserved(), len(held)), (held, SLOTS * len(workers)))
            for worker in workers:
                worker.kill()
            wait_until(lambda: not queue.reserved(), f"{queue.name}'s jobs to return",
                       timeout_s=60, pause_s=0.5)
            counts = queue.counts()
            self.assertEqual(counts["ready"] + counts["delayed"], len(held), counts)
            queue.ask("purge", queue.name, "--yes")

        nodes = self.nodes()
        queues = self.queues_with_slots(nodes)
        for event in (deploy, restart, lambda: kill_nodes(nodes, queues, 1)):
            each(queues, fill_a_worker)
            event()
            each(queues, kill)
