"""Results, waits, cancels, reruns and run times through faults: faults_test.py HOLDFAST"""

import glob
import itertools
import pathlib
import signal
import subprocess
import sys
import unittest
from typing import Any

import grpc

from tests.api.contract.calls import DAY_S, HOUR, Caller, begin_wait, lead
from tests.api.contract.nodes import Node, Nodes
from tests.api.contract.streams import Stream
from tests.api.contract.stubs import v1
from tests.api.history.scene import SLACK_S, Scene, seconds, traffic
from tests.harness import overlap
from tests.harness.ports import reserve_address
from tests.harness.process import run, temporary_folder
from tests.harness.wait import PATIENCE_S, wait_until

HOLDFAST = sys.argv.pop(1)


class Faults(unittest.TestCase):
    def setUp(self) -> None:
        self.folder = pathlib.Path(self.enterContext(temporary_folder()))

    def start(self, **settings: Any) -> Node:
        return self.enterContext(Node(HOLDFAST, shards=1, **settings))

    def back_up(self, node: Node) -> None:
        Caller([node]).ask("backup", "create", self.folder / "backup")

    def restore(self, **settings: Any) -> Node:
        data = self.folder / "restored"
        run(HOLDFAST, "backup", "restore", self.folder / "backup", "--data-dir", data)
        return self.start(data_dir=data, **settings)

    def begin(self, node: Node, *words: object) -> "subprocess.Popen[bytes]":
        process = self.enterContext(subprocess.Popen(
            [HOLDFAST, "--endpoint", node.address, f"--timeout={PATIENCE_S}s", *map(str, words)],
            stdout=subprocess.PIPE, stderr=subprocess.PIPE))
        self.addCleanup(process.kill)
        return process

    def test_transfer_stop_and_kill_of_the_leader(self) -> None:
        nodes = self.enterContext(Nodes(HOLDFAST, 3, "--shards=1"))
        caller = Caller(nodes)
        scene = Scene(self, caller, "q")
        lead(nodes[1], 2)
        with traffic(self, caller, "transfer"):
            lead(nodes[0], 1)
        with traffic(self, caller, "stop"):
            nodes[0].stop()
        nodes[0].start().wait_ready()
        lead(nodes[0], 1)
        with traffic(self, caller, "kill"):
            nodes[0].kill()
        scene.check(Caller(nodes.nodes[1:]))
        scene.check_repeated_reserve()

    def settle_during_a_stop(self, node: Node, queue: str) -> list[int]:
        """Returns the jobs' ids, or none if this process has missed the node's deadline."""
        ids = [Caller([node]).add(queue, keep_finished=HOUR) for _ in range(3)]
        subscribe = {"queues": [queue], "credits": 3, "lease": HOUR}
        with Stream(node.stubs[0].Work, v1.WorkRequest(subscribe=subscribe)) as stream:
            deleted, completed, running = (job.lease for job in stream.until_parts("jobs", 3))
            node.signal(signal.SIGTERM)
            stream.until(lambda: any(answer.HasField("drain") for answer in stream.answers))
            stream.send(v1.WorkRequest(settlements=[
                {"delete_jobs": {"leases": [deleted], "results": [{"value": b"d" * 200_000}]}},
                {"complete_job": {"lease": completed, "result": {"value": b"c"}}},
                {"touch_jobs": {"leases": [running], "progress": {"text": "half"}}}]))
            stream.half_close()
            is_in_time = stream.end() is None
        self.assertEqual(node.wait(), 0)
        node.start().wait_ready()
        if not is_in_time:
            return []
        self.assertEqual([(answer.error.code, [item.error.code for item in answer.results])
                          for answer in stream.parts("results")], [(0, [0])] * 3)
        return ids

    def test_a_stopping_node_takes_the_results_of_running_jobs(self) -> None:
        node = self.start()
        caller = Caller([node])
        scene = Scene(self, caller, "q")
        queues = (f"work{number}" for number in itertools.count())
        ids = wait_until(lambda: self.settle_during_a_stop(node, next(queues)))
        jobs = [caller.call("WaitForJob", job_id=job_id).job for job_id in ids]
        self.assertEqual([(job.end.result.value, job.progress.text) for job in jobs],
                         [(b"d" * 200_000, ""), (b"c", ""), (b"", "half")])
        scene.check(caller)
        scene.check_repeated_reserve()

    def test_clock_steps_end_no_record_delay_or_wait(self) -> None:
        clock = self.folder / "clock"
        clock.write_text("+0\n")
        (library,) = glob.glob("/usr/lib/*/faketime/libfaketimeMT.so.1")
        node = self.start(env={
            "LD_PRELOAD": library, "FAKETIME_TIMESTAMP_FILE": str(clock), "FAKETIME_NO_CACHE": "1",
            "FAKETIME_DONT_FAKE_MONOTONIC": "1", "NO_FAKE_STAT": "1"})
        caller = Caller([node])
        scene = Scene(self, caller, "q")
        lease = caller.lease("waited", keep_finished=HOUR)
        waiting = begin_wait(node, lease.job_id)

        def step(offset_s: int) -> None:
            clock.with_suffix(".new").write_text(f"{offset_s:+}\n")
            clock.with_suffix(".new").replace(clock)
            # Under libfaketime, a single answer may show the real time.
            wait_until(lambda: abs(seconds(caller.peek(scene.later[0].id).ready_time)
                                   - scene.tomorrow - offset_s) < SLACK_S)

        for offset_s in (3 * DAY_S, -3 * DAY_S):
            with traffic(self, caller, f"step{offset_s}"):
                step(offset_s)
        caller.call("Delete", leases=[lease], results=[{"value": b"r"}])
        job = waiting.result().job
        self.assertEqual(job.end.result.value, b"r")
        self.assertTrue(0 <= seconds(job.end.time) - seconds(job.start_time) < SLACK_S, job)
        step(0)
        scene.check(caller)

    def test_whole_restore_while_callers_wait(self) -> None:
        old = self.start()
        caller = Caller([old])
        waiter = self.begin(old, "enqueue", "waited", "x", "--wait")
        first = caller.take("waited")
        scene = Scene(self, caller, "q")
        self.back_up(old)
        too_late = self.begin(old, "jobs", "wait", caller.add("lost", keep_finished=HOUR))
        old.kill()
        caller = Caller([self.restore(listen=old.address)])
        # The id of the lost job is not given to another one.
        caller.add("lost", keep_finished=HOUR)
        second = caller.take("waited")
        self.assertEqual(second.id, first.id)
        caller.call("Delete", leases=[second.lease], results=[{"value": b"restored"}])
        self.assertEqual(waiter.communicate(timeout=PATIENCE_S)[0], b"restored")
        too_late.communicate(timeout=PATIENCE_S)
        self.assertEqual((waiter.returncode, too_late.returncode), (0, 3))
        scene.check(caller)

    def test_restore_by_queue_while_a_caller_waits(self) -> None:
        node = self.start()
        caller = Caller([node])
        scene = Scene(self, caller, "q")
        lease = caller.lease("waited", keep_finished=HOUR)
        waiting = begin_wait(node, lease.job_id)
        self.back_up(node)
        for queue in ("q", "q.later"):
            caller.call("DeleteQueue", name=queue)
        caller.ask("backup", "restore", self.folder / "backup", "--queue", "q", "q.later", "waited")
        caller.call("Delete", leases=[lease], results=[{"value": b"r"}])
        self.assertEqual(waiting.result().job.end.result.value, b"r")
        # The copy is back, but neither the cancelled job nor the one that was still running.
        self.assertEqual([len(caller.jobs(queue, v1.JOB_STATE_READY)) for queue in ("q", "waited")],
                         [1, 0])
        delayed = caller.jobs("q.later", v1.JOB_STATE_DELAYED)
        self.assertEqual([round((seconds(job.ready_time) - scene.tomorrow) / 3600)
                          for job in delayed], [0, 0])

    def test_a_learner_answers_waits_until_it_is_cut_off(self) -> None:
        voter, address = self.start(), reserve_address()
        caller = Caller([voter])
        caller.ask("cluster", "add", 2, address, "--learner")
        learner = self.start(node_id=2, listen=address, join=voter.address)

        def finish_while_waiting(lease: Any) -> bool:
            """False if the learner has lost the leader meanwhile, as on an overloaded machine."""
            waiting = begin_wait(learner, lease.job_id)
            caller.call("Delete", leases=[lease], results=[{"value": b"r"}])
            if waiting.code() == grpc.StatusCode.UNAVAILABLE:
                return False
            self.assertEqual(waiting.result().job.end.result.value, b"r")
            return True

        wait_until(lambda: finish_while_waiting(caller.lease("q", keep_finished=HOUR)))
        lease = caller.lease("q", keep_finished=HOUR)
        waiting = begin_wait(learner, lease.job_id)
        # Its connections stay open, and a learner starts no election.
        voter.signal(signal.SIGSTOP)
        self.assertEqual(waiting.code(), grpc.StatusCode.UNAVAILABLE)
        voter.signal(signal.SIGCONT)
        caller.call("Delete", leases=[lease], results=[{"value": b"later"}])
        job = Caller([learner]).call("WaitForJob", job_id=lease.job_id, wait=HOUR).job
        self.assertEqual(job.end.result.value, b"later")


if __name__ == "__main__":
    overlap.main()
