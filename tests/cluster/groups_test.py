"""Groups keep their turns and their waits through faults: groups_test.py HOLDFAST"""

import collections
import datetime
import glob
import pathlib
import sys
import time
import unittest
from typing import Any

from tests.api.contract.calls import DAY_S, HOUR, Caller, lead
from tests.api.contract.nodes import Node, Nodes
from tests.api.contract.stubs import v1
from tests.harness import overlap
from tests.harness.ports import reserve_address
from tests.harness.process import temporary_folder
from tests.harness.wait import PATIENCE_S

HOLDFAST = sys.argv.pop(1)
QUEUE = "q"
FLAGS = ("--shards=1", "--max-hot-jobs=1000")
GROUPS = 1500  # More than fit in memory.
BURST = 2


class GroupsTest(unittest.TestCase):
    node: Node  # gets the calls

    def call(self, method: str, **fields: Any) -> Any:
        return Caller([self.node]).call(method, **fields)

    def configure(self, **options: Any) -> None:
        self.call("UpdateQueue", queue={"name": QUEUE, **options},
                  update_mask={"paths": list(options)})

    def enqueue(self, groups: list[str]) -> list[int]:
        answer = self.call("Enqueue", queue=QUEUE, jobs=[{"group": name} for name in groups])
        return [result.job_id for result in answer.results]

    def reserve(self, jobs: int = 1, wait_s: int = 0) -> list[Any]:
        return list(self.call("Reserve", queues=[QUEUE], max_jobs=jobs, lease=HOUR,
                              wait={"seconds": wait_s}).jobs)


class Faults(GroupsTest):
    """One group waits for each reason, and many others are in the middle of a round of turns."""

    def fill(self, node: Node) -> None:
        self.node = node
        self.configure(group_max_reserved=1, group_failure=v1.GROUP_FAILURE_STOP,
                       group_max_rate={"jobs": 1, "period": {"seconds": DAY_S}, "burst": BURST})
        self.enqueue(["rate"] * (BURST + 1))
        for _ in range(BURST):
            self.call("Delete", leases=[self.reserve()[0].lease])
        self.enqueue(["limit", "hold", "retry", "buried"] * 2)
        self.running, self.held, retried, buried = self.reserve(4)
        self.call("Release", leases=[self.held.lease], hold_group=HOUR)
        self.call("Release", leases=[retried.lease], mode=v1.RELEASE_MODE_FAIL, delay=HOUR)
        self.call("Bury", leases=[buried.lease])
        self.waits = {"rate": (v1.GROUP_WAIT_RATE, 0), "hold": (v1.GROUP_WAIT_HOLD, 0),
                      "limit": (v1.GROUP_WAIT_LIMIT, self.running.id),
                      "retry": (v1.GROUP_WAIT_RETRY, retried.id),
                      "buried": (v1.GROUP_WAIT_BURIED, buried.id)}
        # The ids of each group's jobs, in the order of turns. It is not that of names or of ids.
        self.turns: collections.deque[list[int]] = collections.deque()
        for first in range(0, GROUPS, 500):
            names = [f"g{number * 7 % GROUPS}" for number in range(first, first + 500)]
            ids = self.enqueue([name for name in names for _ in range(2)])
            self.turns.extend(ids[index:index + 2] for index in range(0, len(ids), 2))
        self.take_turns(100)

    def take_turns(self, count: int) -> None:
        while count > 0 and self.turns:
            jobs = self.reserve(min(count, 500))
            self.assertTrue(jobs)
            groups = [self.turns.popleft() for _ in jobs]
            self.assertEqual([job.id for job in jobs], [ids.pop(0) for ids in groups])
            self.turns.extend(ids for ids in groups if ids)
            self.call("Delete", leases=[job.lease for job in jobs])
            count -= len(jobs)

    def check_everything_survived(self, node: Node) -> None:
        self.node = node
        waiting = self.call("ListGroups", queue=QUEUE, only_waiting=True).groups
        self.assertEqual({one.name: (one.wait, one.holding_job_id) for one in waiting
                          if not one.name.startswith("g")}, self.waits)
        self.take_turns(2 * GROUPS)
        self.assertEqual(self.reserve(), [])
        self.call("Delete", leases=[self.running.lease])
        self.assertEqual([job.group for job in self.reserve(10)], ["limit"])
        self.call("ResumeQueue", queue=QUEUE)
        self.assertEqual([job.id for job in self.reserve(10, PATIENCE_S // 2)], [self.held.id])

    def test_transfer_stop_and_kill_of_the_leader(self) -> None:
        nodes = self.enterContext(Nodes(HOLDFAST, 3, *FLAGS))
        lead(nodes[0], 1)
        self.fill(nodes[2])
        lead(nodes[1], 2)
        self.take_turns(100)
        nodes[1].stop()
        self.take_turns(100)
        nodes[1].start().wait_ready()
        lead(nodes[0], 1)
        nodes[0].kill()
        self.check_everything_survived(nodes[2])

    def test_restart_and_crash_with_cold_groups(self) -> None:
        node = self.enterContext(Node(HOLDFAST, *FLAGS))
        self.fill(node)
        # A stop flushes, so the groups are only on disk. The crash then replays changes to them.
        node.restart().wait_ready()
        self.take_turns(100)
        node.kill()
        self.check_everything_survived(node.start().wait_ready())

    def test_replica_that_caught_up_by_snapshot_leads(self) -> None:
        node = self.enterContext(Node(HOLDFAST, *FLAGS))
        self.fill(node)
        # The last flush cuts the log, so a new member needs the state.
        node.restart().wait_ready()
        address = reserve_address()
        node.cli("cluster", "add", 2, address)
        other = self.enterContext(Node(HOLDFAST, *FLAGS, node_id=2, listen=address,
                                       join=node.address))
        lead(other, 2)
        self.check_everything_survived(other)


class ClockSteps(GroupsTest):
    def test_hold_and_rate_last_as_long_as_they_say(self) -> None:
        length = {"seconds": 2}
        clock = pathlib.Path(self.enterContext(temporary_folder()), "clock")
        clock.write_text("+0\n")
        (library,) = glob.glob("/usr/lib/*/faketime/libfaketimeMT.so.1")
        self.node = self.enterContext(Node(HOLDFAST, *FLAGS, env={
            "LD_PRELOAD": library, "FAKETIME_TIMESTAMP_FILE": str(clock), "FAKETIME_NO_CACHE": "1",
            "FAKETIME_DONT_FAKE_MONOTONIC": "1", "NO_FAKE_STAT": "1"}))
        self.configure(group_max_rate={"jobs": 1, "period": length, "burst": 2})
        for step_s in (DAY_S, -DAY_S):
            # After these hand-outs, one group has no token, and the other has one but is on hold.
            begin = time.monotonic()
            self.enqueue([f"hold{step_s}"] + [f"rate{step_s}"] * 3)
            held = self.reserve()[0]
            self.assertEqual(len(self.reserve() + self.reserve()), 2)
            self.call("Release", leases=[held.lease], hold_group=length)
            clock.with_suffix(".new").write_text(f"{step_s:+}\n")
            clock.with_suffix(".new").replace(clock)
            for _ in range(2):
                (job,) = self.reserve(wait_s=PATIENCE_S // 2)
                # A bucket has 50 ms of slack.
                self.assertGreater(time.monotonic() - begin, length["seconds"] - 0.1, job.group)
            shown = job.lease_expire_time.ToDatetime(datetime.UTC).timestamp()
            self.assertAlmostEqual(shown, time.time() + step_s, delta=DAY_S / 4)


if __name__ == "__main__":
    overlap.main()
