"""Typed attributes, labels and revisions, on a real node and on the fake."""

from node_case import NodeTest, main, wait_until

from holdfast_queue import FakeHoldfast, HoldfastError, RetryPolicy
from holdfast_queue.outbox import Outbox

TYPED = {
    "width": ("Number", b"640"),
    "icon": ("Binary.png", b"\0\xff"),
    "long": ("String", b"x" * 20_000),
    "broken": ("String", b"\xff"),
}


class AttributesTest(NodeTest):
    def test_typed_attributes_stay_with_letters_and_reruns(self):
        queue, dead, sizes = self.queue, f"{self.queue}.dead", set()
        given = {**TYPED, "to": ("String", "zoë")}
        for hf in (FakeHoldfast(), self.hf):
            hf.update_queue(queue, dead_letter_queue=dead, retry_policy=RetryPolicy(1))
            hf.enqueue(queue, 0, attributes={"a": "b"}, typed_attributes=given, keep_finished="1h")
            sizes.add(hf.get_queue(queue).counts.bytes)
            (found,) = hf.list_jobs(queue, "ready", attributes={"width": "640"})
            (job,) = hf.reserve(queue)
            hf.release(job, failed=True)
            (letter,) = wait_until(lambda hf=hf: hf.reserve(dead))
            wait_until(lambda hf=hf: hf.get_queue(queue).counts.finished)
            for one in (found, job, letter, hf.get_job(hf.rerun_job(job.id))):
                self.assertEqual(one.attributes, {"a": "b", "to": "zoë"})
                self.assertEqual((one.typed_attributes, one.envelope), (TYPED, None))
        self.assertEqual(len(sizes), 1, sizes)

    def test_a_child_process_gets_them_and_the_envelope(self):
        def handler(job):
            job.follow_up(
                "copies", job.envelope.trace_header, typed_attributes=job.typed_attributes
            )

        typed = [{"name": "icon", "type": "Binary", "value": b"\xff"}]
        spec = {"typed_attributes": typed, "envelope": {"trace_header": "Root=1"}}
        self.hf.call("Enqueue", queue=self.queue, jobs=[spec])
        self.work(handler, processes=True, concurrency=1)
        (copy,) = wait_until(lambda: self.hf.reserve("copies"))
        self.assertEqual((copy.data, copy.typed_attributes["icon"].value), ("Root=1", b"\xff"))

    def test_wrong_values_are_refused_by_name(self):
        for wrong in ("ab", {"n": "42"}, {"n": ("Number", 42)}, {"n": (None, b"")}):
            with self.assertRaisesRegex(TypeError, "typed_attributes"):
                self.hf.enqueue(self.queue, 0, typed_attributes=wrong)
        with self.assertRaisesRegex(ValueError, "cannot hold typed_attributes"):
            Outbox().enqueue(None, "q", 0, typed_attributes=TYPED)

    def test_an_update_replaces_labels_but_keeps_those_of_protocols(self):
        queue, own = self.queue, {"holdfast:test": "1"}
        for hf in (FakeHoldfast(), self.hf):
            hf.update_queue(queue, labels={"team": "é", **own})
            self.assertEqual(hf.update_queue(queue, max_jobs=5).labels, {"team": "é", **own})
            self.assertEqual(hf.update_queue(queue, labels={"a": ""}).labels, {"a": "", **own})
            self.assertEqual(hf.update_queue(queue, labels={}).labels, own)
            self.assertEqual(len({hf.get_queue(queue), hf.get_queue(queue)}), 1)

    def test_a_stale_revision_changes_nothing(self):
        for hf in (FakeHoldfast(), self.hf):
            revision = hf.update_queue(self.queue, max_jobs=1).revision
            self.assertEqual(hf.update_queue(self.queue, max_jobs=1).revision, revision)
            hf.update_queue(self.queue, labels={"a": "b"}, expected_revision=revision)
            for queue in (self.queue, "missing"):
                with self.assertRaises(HoldfastError) as caught:
                    hf.update_queue(queue, labels={}, expected_revision=revision)
                self.assertEqual(caught.exception.reason, "QUEUE_CHANGED")
            self.assertEqual(hf.get_queue(self.queue).labels, {"a": "b"})

    def test_a_purge_forgets_dedup_keys_on_request(self):
        for hf in (FakeHoldfast(), self.hf):
            first = hf.enqueue(self.queue, 0, dedup_key="k")
            hf.delete(hf.reserve(self.queue)[0])
            for forget in (False, True):
                hf.purge_queue(self.queue, forget_dedup_keys=forget)
                self.assertEqual(hf.enqueue(self.queue, 0, dedup_key="k") != first, forget)


if __name__ == "__main__":
    main()
