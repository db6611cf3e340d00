"""What each call of the basic API does, on one node."""

import base64
import pathlib
import socket
import time
import unittest

from google.protobuf import descriptor_pb2

from tests.api.basic.basic_node import SERVICE, BasicNode, message_type
from tests.api.http.http_node import HOLDFAST
from tests.harness import overlap
from tests.harness.process import run, temporary_folder
from tests.harness.wait import PATIENCE_S

MIB = 1 << 20
# A well-formed key of the full API.
WORK_STREAM_KEY = base64.urlsafe_b64encode(bytes(16) + b"\x01\x81" + b"\x80" * 7 + b"\x40\x00")


class Calls(unittest.TestCase):
    def setUp(self) -> None:
        self.node = BasicNode(self).wait_ready()

    def test_a_job_arrives_whole_and_leaves_its_result(self) -> None:
        node = self.node
        node.text("queue set q --keep-finished 1h")
        later = node.add(b"later")
        urgent = node.add(b"\xff\x00", attributes={"to": "Zoë"}, priority=0, group="tenant")
        worker = node.worker()
        job = worker.take()
        self.assertEqual((job.id, job.queue, job.body, dict(job.attributes), job.attempt),
                         (urgent, "q", b"\xff\x00", {"to": "Zoë"}, 1))
        self.assertEqual(node.job(urgent)["group"], "tenant")
        node.assert_gets_nothing(worker, later)
        for _ in range(2):
            node.basic("Delete", lease=job.lease, result=b"sent")
        self.assertEqual(node.text(f"jobs wait {urgent}").strip(), "sent")
        self.assertEqual(worker.take().id, later)

    def test_a_job_has_its_time_a_rising_token_and_a_mark_on_its_last_attempt(self) -> None:
        node = self.node
        node.text("queue set q --max-attempts 2")
        began = time.time()
        job_id = node.add()
        ended = time.time()
        worker = node.worker()
        jobs = []
        for _ in range(3):
            jobs.append(worker.take())
            node.basic("Fail", lease=jobs[-1].lease, delay_seconds=0)
            if jobs[-1].last_attempt:
                self.assertEqual(node.state(job_id), "buried")
                node.call("KickJobs", job_ids=[job_id])
        self.assertEqual([(job.attempt, job.last_attempt) for job in jobs],
                         [(1, False), (2, True), (1, False)])
        self.assertTrue(0 < jobs[0].fencing_token < jobs[1].fencing_token < jobs[2].fencing_token)
        (enqueued,) = {job.enqueue_time_ms for job in jobs}
        self.assertTrue(began - 2 < enqueued / 1000 < ended + 2)

    def test_several_queues_are_served_by_priority_and_age_in_any_order(self) -> None:
        node = self.node
        ids = [node.add(queue=name) for name in "abcdba"]
        ids.insert(0, node.add(queue="c", priority=1))
        worker = node.worker(queues=list("dcba"))
        for job_id in ids:
            job = worker.take()
            self.assertEqual(job.id, job_id)
            node.basic("Delete", lease=job.lease)

    def test_a_settlement_after_a_restore_names_the_restore(self) -> None:
        node, folder = self.node, self.enterContext(temporary_folder())
        node.add()
        later = node.add(queue="later")
        leases = [node.worker().take().lease]
        node.text(f"backup create {folder}/backup")
        leases.append(node.worker(queues=["later"]).take().lease)
        node.kill()
        run(HOLDFAST, "backup", "restore", f"{folder}/backup", "--data-dir", f"{folder}/data")
        node = BasicNode(self, data_dir=f"{folder}/data", shards=None).wait_ready()
        for lease in leases:
            for name in ("Delete", "Fail"):
                self.assertRegex(node.refusal(name, lease=lease), "^ABORTED: .* restored from a")
        self.assertEqual((node.jobs_left(), node.state(later)), (1, "ready"))

    def test_a_settlement_of_a_job_that_was_given_back_names_the_takeover(self) -> None:
        node = self.node
        job_id = node.add()
        worker = node.worker()
        lease = worker.take().lease
        worker.leave()
        self.assertEqual(node.take_over(worker.name, [], stopping=True).end(), "OK")
        node.await_state(job_id, "ready")
        for name in ("Delete", "Fail"):
            self.assertRegex(node.refusal(name, lease=lease), "^ABORTED: .* given back .* leases")
        node.worker().take()
        self.assertRegex(node.refusal("Delete", lease=lease), "^ABORTED: .* handed out again")

    def test_other_protocols_share_the_jobs(self) -> None:
        node = self.node
        node.text("enqueue q hello")
        self.assertEqual(node.worker().take().body, b"hello")
        job_id = node.add(b"hi", queue="other", attributes={"a": "b"})
        (job,) = node.reserve("other")
        self.assertEqual((job["id"], job["body"], job["attributes"]), (job_id, "aGk=", {"a": "b"}))

    def test_a_worker_gets_no_job_of_a_topic_but_serves_its_other_queues(self) -> None:
        node = BasicNode(self, push_allow="only,127.0.0.1").wait_ready()
        worker = node.worker(queues=["q", "mail"], slots=9)
        silent = self.enterContext(socket.create_server(("127.0.0.1", 0)))
        subscribe = (f"queue set q --push http://127.0.0.1:{silent.getsockname()[1]}/ "
                     "--push-concurrency 1 --push-timeout 600s")
        self.assertIn("[work_queue_becomes_topic]", node.text(subscribe, code=1))
        node.text(f"{subscribe} --accept work_queue_becomes_topic")
        node.assert_gets_nothing(worker, [node.add() for _ in range(20)][-1])
        node.add(queue="mail")
        self.assertEqual(worker.take().queue, "mail")
        node.text("push off q")
        self.assertEqual(worker.take().queue, "q")

    def test_a_dedup_key_outlasts_its_job_whatever_the_queues_window(self) -> None:
        node = self.node
        node.text("queue set q --dedup-window 1ms")
        first = node.basic("Enqueue", queue="q", dedup_key="k")
        node.basic("Delete", lease=node.worker().take().lease)
        again = node.basic("Enqueue", queue="q", dedup_key="k")
        self.assertEqual((first.duplicate, again.duplicate, again.id), (False, True, first.id))
        self.assertEqual(node.jobs_left(), 0)

    def test_every_failure_is_a_status(self) -> None:
        node = self.node
        node.text("queue set full --max-jobs 1 --ttl 1m")
        node.add(queue="full")
        job_id = node.add()
        lease = node.worker().take().lease
        for name, fields, expected in [
            ("Enqueue", {}, "INVALID_ARGUMENT: queue"),
            ("Enqueue", {"queue": "a b"}, "INVALID_ARGUMENT: queue"),
            ("Enqueue", {"queue": "q", "body": b"x" * (MIB + 1)}, "INVALID_ARGUMENT: body"),
            ("Enqueue", {"queue": "q", "dedup_key": "k" * 256}, "INVALID_ARGUMENT: dedup_key"),
            ("Enqueue", {"queue": "q", "group": "a\n"}, "INVALID_ARGUMENT: group"),
            ("Enqueue", {"queue": "q", "attributes": {"": "v"}}, "INVALID_ARGUMENT: attributes"),
            ("Enqueue", {"queue": "q", "delay_seconds": 2**32 - 1}, "INVALID_ARGUMENT: delay_sec"),
            ("Enqueue", {"queue": "full", "delay_seconds": 60}, "INVALID_ARGUMENT: delay_seconds"),
            ("Enqueue", {"queue": "full"}, "RESOURCE_EXHAUSTED: "),
            ("Reserve", {"queues": []}, "INVALID_ARGUMENT: queues"),
            ("Reserve", {"slots": 1001}, "INVALID_ARGUMENT: slots"),
            ("Reserve", {"max_run_seconds": 30 * 86400 + 1}, "INVALID_ARGUMENT: max_run_seconds"),
            ("Reserve", {"worker": "w" * 256}, "INVALID_ARGUMENT: worker"),
            ("Reserve", {"worker": "a\nb"}, "INVALID_ARGUMENT: worker"),
            ("Reserve", {"previous_call": lease}, "INVALID_ARGUMENT: previous_call"),
            ("Reserve", {"previous_call": WORK_STREAM_KEY}, "INVALID_ARGUMENT: previous_call"),
            ("Reserve", {"leases": [lease, lease, job_id]}, r"INVALID_ARGUMENT: leases\[2\]: "),
            ("Reserve", {"leases": [lease] * 10_001}, "INVALID_ARGUMENT: leases: has 10001"),
            ("Wait", {}, "INVALID_ARGUMENT: id"),
            ("Wait", {"id": lease}, "INVALID_ARGUMENT: id"),
            ("Wait", {"id": job_id, "wait_seconds": 3601}, "INVALID_ARGUMENT: wait_seconds"),
            ("Delete", {}, "INVALID_ARGUMENT: lease: is required"),
            ("Delete", {"lease": job_id}, "INVALID_ARGUMENT: lease: did not come from Reserve"),
            ("Fail", {"lease": lease + " "}, "INVALID_ARGUMENT: lease"),
            ("Fail", {"lease": lease, "permanent": True, "no_fault": True},
             "INVALID_ARGUMENT: no_"),
        ]:
            with self.subTest(expected):
                self.assertRegex(node.refusal(name, **fields), f"^{expected}")
        self.assertEqual((node.jobs_left(), node.state(job_id)), (1, "reserved"))

    def test_a_failing_job_ends_buried_and_blocks_no_other(self) -> None:
        node = self.node
        node.text("queue set q --max-attempts 2 --backoff-min 1h --backoff-max 1h")
        bad, good = node.add(), node.add()
        worker = node.worker()
        first = worker.take()
        for _ in range(2):
            node.basic("Fail", lease=first.lease, error="é" * 20_000)
        failed = node.job(bad)
        (record,) = failed["failure_records"]
        self.assertEqual((failed["state"], failed["failures"]), ("JOB_STATE_DELAYED", 1))
        self.assertEqual((record["message"], record["stack"]), ("é" * 512, "é" * 4096))
        other = worker.take()
        self.assertEqual(other.id, good)
        node.basic("Delete", lease=other.lease)
        node.call("KickJobs", job_ids=[bad])
        second = worker.take()
        self.assertEqual((second.id, second.attempt), (bad, 2))
        node.basic("Fail", lease=first.lease)  # a very late repeat
        self.assertEqual(node.state(bad), "reserved")
        self.assertNotIn("settled_late", node.log_tail())
        for _ in range(2):
            node.basic("Fail", lease=second.lease, delay_seconds=0)
        self.assertEqual(node.state(bad), "buried")
        self.assertRegex(node.refusal("Delete", lease=second.lease),
                         "^ABORTED: .* Fail has settled")

    def test_a_delete_in_a_finally_block_keeps_the_retry(self) -> None:
        node = self.node
        worker = node.worker()
        for no_fault in (False, True):
            job_id = node.add()
            lease = worker.take().lease
            node.basic("Fail", lease=lease, no_fault=no_fault, delay_seconds=600)
            self.assertRegex(node.refusal("Delete", lease=lease), "^ABORTED: .* Fail has settled")
            self.assertEqual(node.state(job_id), "delayed")

    def test_a_permanent_failure_buries_at_once(self) -> None:
        node = self.node
        job_id = node.add()
        lease = node.worker().take().lease
        for _ in range(2):
            node.basic("Fail", lease=lease, permanent=True)
        self.assertEqual(node.state(job_id), "buried")

    def test_a_job_without_fault_lets_others_pass_and_keeps_its_attempts(self) -> None:
        node = self.node
        node.text("queue set q --max-attempts 1")
        first, second = node.add(), node.add()
        worker = node.worker()
        node.basic("Fail", lease=worker.take().lease, no_fault=True, delay_seconds=600)
        self.assertEqual((node.state(first), node.job(first).get("failures", 0)), ("delayed", 0))
        lease, began = worker.take().lease, time.monotonic()
        node.basic("Fail", lease=lease, no_fault=True)
        self.assertEqual(worker.take().id, second)
        self.assertGreater(time.monotonic() - began, 0.9)

    def test_last_closes_only_its_own_slot(self) -> None:
        node = self.node
        ids = [node.add() for _ in range(4)]
        worker = node.worker(slots=2)
        first, second = worker.take(), worker.take()
        node.basic("Delete", lease=first.lease, last=True)
        node.assert_gets_nothing(worker, ids[2])
        node.basic("Delete", lease=second.lease)
        node.basic("Fail", lease=worker.take().lease, last=True, delay_seconds=600)
        node.assert_gets_nothing(worker, ids[3])

    def test_a_cancel_or_a_purge_frees_no_slot(self) -> None:
        node = self.node
        worker = node.worker()
        node.add()
        for mode, removal in [("now", "cancel"), ("now", "purge"), ("wait", "cancel")]:
            node.text(f"queue set q --cancel {mode}")
            job = worker.take()
            waiting = node.add()
            if removal == "purge":
                node.call("PurgeQueue", queue="q", states=["JOB_STATE_RESERVED"])
            else:
                node.call("DeleteJobs", job_ids=[job.id], cancel_reserved=True)
            node.assert_gets_nothing(worker, waiting)
            if mode == "now":
                self.assertIn("still runs 1 job whose lease has ended", node.text("why q"))
            node.basic("Delete", lease=job.lease)
        self.assertEqual(worker.take().id, waiting)

    def test_a_response_has_at_most_a_mebibyte_or_one_job(self) -> None:
        node = self.node
        sizes = [MIB, 400_000, 400_000, 400_000, MIB, MIB, 10]
        for size in sizes:
            node.add(b"x" * size)
        worker = node.worker(slots=10)
        self.assertEqual([len(worker.take().body) for _ in sizes], sizes)
        self.assertTrue(all(len(response.jobs) == 1 or response.ByteSize() <= MIB
                            for response in worker.responses))
        self.assertIn(2, [len(response.jobs) for response in worker.responses])

    def test_a_run_arrives_one_job_at_a_time(self) -> None:
        node = self.node
        node.text("queue set q --group-runs")
        ids = [node.add(group=group) for group in "aab"]
        worker = node.worker(slots=4)
        first, other = worker.take(), worker.take()
        self.assertEqual([first.id, other.id], [ids[0], ids[2]])
        node.assert_gets_nothing(worker, ids[1])
        node.basic("Delete", lease=first.lease)
        self.assertEqual(worker.take().id, ids[1])

    def test_the_binary_has_the_file_and_its_comments(self) -> None:
        node = self.node
        source = pathlib.Path("proto/holdfast/basic/v1/basic.proto").read_text()
        self.assertEqual(node.text("proto"), source)
        request = message_type("grpc.reflection.v1.ServerReflectionRequest")
        response = message_type("grpc.reflection.v1.ServerReflectionResponse")
        call = node.channel.stream_stream(
            "/grpc.reflection.v1.ServerReflection/ServerReflectionInfo", request.SerializeToString,
            response.FromString)
        (found,) = call(iter([request(file_containing_symbol=SERVICE)]), PATIENCE_S)
        (encoded,) = found.file_descriptor_response.file_descriptor_proto
        file = descriptor_pb2.FileDescriptorProto.FromString(encoded)
        comments = {tuple(place.path): place.leading_comments
                    for place in file.source_code_info.location}
        self.assertEqual(file.service[0].method[3].name, "Reserve")
        self.assertIn("Sends a job whenever", comments[6, 0, 2, 3])


if __name__ == "__main__":
    overlap.main()
