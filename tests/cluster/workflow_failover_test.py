"""After a failover, a workflow ends or a problem resumes it: workflow_failover_test.py HOLDFAST

The workers use this checkout's Python library.
"""

import json
import pathlib
import random
import re
import shlex
import shutil
import sys
import time
import unittest
from typing import Any

import grpc

from tests.api.contract.calls import HOUR, Caller
from tests.api.contract.nodes import Node
from tests.api.contract.stubs import v1
from tests.harness.ports import ANY_PORT
from tests.harness.process import Process, ProcessFailed, run, temporary_folder
from tests.harness.regions import ANY_CODE, Regions
from tests.harness.wait import PATIENCE_S, wait_until

HOLDFAST = sys.argv.pop(1)
# The item N of each pair is a queue of shard N.
PARENTS, LEAVES = ("front-0", "front-1"), ("leaves-b", "leaves-a")
SLOW = "twigs"  # in shard 0
TREES = ("roots", "branches", "trees")
ROOTS_IN_FLIGHT = 20
SKIP_AFTER_S = 5


def build_library(folder: pathlib.Path) -> None:
    """Makes `folder` a PYTHONPATH with the library. Debian has all else that it needs."""
    shutil.copytree("client/python/holdfast_queue", folder / "holdfast_queue")
    proto = pathlib.Path("proto")
    run("protoc", "-Iproto", f"--python_out={folder}", *proto.glob("google/rpc/*.proto"))


def evaluate_tree(number: int, levels: int, result: Any) -> Any:
    """What a sequential run returns if its steps draw the seeds that are in `result`."""
    if levels == 0:
        return number * number
    seed = result["seed"]
    return {"seed": seed, "own": number * number,
            "parts": [evaluate_tree(seed + n, levels - 1, result["parts"][n]) for n in (0, 1)]}


class WorkflowCase(unittest.TestCase):
    library: str
    node: Node  # gets the calls

    @classmethod
    def setUpClass(cls) -> None:
        cls.library = cls.enterClassContext(temporary_folder())
        build_library(pathlib.Path(cls.library))

    def start(self, voters: int, **settings: Any) -> Regions:
        regions = self.enterContext(Regions(HOLDFAST, ["east"] * voters, node_class=Node, shards=2,
                                            listen_http=ANY_PORT, **settings))
        self.node = regions[1]
        return regions

    def start_placed(self) -> Regions:
        """The loss of the nodes 3 and 4 stops shard 1, but not shard 0."""
        regions = self.start(4, replicas=3)
        wait_until(lambda: self.node.ask("cluster", "placement")["placed"], ignore=ProcessFailed)
        for shard, nodes in enumerate(("1,2,3", "2,3,4")):
            wait_until(lambda s=shard, n=nodes: self.node.cli("cluster", "place", s, n),
                       ignore=ProcessFailed)
        self.node.cli("cluster", "placement", "--wait", "--wait-timeout", PATIENCE_S)
        return regions

    def worker(self, *queues: str) -> Process:
        return self.enterContext(Process(
            [sys.executable, "tests/cluster/workflow_failover_worker.py", self.node.address,
             *queues], env={"PYTHONPATH": self.library}))

    @property
    def caller(self) -> Caller:
        return Caller([self.node])

    def add(self, queue: str, kind: str, number: int, /, **data: Any) -> int:
        body = json.dumps({"kind": kind, "number": number, **data}).encode()
        return self.caller.add(queue, body=body, keep_finished=HOUR)

    def add_parent(self, shard: int, number: int, child_queue: str) -> int:
        parent = self.add(PARENTS[shard], "call", number, queue=child_queue)
        self.assertEqual(parent % 2, shard)
        return parent

    def find(self, job_id: int) -> Any:
        """The job or its record, or None."""
        def peek() -> list[Any]:
            try:
                request = v1.PeekRequest(job_id=job_id, with_finished=True)
                return [self.node.stubs[0].Peek(request, timeout=PATIENCE_S).job]
            except grpc.RpcError as error:
                return [None] if error.code() == grpc.StatusCode.NOT_FOUND else []

        return wait_until(peek)[0]

    def has_ended(self, job_id: int) -> bool:
        state = self.caller.peek(job_id).state
        self.assertNotEqual(state, v1.JOB_STATE_BURIED, self.caller.peek(job_id))
        return bool(state == v1.JOB_STATE_FINISHED)

    def result_of(self, job_id: int) -> Any:
        wait_until(lambda: self.has_ended(job_id), f"the end of job {job_id}")
        return json.loads(self.caller.peek(job_id).end.result.value)

    def wait_suspended(self, *jobs: int) -> None:
        """Also waits until their children have arrived, and the sources know it."""
        wait_until(lambda: all(self.caller.peek(job).open_children for job in jobs))
        wait_until(lambda: self.caller.ask("transit", "list") == [])

    def jobs_in(self, *queues: str) -> int:
        return sum(queue["counts"][state] for queue in self.caller.ask("queue", "list")
                   for state in ("ready", "delayed", "reserved", "buried")
                   if queue["name"] in queues)

    def stranded(self) -> dict[str, str]:
        """The message of each workflow_stranded, by queue."""
        problems = wait_until(lambda: [self.caller.ask("problems")], ignore=ProcessFailed)[0]
        return {problem["queue"]: problem["message"] for problem in problems
                if problem["kind"] == "workflow_stranded"}

    def wait_stranded(self, wanted: dict[str, str]) -> dict[str, list[str]]:
        """Waits until each queue's problem has that text. Returns their commands."""
        def messages() -> dict[str, str] | None:
            found = self.stranded()
            self.assertLessEqual(set(found), set(wanted))
            return found if all(wanted[queue] in found.get(queue, "") for queue in wanted) else None

        found = wait_until(messages, str(wanted), timeout_s=2 * PATIENCE_S, pause_s=0.25)
        return {queue: shlex.split(re.findall(r'run "holdfast (.*)"', message)[0])
                for queue, message in found.items()}

    def wait_none_stranded(self) -> None:
        wait_until(lambda: not self.stranded(), timeout_s=2 * PATIENCE_S, pause_s=0.25)

    def back_up(self, path: pathlib.Path) -> None:
        wait_until(lambda: self.node.cli("backup", "create", path, "--timeout", PATIENCE_S),
                   ignore=ProcessFailed)


class Protected(WorkflowCase):
    def load(self, regions: Regions, standby: int, via: int, roots: dict[int, int]) -> None:
        """Adds to `roots` the number of each. Returns amid the work, with the standby protected."""
        running: list[int] = []
        total = len(roots) + ROOTS_IN_FLIGHT + random.randint(5, 25)

        def step() -> bool:
            self.assertEqual(self.stranded(), {})
            running[:] = [root for root in running if not self.has_ended(root)]
            while len(running) < ROOTS_IN_FLIGHT:
                running.append(self.add("roots", "tree", len(roots)))
                roots[running[-1]] = len(roots)
            return len(roots) >= total and regions.is_protected(standby, via)

        wait_until(step, "enough finished workflows", pause_s=0.3)

    def test_each_root_ends_with_the_result_of_a_sequential_run(self) -> None:
        regions, via = self.start(3), 1
        roots: dict[int, int] = {}
        # The second failover begins in a recovered cluster, which searches for stranded jobs.
        for standby, region in (10, "west"), (11, "north"):
            regions.add_standby(standby, region, via=via)
            regions.wait_protected(standby, via)
            worker = self.worker(*TREES)
            self.load(regions, standby, via, roots)
            regions.lose(regions.region_of[via])
            worker.kill()
            self.node, via = regions.fail_over(standby), standby
            kept = [root for root in roots if self.find(root)]
            print(f"kept {len(kept)} of {len(roots)} roots, of which",
                  sum(not self.has_ended(root) for root in kept), "have not ended", flush=True)
            self.assertGreaterEqual(len(kept), 5)
            self.assertEqual(self.stranded(), {})
            with self.worker(*TREES):
                for root in kept:
                    result = self.result_of(root)
                    self.assertEqual(result, evaluate_tree(roots[root], 2, result))
                wait_until(lambda: self.caller.ask("transit", "list") == []
                           and self.jobs_in(*TREES) == 0)

    def test_child_waits_until_the_standby_has_its_parents_steps(self) -> None:
        """Otherwise a replay after a failover takes it for the child of a call with other data."""
        regions = self.start(1)
        regions.add_standby(10)
        regions.wait_protected(10)
        self.worker(PARENTS[0], LEAVES[1])
        self.assertEqual(self.result_of(self.add_parent(0, 2, LEAVES[1])), 4)
        wait_until(lambda: self.caller.ask("transit", "list") == [])
        regions.wait_copied(10)
        regions.wait_protected(10)
        began = time.monotonic()
        regions.silence("west")
        parent = self.add_parent(0, 3, "slow")
        self.assertEqual(self.caller.take("slow").parent_id, parent)
        # The child may leave only when the leader has given up on the standby.
        self.assertGreater(time.monotonic() - began, SKIP_AFTER_S / 2)


class Unprotected(WorkflowCase):
    def add_healthy_workflows(self) -> dict[str, int]:
        """They wait for a slow child, an approval, a buried child and a sleep."""
        roots = {queue: self.add_parent(shard, 9, queue)
                 for shard, queue in ((1, SLOW), (0, "approvals"), (0, "broken"))}
        sleeper = self.add(PARENTS[0], "sleep", 9)
        self.caller.call("Bury", leases=[self.caller.take("broken").lease])
        wait_until(lambda: self.caller.peek(sleeper).state == v1.JOB_STATE_DELAYED)
        self.wait_suspended(*roots.values())
        return roots | {"sleep": sleeper}

    def end_healthy_workflows(self, roots: dict[str, int]) -> None:
        self.worker(SLOW, "broken")
        self.node.cli("jobs", "finish", "--queue", "approvals", "--parent", roots["approvals"],
                      "--step", "only", "--result", 81)
        self.node.cli("jobs", "retry", "--queue", "broken")
        self.caller.call("KickJobs", job_ids=[roots["sleep"]])
        self.assertEqual([self.result_of(root) for root in roots.values()], [81] * 4)

    def fail_over_with_old_shard_1(self, regions: Regions) -> None:
        """The standby, which is cut off, catches up in shard 0 alone."""
        for node in (3, 4):
            regions[node].kill()
        # Node 2 may have led the shard. After a restart it cannot.
        regions[2].kill()
        regions[2].start()
        regions.heal("west")
        regions.wait_copied(10, shards=[0])
        regions.lose("east")
        regions[10].stop()
        report = json.loads(regions.recover(10, "--unsafe", "--fence", "--format", "json").stdout)
        self.assertEqual([(gap["from_shard"], gap["to_shard"]) for gap in report["lost_transfers"]],
                         [(0, 1)])
        self.node = regions[10].start().wait_ready()

    def test_problem_names_the_command_that_resumes_the_parents(self) -> None:
        regions = self.start_placed()
        regions.add_standby(10)
        with self.worker(*PARENTS):
            healthy = self.add_healthy_workflows()
            loses_result = self.add_parent(1, 2, LEAVES[0])
            self.wait_suspended(loses_result)
        loses_suspension = self.add_parent(1, 3, SLOW)
        regions.wait_copied(10)
        regions.cut("west")
        with self.worker(*PARENTS, LEAVES[0]):
            loses_child = self.add_parent(0, 4, LEAVES[1])
            self.assertEqual(self.result_of(loses_result), 4)
            self.wait_suspended(loses_child, loses_suspension)
            # This puts the standby's shard 0 two transfers ahead of their source.
            loses_itself = self.add_parent(1, 5, SLOW)
            self.wait_suspended(loses_itself)
        self.fail_over_with_old_shard_1(regions)
        self.assertIsNone(self.find(loses_itself))

        self.worker(*PARENTS, *LEAVES)
        self.wait_suspended(loses_suspension)
        commands = self.wait_stranded(dict.fromkeys(PARENTS, "has 1 suspended job that waits"))
        wait_until(lambda: 'holdfast_problems{kind="workflow_stranded"} 2\n'
                   in self.node.request("GET", "/metrics")[1])
        for queue, parent in zip(PARENTS, (loses_child, loses_result), strict=True):
            cause = self.node.ask("why", parent, codes=ANY_CODE)["causes"][0]
            self.assertEqual((cause["kind"], shlex.split(cause["command"])[1:]),
                             ("child_missing", commands[queue]))
            self.node.cli(*commands[queue])
        self.assertEqual([self.result_of(loses_child), self.result_of(loses_result)], [16, 4])
        self.wait_none_stranded()

        self.end_healthy_workflows(healthy)
        self.assertEqual(self.result_of(loses_suspension), 9)
        # The child without a parent has run too, and the child that was sent again only once.
        wait_until(lambda: self.caller.ask("transit", "list") == []
                   and self.jobs_in(SLOW, *PARENTS, *LEAVES) == 0)
        self.assertEqual(self.node.ask("queue", "show", SLOW)["counts"]["total_enqueued"], 3)

    def test_problem_appears_after_the_recovery_of_another_shard_and_after_a_restore(self) -> None:
        regions = self.start_placed()
        older, newer, restored = (regions.folder / name for name in ("older", "newer", "restored"))
        self.back_up(older)
        with self.worker(PARENTS[0]):
            # The search needs several pages to pass these.
            healthy = [self.add_parent(0, 0, "approvals") for _ in range(220)]
            self.wait_suspended(*healthy)
            parents = [self.add_parent(0, number, LEAVES[1]) for number in range(12)]
            self.wait_suspended(*parents)
        self.assertEqual(self.stranded(), {})
        for node in (3, 4):
            regions[node].kill()
        regions[2].stop()
        regions.recover(2, "--unsafe", "--shard", 1, "--backup", older, "--grace", 0)
        regions[2].start().wait_ready()
        wanted = {PARENTS[0]: "has 12 suspended jobs that wait"}
        self.wait_stranded(wanted)

        self.back_up(newer)
        regions.lose("east")
        run(self.node.binary, "backup", "restore", newer, "--data-dir", restored)
        self.node = self.enterContext(Node(HOLDFAST, data_dir=restored))
        self.node.cli(*self.wait_stranded(wanted)[PARENTS[0]])
        self.worker(PARENTS[0], LEAVES[1])
        self.assertEqual([self.result_of(parent) for parent in parents], [n * n for n in range(12)])
        self.wait_none_stranded()
        self.wait_suspended(*healthy)
        self.assertEqual(self.jobs_in("approvals"), len(healthy))


if __name__ == "__main__":
    unittest.main()
