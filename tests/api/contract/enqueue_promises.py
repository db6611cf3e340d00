"""enqueue.proto: Enqueue's messages and EnqueueStream."""

from typing import Any

from tests.api.contract.contract import Contract, Refusal, promise, with_binary_id
from tests.api.contract.streams import Stream
from tests.api.contract.stubs import v1


class EnqueueStream(Contract):
    def stream(self) -> Stream:
        return Stream(self.nodes.method("EnqueueStream"))

    def message(self, sequence: int, *bodies: bytes, **fields: Any) -> Any:
        jobs = [v1.JobSpec(body=body) for body in bodies]
        return v1.EnqueueStreamRequest(
            **{"sequence": sequence, "queue": self.queue, "jobs": jobs, **fields}
        )

    @promise(
        "EnqueueStreamResponse.window",
        "Set in the first message, which comes as soon as the stream is open",
    )
    @promise("EnqueueWindow.messages_max", "Messages. > 0.")
    def test_the_window_comes_first(self) -> None:
        with self.stream() as stream:
            window = stream.until(lambda: stream.answers)[0].window
            self.assertTrue(window.messages_max > 0 and window.bytes_max > 0, window)

    @promise("EnqueueStream", "Messages for one queue are executed in the order sent.")
    @promise("EnqueueStreamResponse.acknowledgements", "In the order sent for one queue")
    @promise("EnqueueAcknowledgement.results", "One for each job, in the order of the message.")
    def test_messages_of_one_queue_keep_their_order(self) -> None:
        with self.stream() as stream:
            for sequence in range(200):
                stream.send(self.message(sequence, b"%d.0" % sequence, b"%d.1" % sequence))
            done = stream.until_parts("acknowledgements", 200)
        self.assertEqual([part.sequence for part in done], list(range(200)))
        ids = [result.job_id for part in done for result in part.results]
        self.assertEqual(ids, sorted(set(ids)))
        self.assertEqual(
            [job.body for job in self.reserve(400)],
            [b"%d.%d" % (i // 2, i % 2) for i in range(400)],
        )

    @promise("EnqueueStream", "A message that is refused does not end the stream.")
    @promise(
        "EnqueueAcknowledgement.error",
        "Why the message as a whole was refused, as Enqueue would have failed.",
    )
    def test_a_refused_message_does_not_end_the_stream(self) -> None:
        with self.stream() as stream:
            stream.send(
                self.message(1, b"1"),
                self.message(2),
                self.message(3, b"3", queue="-"),
                self.message(4, b"4", request_id="x" * 129),
                self.message(5, b"5"),
            )
            done = {part.sequence: part for part in stream.until_parts("acknowledgements", 5)}
        for sequence, field in ((2, "jobs"), (3, "queue"), (4, "request_id")):
            refusal = Refusal.of(done[sequence].error)
            self.assert_refused(refusal, "INVALID_ARGUMENT", "INVALID_FIELD")
            self.assertEqual(refusal.fields, (field,))
        self.assert_done([*done[1].results, *done[5].results], 2)
        self.assertEqual(self.counts().ready, 2)

    @promise("EnqueueStream", "A message that is refused does not end the stream.")
    def test_a_message_that_cannot_be_parsed_is_refused_alone(self) -> None:
        with Stream(self.nodes.raw_method("EnqueueStream")) as stream:
            stream.send(
                self.message(1, b"1"), with_binary_id(self.message(2, b"2")), self.message(3, b"3")
            )
            first, wrong, last = stream.until_parts("acknowledgements", 3)
        self.assert_done([*first.results, *last.results], 2)
        refusal = Refusal.of(wrong.error)
        self.assert_refused(refusal, "INVALID_ARGUMENT", "INVALID_FIELD")
        self.assertEqual((wrong.sequence, refusal.fields), (2, ("request_id",)))

    @promise(
        "EnqueueStream",
        "The client half-closes when it has sent everything. The server acknowledges the rest and "
        "ends with OK.",
    )
    def test_a_half_close_ends_the_stream_with_ok(self) -> None:
        with self.stream() as stream:
            stream.send(*[self.message(sequence, b"x") for sequence in range(100)])
            stream.half_close()
            self.assertIsNone(stream.end())
            self.assertEqual(len(stream.parts("acknowledgements")), 100)

    @promise("EnqueueStream", "Idempotency: with a request_id in each message.")
    @promise(
        "EnqueueAcknowledgement.replayed",
        "the remembered answer to an earlier message or call with the same request_id",
    )
    def test_a_repeated_message_is_answered_but_not_executed(self) -> None:
        with self.stream() as stream:
            stream.send(self.message(1, b"1", request_id="a"))
            first = stream.until_parts("acknowledgements", 1)[0]
        with self.stream() as stream:
            stream.send(self.message(2, b"1", request_id="a"))
            again = stream.until_parts("acknowledgements", 1)[0]
        self.assertEqual((first.replayed, again.replayed), (False, True))
        self.assertEqual(first.results, again.results)
        self.assertEqual(self.counts().ready, 1)

    @promise("EnqueueStreamRequest.queue", "Messages of one stream may name different queues.")
    @promise(
        "EnqueueStreamRequest.sequence",
        "Any number, preferably rising by one. The server does not interpret it.",
    )
    def test_queues_and_sequences_may_be_any(self) -> None:
        numbers = [2**64 - 1, 0, 7, 7]
        with self.stream() as stream:
            for i, number in enumerate(numbers):
                stream.send(self.message(number, b"x", queue=f"{self.queue}-{i}"))
            done = stream.until_parts("acknowledgements", 4)
        self.assertEqual(sorted(part.sequence for part in done), sorted(numbers))

    @promise(
        "EnqueueWindow",
        "Sending more is not an error: the server stops reading until it has caught up",
    )
    def test_more_than_the_window_is_taken(self) -> None:
        with self.stream() as stream:
            window = stream.until(lambda: stream.answers)[0].window
            count = 3 * window.messages_max
            stream.send(*[self.message(sequence, b"x") for sequence in range(count)])
            stream.until_parts("acknowledgements", count)
        self.assertEqual(self.counts().ready, count)

    @promise("EnqueueStreamRequest.jobs", "1..1000, together at most the server's message limit.")
    def test_a_message_has_at_most_a_thousand_jobs(self) -> None:
        with self.stream() as stream:
            stream.send(self.message(1, *[b"x"] * 1000), self.message(2, *[b"x"] * 1001))
            done = {part.sequence: part for part in stream.until_parts("acknowledgements", 2)}
        self.assert_done(done[1].results, 1000)
        self.assertEqual(Refusal.of(done[2].error).fields, ("jobs",))


class Messages(Contract):
    @promise("EnqueueRequest.jobs", "together at most the server's message limit")
    @promise("NodeInfo.message_bytes_max", "The largest message accepted.")
    def test_a_message_above_the_limit_is_refused(self) -> None:
        largest = self.call("GetNodeInfo").message_bytes_max
        jobs = [v1.JobSpec(body=bytes(1 << 20))] * (largest // (1 << 20) + 1)
        refusal = self.refusal("Enqueue", queue=self.queue, jobs=jobs)
        self.assert_refused(refusal, "INVALID_ARGUMENT", "INVALID_FIELD")

    @promise(
        "EnqueueResult.job_id",
        "The id of the job, or with `deduplicated` of the earlier job. 0 if the job was refused.",
    )
    def test_ids_of_results(self) -> None:
        self.set_queue(max_jobs=1)
        jobs = [v1.JobSpec(dedup_key="a")] * 2 + [v1.JobSpec()]
        first, same, refused = self.call("Enqueue", queue=self.queue, jobs=jobs,
                                         per_job_results=True).results
        self.assertGreater(first.job_id, 0)
        self.assertEqual((same.job_id, refused.job_id), (first.job_id, 0))
