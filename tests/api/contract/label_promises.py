"""Labels and revisions of queues, and calls that require a queue."""

from typing import Any

from tests.api.contract.contract import Contract, promise
from tests.api.contract.streams import Stream
from tests.api.contract.stubs import v1

LARGEST = {f"{i:0512}": "v" * 3584 for i in range(24)}


class Labels(Contract):
    @promise("Queue.labels", "An update without any such key keeps those, and replaces all others.")
    def test_an_update_keeps_only_the_reserved_labels(self) -> None:
        reserved = {"holdfast:x": "1"}
        self.set_queue(labels={"a": "1", **reserved})
        self.assertEqual(self.set_queue(max_jobs=1).labels, {"a": "1", **reserved})
        self.assertEqual(self.set_queue(labels={"ü": ""}).labels, {"ü": "", **reserved})
        self.assert_invalid("queue.labels", "UpdateQueue",
                            queue={"name": self.queue, "labels": LARGEST})
        reset = self.call("UpdateQueue", queue={"name": self.queue}, update_mask={"paths": ["*"]})
        self.assertEqual((reset.labels, reset.max_jobs), (reserved, 0))
        self.assertEqual(self.set_queue(labels={"holdfast:y": ""}).labels, {"holdfast:y": ""})

    @promise("Queue.labels", "At most 100 pairs and 96 KiB, with keys of 1..512 bytes")
    def test_labels_are_bounded(self) -> None:
        many = {str(i): "" for i in range(100)}
        for labels in LARGEST, many, {"k": "v" * 4096}:
            self.assertEqual(self.set_queue(labels=labels).labels, labels)
        for labels in (LARGEST | {"k": ""}, many | {"k": ""}, {"": "v"}, {"k" * 513: ""},
                       {"k": "v" * 4097}):
            self.assert_invalid("queue.labels", "UpdateQueue",
                                queue={"name": self.queue, "labels": labels})

    @promise("ListQueuesRequest.page_size", "The answer can have fewer")
    def test_pages_of_large_labels_fit_into_a_message(self) -> None:
        names = [f"{self.queue}.{i:02}" for i in range(45)]
        for name in names:
            self.call("UpdateQueue", queue={"name": name, "labels": LARGEST})
            self.addCleanup(self.call, "DeleteQueue", name=name)

        def listed(**fields: Any) -> list[str]:
            found: list[str] = []
            for _ in names:
                page = self.call("ListQueues", prefix=self.queue, **fields)
                self.assertLess(page.ByteSize(), 4 << 20)
                found += [queue.name for queue in page.queues]
                fields["page_token"] = page.next_page_token
                if not page.next_page_token:
                    break
            return found

        self.assertEqual(listed(), names)
        self.eventually(lambda: listed(order=v1.QUEUE_ORDER_NAME) == names)


class Revisions(Contract):
    def assert_changed(self, revision: int) -> None:
        calls: list[tuple[str, dict[str, Any]]] = [
            ("Enqueue", {"queue": self.queue, "jobs": [{}], "request_id": "r"}),
            ("Reserve", {"queues": [self.queue]}),
            ("UpdateQueue", {"queue": {"name": self.queue, "max_jobs": 7}}),
            ("UpdateQueue", {"queue": {"name": self.queue, "labels": {"a": "b"}}})]
        for method, fields in calls:
            self.assert_refused(self.refusal(method, expected_revision=revision, **fields),
                                "ABORTED", "QUEUE_CHANGED")

    @promise("Queue.revision", "An earlier revision never returns")
    @promise("Queue.update_time", "When the options last changed")
    @promise("EnqueueRequest.expected_revision", "The request_id does not remember this refusal.")
    @promise("ReserveRequest.expected_revision", "Only with one queue.")
    def test_only_the_current_revision_is_accepted(self) -> None:
        first = self.set_queue(max_jobs=5)
        self.call("UpdateQueue", queue={"name": self.queue, "max_jobs": 6},
                  expected_revision=first.revision)
        third = self.set_queue(max_jobs=5)
        self.assertGreater(third.update_time.ToMicroseconds(), third.create_time.ToMicroseconds())
        self.assert_changed(first.revision)
        self.call("DeleteQueue", name=self.queue)
        self.assert_changed(third.revision)
        current = self.set_queue(max_jobs=5).revision
        self.assert_changed(first.revision)
        self.call("Enqueue", queue=self.queue, jobs=[{}], request_id="r", expected_revision=current)
        self.reserve(expected_revision=current)
        self.assert_invalid("expected_revision", "Reserve", queues=["a", "b"], expected_revision=1)

    @promise("EnqueueRequest.must_exist", "QUEUE_NOT_FOUND instead of creating the queue")
    @promise("EnqueueStreamRequest.expected_revision", "Fails with QUEUE_CHANGED")
    def test_calls_and_streams_can_require_their_queue(self) -> None:
        fields = {"queue": self.queue, "jobs": [{}]}
        self.assert_refused(self.refusal("Enqueue", must_exist=True, **fields),
                            "NOT_FOUND", "QUEUE_NOT_FOUND")
        conditions = {"must_exist": True}, {}, {"expected_revision": 1}, {"must_exist": True}
        messages = [v1.EnqueueStreamRequest(**fields, **each) for each in conditions]
        with Stream(self.nodes.method("EnqueueStream"), *messages) as stream:
            answers = stream.until_parts("acknowledgements", 4)
        self.assert_item(answers[0], "NOT_FOUND", "QUEUE_NOT_FOUND")
        self.assert_item(answers[2], "ABORTED", "QUEUE_CHANGED")
        self.assertEqual(self.counts().ready, 2)
