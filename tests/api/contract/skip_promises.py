"""work.proto: queues that a worker skips."""

from typing import Any

from tests.api.contract.contract import LONG_S, Refusal, promise, span
from tests.api.contract.streams import Stream
from tests.api.contract.stubs import v1
from tests.api.contract.work_promises import Worker


def skip(*queues: str, **fields: Any) -> Any:
    return v1.WorkRequest(skip=v1.SkippedQueues(queues=queues), **fields)


class Skipping(Worker):
    def setUp(self) -> None:
        super().setUp()
        self.other = f"{self.queue}.other"

    def assert_pushed(self, stream: Stream, *bodies: bytes) -> None:
        self.assertEqual([job.body for job in stream.until_parts("jobs", len(bodies))], [*bodies])

    @promise("WorkWindow.skips_queues", "the server supports WorkRequest.skip.")
    @promise("WorkRequest", "`skip` comes before the credits")
    @promise("WorkRequest.skip", "Replaces the earlier list.")
    @promise("WorkRequest.skip", "Unset: as before")
    @promise("SkippedQueues.queues", "Names that the stream has not subscribed to are ignored.")
    def test_a_skipped_queue_pushes_nothing_until_it_is_taken_back(self) -> None:
        self.enqueue(b"urgent 1", b"urgent 2", priority=0)
        self.enqueue(b"1", b"2", b"3", queue=self.other)
        with self.work(queues=[self.queue, self.other]) as stream:
            self.assertTrue(stream.until(lambda: stream.answers)[0].window.skips_queues)
            stream.send(skip(self.queue, "unknown", add_credits=1))
            self.assert_pushed(stream, b"1")
            stream.send(v1.WorkRequest(add_credits=1))
            self.assert_pushed(stream, b"1", b"2")
            stream.send(skip(self.other, add_credits=3))
            self.assert_pushed(stream, b"1", b"2", b"urgent 1", b"urgent 2")
            stream.send(skip())
            self.assert_pushed(stream, b"1", b"2", b"urgent 1", b"urgent 2", b"3")

    @promise("WorkRequest", "Any of its parts may be set together")
    @promise("WorkRequest.skip", "The subscribed queues from which the server is to push no jobs")
    def test_the_first_message_can_skip(self) -> None:
        self.enqueue(b"skipped", priority=0)
        self.enqueue(b"wanted", queue=self.other)
        subscribe = {"queues": [self.queue, self.other], "max_held_jobs": 1, "lease": span(LONG_S)}
        with Stream(self.nodes.method("Work"), skip(self.queue, subscribe=subscribe)) as stream:
            self.assert_pushed(stream, b"wanted")

    @promise("WorkRequest.skip", "push no jobs for now")
    def test_a_worker_that_skips_all_its_queues_still_settles(self) -> None:
        self.enqueue(b"held")
        with self.work(credits=5) as stream:
            lease = stream.until_parts("jobs", 1)[0].lease
            stream.send(skip(self.queue))
            self.assert_done(self.settle(stream, 1, touch_jobs={"leases": [lease]}).results, 1)
            left, _ = self.enqueue(b"left to others", b"later")
            self.assertEqual(self.reserve()[0].id, left)
            stream.send(skip())
            self.assert_pushed(stream, b"held", b"later")

    @promise("SkippedQueues.queues", "0..1000")
    def test_too_many_names_end_the_stream(self) -> None:
        names = [f"q{number}" for number in range(1001)]
        self.enqueue()
        with self.work() as stream:
            stream.send(skip(*names[:1000], add_credits=1))
            self.assert_pushed(stream, b"x")
            stream.send(skip(*names))
            self.assert_ends(stream, "INVALID_ARGUMENT", "INVALID_FIELD")
            self.assertEqual(Refusal.of_call(stream.end()).fields, ("skip.queues",))
