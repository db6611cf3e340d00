"""Workflows through restarts with cold rows, and lost leaders: child_faults_test.py HOLDFAST"""

import os
import sys
import unittest
from typing import Any

from tests.api.contract.calls import HOUR, Caller
from tests.api.contract.nodes import Node, Nodes
from tests.api.contract.stubs import v1
from tests.harness import overlap
from tests.harness.process import temporary_folder
from tests.harness.wait import Failed, wait_until

HOLDFAST = sys.argv.pop(1)


def suspend(caller: Caller, job: Any, queue: str, count: int) -> None:
    caller.call("Complete", lease=job.lease, mode=v1.COMPLETE_MODE_SUSPEND,
                seen_steps=job.step_count,
                children=[{"step": f"{job.step_count}.{n}", "queue": queue, "job": {}}
                          for n in range(count)])


def take(caller: Caller, queue: str, count: int) -> list[Any]:
    jobs: list[Any] = []

    def has_all() -> bool:
        jobs.extend(caller.call("Reserve", queues=[queue], lease=HOUR, wait={"seconds": 1},
                                max_jobs=min(1000, count - len(jobs))).jobs)
        return len(jobs) == count

    wait_until(has_all)
    return jobs


def answer(caller: Caller, children: list[Any]) -> None:
    for first in range(0, len(children), 1000):
        some = children[first:first + 1000]
        results = [{"value": f"{child.parent_id}/{child.step}".encode()} for child in some]
        caller.call("Delete", leases=[child.lease for child in some], results=results)


class ChildFaults(unittest.TestCase):
    def assert_answered(self, caller: Caller, job: Any, calls: int) -> None:
        rows = caller.call("ListSteps", job_id=job.id).steps
        names = [row.name for row in rows if row.kind == v1.STEP_KIND_CALL]
        self.assertEqual(len(names), calls)
        self.assertCountEqual(
            [(row.name, row.result.value.decode()) for row in rows if row.kind == v1.STEP_KIND_END],
            [(name, f"{job.id}/{name}") for name in names])

    def test_parents_and_children_on_disk_find_each_other_after_a_crash(self) -> None:
        count = 2000
        nodes = self.enterContext(Nodes(HOLDFAST, 1, "--shards=2", "--max-hot-jobs=1000"))
        caller = Caller(nodes)

        def restart() -> None:
            nodes[0].kill()
            nodes[0].start().wait_ready().restart().wait_ready()

        def counts(queue: str) -> Any:
            return caller.call("GetQueue", name=queue).counts

        caller.add("roots")
        root = caller.take("roots")
        suspend(caller, root, "middle", 1)
        middle = caller.take("middle")
        for _ in range(count // 1000):
            caller.call("Enqueue", queue="parents", jobs=[{}] * 1000)
        parents = take(caller, "parents", count)
        for parent in parents:
            suspend(caller, parent, "children", 2)
        suspend(caller, middle, "children", 1000)
        restart()
        wait_until(lambda: counts("children").ready == 2 * count + 1000)
        self.assertEqual(counts("parents").suspended, count)
        restart()
        caller.call("DeleteJobs", job_ids=[root.id, parents[-2].id])
        last = {"queue": "children", "parent_id": parents[-1].id, "step": "0.1"}
        caller.call("FinishJob", key=last, result={"value": b"%d/0.1" % parents[-1].id})
        restart()
        wait_until(lambda: counts("children").ready == 2 * count - 3)
        answer(caller, take(caller, "children", 2 * count - 3))
        restart()
        resumed = take(caller, "parents", count - 1)
        self.assertEqual({(job.step_count, job.open_children) for job in resumed}, {(4, 0)})
        for job in resumed[::100] + resumed[-1:]:
            self.assert_answered(caller, job, 2)
        for job in resumed:
            suspend(caller, job, "children", 1)
        restart()
        caller.call("DeleteQueue", name="parents")
        restart()
        wait_until(lambda: counts("children").total_enqueued == 3 * count + 999
                   and counts("children").bytes == counts("children").ready == 0)

    def test_a_cleanup_waits_for_a_child_until_a_kick_or_for_a_day(self) -> None:
        folder = self.enterContext(temporary_folder())
        os.mkfifo(f"{folder}/in")
        node = Node(HOLDFAST, "--test-clock", folder=folder,
                    prefix=("sh", "-c", 'exec "$@" <"$0/in" >"$0/out"', folder))
        self.addCleanup(node.close)
        clock = self.enterContext((node.folder / "in").open("w"))
        caller = Caller([node.wait_ready()])
        node.cli("queue", "set", "children", "--cancel", "wait")

        def abort() -> Any:
            caller.add("roots")
            root = caller.take("roots")
            caller.call("AddSteps", lease=root.lease,
                        children=[{"step": "a", "queue": "children", "job": {}}],
                        steps=[{"kind": v1.STEP_KIND_ON_ABORT, "name": "on_abort",
                                "on_abort": {"queue": "undos", "job": {}}}])
            child = caller.take("children")
            caller.call("Touch", leases=[child.lease], lease={"seconds": 500_000})
            caller.call("DeleteJobs", job_ids=[root.id], cancel_reserved=True)
            with self.assertRaisesRegex(Failed, "JOB_NOT_FOUND"):  # this ends the cancelled job
                caller.call("Release", leases=[root.lease])
            return root

        kicked, root = abort(), abort()

        def advance(hours: int) -> None:
            before = (node.folder / "out").read_text()
            print("advance", hours * 3_600_000_000, file=clock, flush=True)
            wait_until(lambda: (node.folder / "out").read_text() != before)
            caller.add("roots")  # the leader looks at the time after each command

        advance(23)
        command = f"holdfast jobs kick {kicked.id}"
        wait_until(lambda: command in str(node.ask("problems")))
        self.assertIn(command, str(node.ask("why", kicked.id)))
        node.cli(*command.split()[1:])
        caller.call("Delete", leases=[caller.take("undos").lease])
        advance(2)
        waited = caller.take("undos").create_time.seconds - root.create_time.seconds
        self.assertEqual(round(waited / 3600), 25)

    def test_each_child_and_result_arrives_once_while_nodes_are_killed(self) -> None:
        nodes = self.enterContext(Nodes(HOLDFAST, 3, "--shards=2"))
        caller = Caller(nodes)
        caller.add("parents")
        job = caller.take("parents")
        for number, node in enumerate(nodes):
            suspend(caller, job, f"children{number}", 100)
            node.kill()
            children = take(caller, f"children{number}", 100)
            node.start().wait_ready()
            answer(caller, children)
            nodes[number - 1].kill()
            job = caller.take("parents")
            self.assert_answered(caller, job, 100 * (number + 1))
            self.assertEqual(caller.jobs(f"children{number}", v1.JOB_STATE_READY), [])
            nodes[number - 1].start().wait_ready()


if __name__ == "__main__":
    overlap.main()
