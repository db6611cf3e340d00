"""The examples where a call cannot take jobs over: at 0.5.0, and before `cluster upgrade`."""

import pathlib
import signal

from tests.clients.basic import builds, lab
from tests.clients.basic.lab import Lab, each
from tests.clients.basic.queues import Queue
from tests.clients.released.builds import server
from tests.harness.node import Node
from tests.harness.process import temporary_folder

RELEASE_0_5_0 = "77bc0dfb"
SLOTS = 2


class OlderLevels(Lab):
    def check_stop(self, queue: Queue) -> None:
        """The job outlasts the 30 s after a cancel, so the worker must keep its call open."""
        running, *waiting = queue.enqueue(35, 0, 0)
        worker = queue.start_worker()
        worker.await_started(running)
        worker.signal(signal.SIGTERM)
        queue.await_exit(worker)
        self.assertEqual((worker.jobs("started"), worker.jobs("finished")), ([running], [running]))
        counts = queue.counts()
        self.assertEqual((counts["ready"], counts["total_timeouts"]), (len(waiting), 0), counts)

    def test_examples_work_at_0_5_0_and_through_an_upgrade(self) -> None:
        def begin(queue: Queue) -> None:
            queue.start_worker(QUEUE_SLOTS=str(SLOTS))
            queue.await_started(queue.add(*[lab.LONG_S] * SLOTS, *[1] * SLOTS)[0])

        def end(queue: Queue) -> None:
            queue.check_each_ran_once()
            worker = queue.workers[-1]
            slots = SLOTS if queue.name in builds.WITH_SLOTS else 1
            self.assertEqual(worker.most_at_once(), slots, queue.name)
            worker.signal(signal.SIGTERM)
            queue.await_exit(worker)

        folder = pathlib.Path(self.enterContext(temporary_folder()))
        node = self.enterContext(Node(server(RELEASE_0_5_0, folder), shards=3))
        queues = self.queues([node], lease_s=10)
        # The first round begins at 0.5.0, and the second one at this version with level 9.
        for _ in range(2):
            each(queues, self.check_stop)
            each(queues, begin)
            node.binary = lab.HOLDFAST
            node.restart().wait_ready()
            each(queues, end)
        each(queues, begin)
        node.cli("cluster", "upgrade")
        each(queues, end)
