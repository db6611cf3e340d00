"""Steps on a Work stream across a failover and a graceful stop: step_faults_test.py HOLDFAST"""

import signal
import sys
import unittest
from typing import Any

from tests.api.contract.calls import HOUR, Caller, lead
from tests.api.contract.nodes import Node, Nodes
from tests.api.contract.streams import Stream
from tests.api.contract.stubs import v1

HOLDFAST = sys.argv.pop(1)
NAMES = [str(n) for n in range(1, 41)]


def addition(job: Any, name: str) -> dict[str, Any]:
    step = {"kind": v1.STEP_KIND_VALUE, "name": name}
    return {"lease": job.lease, "steps": [step], "request_id": f"{job.id}/{name}"}


def send_steps(stream: Stream, job: Any, names: list[str]) -> None:
    for name in names:
        settlement = {"sequence": int(name), "add_steps": addition(job, name)}
        stream.send(v1.WorkRequest(settlements=[settlement]))


def is_stored(result: Any) -> bool:
    return not result.HasField("error") and not result.results[0].HasField("error")


class StepFaults(unittest.TestCase):
    def setUp(self) -> None:
        self.nodes = self.enterContext(Nodes(HOLDFAST, 3, "--shards=1"))
        lead(self.nodes[0], 1)
        self.caller = Caller([self.nodes[1], self.nodes[2]])

    def take(self, node: Node, queue: str) -> tuple[Stream, Any]:
        """Returns a stream to the node, and a new job that it holds."""
        self.caller.add(queue)
        subscribe = {"queues": [queue], "max_held_jobs": 1, "lease": HOUR}
        stream = self.enterContext(Stream(node.stubs[0].Work, v1.WorkRequest(subscribe=subscribe)))
        return stream, stream.until_parts("jobs", 1)[0]

    def stored(self, job: Any) -> list[str]:
        return [row.name for row in self.caller.call("ListSteps", job_id=job.id).steps]

    def assert_repeats_store_the_rest(self, stream: Stream, job: Any) -> None:
        """Repeats every step as a call, as a worker does with those that lack a result."""
        counts = {str(result.sequence): result.step_count
                  for result in stream.parts("results") if is_stored(result)}
        for name in NAMES:
            response = self.caller.call("AddSteps", **addition(job, name))
            if name in counts:
                self.assertEqual((response.replayed, response.step_count), (True, counts[name]))
        stored = self.stored(job)
        self.assertCountEqual(stored, NAMES)
        self.assertEqual({name: stored.index(name) + 1 for name in counts}, counts)
        self.caller.call("Complete", lease=job.lease)

    def test_steps_in_flight_are_stored_once_when_the_leader_dies(self) -> None:
        direct, forwarded = self.take(self.nodes[0], "a"), self.take(self.nodes[1], "b")
        for stream, job in direct, forwarded:
            send_steps(stream, job, NAMES[:10])
            stream.until_parts("results", 10)
        for stream, job in direct, forwarded:
            send_steps(stream, job, NAMES[10:])
        self.nodes[0].kill()
        self.assertIsNotNone(direct[0].end())
        forwarded[0].until_parts("results", len(NAMES))
        for stream, job in direct, forwarded:
            self.assert_repeats_store_the_rest(stream, job)

    def test_a_stopping_leader_responds_to_every_step(self) -> None:
        stream, job = self.take(self.nodes[0], "a")
        send_steps(stream, job, NAMES[:20])
        self.nodes[0].signal(signal.SIGTERM)
        stream.until(lambda: any(response.HasField("drain") for response in stream.answers))
        send_steps(stream, job, NAMES[20:])
        stream.half_close()
        self.assertIsNone(stream.end())
        self.assertEqual(self.nodes[0].wait(), 0)
        self.assertEqual([one.step_count for one in stream.parts("results")],
                         list(range(1, len(NAMES) + 1)))
        self.assert_repeats_store_the_rest(stream, job)


if __name__ == "__main__":
    unittest.main()
