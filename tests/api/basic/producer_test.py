"""Batches, dedup keys and results of the basic API."""

import json
import os
import pathlib
import tarfile
import time
import unittest
from typing import Any

from tests.api.basic.basic_node import SERVICE, BasicNode, message_type, pause, start_cluster
from tests.harness import overlap
from tests.harness.process import temporary_folder
from tests.harness.wait import PATIENCE_S, wait_until

MIB = 1 << 20


def add_many(node: BasicNode, *jobs: Any, queue: str = "q") -> list[Any]:
    return list(node.basic("EnqueueMany", queue=queue, jobs=jobs).jobs)


def start_wait(node: BasicNode, job_id: str, timeout: float = PATIENCE_S, **fields: Any) -> Any:
    """Returns a future, once the node has had time to begin the wait."""
    request = message_type("WaitRequest")(**{"id": job_id, "wait_seconds": 3600, **fields})
    method = node.channel.unary_unary(f"/{SERVICE}/Wait", type(request).SerializeToString,
                                      message_type("WaitResponse").FromString)
    future = method.future(request, timeout)
    for _ in range(5):
        node.add(queue="other")
    return future


def leads(node: BasicNode) -> bool:
    (replica,) = json.loads(node.request("GET", "/v1/Admin/ListReplicas")[1])["replicas"]
    return bool(replica.get("leading"))


def parts(response: Any) -> tuple[bool, bool, bytes, str]:
    return response.finished, response.succeeded, response.result, response.error


class Batches(unittest.TestCase):
    def test_jobs_keep_their_order_and_fields_and_a_repeat_adds_nothing(self) -> None:
        node = BasicNode(self).wait_ready()
        jobs = [{"body": b"a", "dedup_key": "a", "attributes": {"x": "1"}, "group": "g"},
                {"body": b"b", "dedup_key": "b", "queue": "q", "priority": 7},
                {"body": b"again", "dedup_key": "a"},
                {"dedup_key": "c", "delay_seconds": 600}]
        first, again = add_many(node, *jobs), add_many(node, *jobs)
        ids = [job.id for job in first]
        self.assertEqual([job.duplicate for job in first], [False, False, True, False])
        self.assertEqual([(job.id, job.duplicate) for job in again], [(id_, True) for id_ in ids])
        self.assertEqual((ids[2], node.jobs_left(), node.state(ids[3])), (ids[0], 3, "delayed"))
        worker = node.worker(slots=2)
        taken = [worker.take(), worker.take()]
        self.assertEqual(
            [(job.id, job.body, dict(job.attributes), job.group, job.priority) for job in taken],
            [(ids[1], b"b", {}, "", 7), (ids[0], b"a", {"x": "1"}, "g", 1024)])

    def test_one_bad_job_stops_all_and_its_place_is_named(self) -> None:
        node = BasicNode(self).wait_ready()
        node.text("queue set q --ttl 1m")
        for field, value in [("queue", "other"), ("body", bytes(MIB + 1)), ("group", "a\n"),
                             ("attributes", {"": "v"}), ("dedup_key", "k" * 256),
                             ("delay_seconds", 60), ("keep_result_seconds", 90 * 86400 + 1)]:
            jobs = [{"delay_seconds": 1}, {field: value}, {}]
            self.assertRegex(node.refusal("EnqueueMany", queue="q", jobs=jobs),
                             rf"^INVALID_ARGUMENT: jobs\[1\]\.{field}: ")
        self.assertRegex(node.refusal("EnqueueMany", jobs=[{"queue": "q"}]),
                         "^INVALID_ARGUMENT: queue: ")
        self.assertEqual(node.jobs_left(), 0)

    def test_a_fifo_queue_gives_a_final_error_for_a_job_without_a_group(self) -> None:
        node = BasicNode(self).wait_ready()
        node.text("queue set q.fifo --group-runs")
        self.assertRegex(node.refusal("Enqueue", queue="q.fifo"), "^INVALID_ARGUMENT: group: ")
        self.assertRegex(node.refusal("EnqueueMany", queue="q.fifo", jobs=[{"group": "g"}, {}]),
                         r"^INVALID_ARGUMENT: jobs\[1\]\.group: ")

    def test_a_full_queue_is_temporary_unless_the_jobs_can_never_fit(self) -> None:
        node = BasicNode(self).wait_ready()
        node.text("queue set q --max-jobs 4 --max-bytes 1000 --group-max-jobs 2")
        node.add(bytes(300), group="g")
        full, never = "^RESOURCE_EXHAUSTED: ", "^INVALID_ARGUMENT: .*never fit"
        for job, count, expected in [
                ({}, 4, full), ({}, 5, never),
                ({"body": bytes(400)}, 2, full), ({"body": bytes(400)}, 3, never),
                ({"group": "g"}, 2, full + ".*'g'"), ({"group": "g"}, 3, never)]:
            self.assertRegex(node.refusal("EnqueueMany", queue="q", jobs=[job] * count), expected)
        self.assertRegex(node.refusal("Enqueue", queue="q", body=bytes(800)), full)
        self.assertRegex(node.refusal("Enqueue", queue="q", body=bytes(1001)), never)
        self.assertEqual(node.jobs_left(), 1)
        add_many(node, {}, {}, {})

    def test_the_largest_batch_fits_and_a_larger_one_adds_nothing(self) -> None:
        node = BasicNode(self).wait_ready()
        for jobs in [[], [{}] * 1001, [{"body": bytes(MIB)}] * 16]:
            self.assertRegex(node.refusal("EnqueueMany", queue="q", jobs=jobs), "^INVALID_ARGUMENT")
        ids = [int(job.id) for job in add_many(node, *[{"body": bytes(16_769)}] * 1000)]
        self.assertEqual((ids, node.jobs_left()), (sorted(set(ids)), 1000))

    def test_a_key_lasts_for_the_longer_of_five_minutes_and_the_queues_window(self) -> None:
        folder = pathlib.Path(self.enterContext(temporary_folder()))
        os.mkfifo(folder / "in")
        clock = self.enterContext((folder / "in").open("r+b", buffering=0))
        node = BasicNode(self, test_clock="yes",
                         prefix=("sh", "-c", 'exec "$@" <"$0/in" >"$0/out"', folder)).wait_ready()
        node.text("queue set short --dedup-window 1s")
        node.text("queue set long --dedup-window 1h")

        def duplicates_after(minutes: int) -> list[bool]:
            before = (folder / "out").read_text()
            clock.write(b"advance %d\n" % (minutes * 60_000_000))
            wait_until(lambda: (folder / "out").read_text() != before)
            return [job.duplicate for name in ("short", "long") for job in (
                node.basic("Enqueue", queue=name, dedup_key="one"),
                *add_many(node, {"dedup_key": "many"}, queue=name))]

        self.assertEqual(duplicates_after(1), [False] * 4)
        self.assertEqual(duplicates_after(3), [True] * 4)
        self.assertEqual(duplicates_after(50), [False, False, True, True])
        self.assertEqual(duplicates_after(10), [False] * 4)

    def test_level_9_has_keys_and_results_but_rejects_a_batch(self) -> None:
        folder = pathlib.Path(self.enterContext(temporary_folder()))
        with tarfile.open("tests/data/level9/killed.tar.xz") as archive:
            archive.extractall(folder)
        data = next(folder.rglob("identity.json")).parent
        node = BasicNode(self, data_dir=data, shards=None).wait_ready()
        job_id = node.add(dedup_key="k", keep_result_seconds=600)
        self.assertRegex(node.refusal("EnqueueMany", queue="q", jobs=[{}, {}]),
                         "^FAILED_PRECONDITION: .*level 10.*cluster upgrade")
        node.basic("Delete", lease=node.worker().take().lease, result=b"r")
        self.assertEqual((node.basic("Wait", id=job_id).result, node.jobs_left()), (b"r", 0))
        node.text("cluster upgrade")
        self.assertEqual([job.duplicate for job in add_many(node, {"dedup_key": "k"}, {})],
                         [True, False])


class Results(unittest.TestCase):
    def setUp(self) -> None:
        self.node = BasicNode(self).wait_ready()

    def add(self, **fields: Any) -> str:
        return self.node.add(keep_result_seconds=600, **fields)

    def test_a_wait_outlasts_a_failure_and_can_be_repeated(self) -> None:
        node = self.node
        worker = node.worker()
        for result in (b"", b"\xff" * (256 << 10)):
            job_id = self.add()
            waiting = start_wait(node, job_id)
            node.basic("Fail", lease=worker.take().lease, delay_seconds=0)
            lease = worker.take().lease
            self.assertEqual(parts(node.basic("Wait", id=job_id, wait_seconds=0)),
                             (False, False, b"", ""))
            node.basic("Delete", lease=lease, result=result)
            for response in (waiting.result(), node.basic("Wait", id=job_id)):
                self.assertEqual(parts(response), (True, True, result, ""))

    def test_a_result_that_is_not_kept_never_looks_empty(self) -> None:
        node = self.node
        job_id = node.add()
        lease = node.worker().take().lease
        expected = "^NOT_FOUND: .*keep_result_seconds"
        self.assertRegex(node.refusal("Wait", id=job_id, wait_seconds=3600), expected)
        node.basic("Delete", lease=lease, result=b"r")
        self.assertRegex(node.refusal("Wait", id=job_id), expected)

    def test_a_queue_that_stops_keeping_results_ends_a_wait_with_an_error(self) -> None:
        node = self.node
        node.text("queue set q --keep-finished 1h")
        waiting = start_wait(node, node.add())
        node.text("queue set q --keep-finished 0s")
        node.basic("Delete", lease=node.worker().take().lease, result=b"r")
        self.assertEqual(waiting.code().name, "NOT_FOUND")
        self.assertIn("keep_result_seconds", waiting.details())

    def test_a_result_that_is_too_large_is_lost_but_its_job_is_done(self) -> None:
        node = self.node
        worker = node.worker()
        for size in ((256 << 10) + 1, 17 * MIB):
            job_id = self.add()
            node.basic("Delete", lease=worker.take().lease, result=bytes(size))
            self.assertRegex(node.refusal("Wait", id=job_id), "^NOT_FOUND: .* is done, .*256 KiB")

    def test_a_result_ends_with_its_time(self) -> None:
        node = self.node
        job_id = node.add(keep_result_seconds=1)
        node.basic("Delete", lease=node.worker().take().lease)
        pause(2.1)
        self.assertRegex(node.refusal("Wait", id=job_id), "^NOT_FOUND: .*keep_result_seconds")

    def test_a_duplicate_can_ask_for_the_first_jobs_result(self) -> None:
        node = self.node
        job_id = node.add(dedup_key="k")
        self.assertEqual(self.add(dedup_key="k"), job_id)
        node.basic("Delete", lease=node.worker().take().lease, result=b"r")
        self.assertEqual(node.basic("Wait", id=self.add(dedup_key="k")).result, b"r")

    def test_each_other_end_is_named(self) -> None:
        node = self.node
        node.text("queue set letter --max-attempts 1 --dead-letter-queue letters")
        node.text("queue set expired --ttl 1s")
        ids = {name: self.add(queue=name)
               for name in ("buried", "letter", "cancelled", "purged", "expired")}
        waits = {name: start_wait(node, job_id) for name, job_id in ids.items()}
        for name in ("buried", "letter"):
            lease = node.worker(queues=[name]).take().lease
            node.basic("Fail", lease=lease, error="no café", permanent=name == "buried")
        node.call("DeleteJobs", job_ids=[ids["cancelled"]])
        node.call("PurgeQueue", queue="purged")
        for name, error in [("buried", "was buried: no café"),
                            ("letter", "became a dead letter: no café"),
                            ("cancelled", "was cancelled"), ("expired", "expired, and was buried"),
                            ("purged", "was purged, or its queue was deleted")]:
            self.assertEqual(parts(waits[name].result()), (True, False, b"", f"The job {error}"))

    def test_a_wait_ends_at_its_time_or_before_the_deadline(self) -> None:
        job_id, began = self.add(), time.monotonic()
        limited = start_wait(self.node, job_id, timeout=8)
        self.assertFalse(self.node.basic("Wait", id=job_id, wait_seconds=1).finished)
        self.assertGreater(time.monotonic() - began, 1)
        self.assertFalse(limited.result().finished)
        self.assertGreater(time.monotonic() - began, 4)

    def test_a_stop_ends_a_wait_with_a_temporary_error(self) -> None:
        waiting = start_wait(self.node, self.add())
        self.node.stop()
        self.assertEqual(waiting.code().name, "UNAVAILABLE")


class Failover(unittest.TestCase):
    def test_a_batch_and_a_wait_outlast_the_leader(self) -> None:
        nodes = start_cluster(self, shards=1)
        jobs = [{"dedup_key": str(place), "keep_result_seconds": 600} for place in range(100)]
        ids = [job.id for job in add_many(nodes[0], *jobs)]
        (leader,) = wait_until(lambda: list(filter(leads, nodes)))
        first, second = (node for node in nodes if node is not leader)
        waiting = start_wait(first, ids[0])
        leader.kill()
        wait_until(lambda: leads(first) or leads(second))
        self.assertEqual([job.id for job in add_many(second, *jobs)], ids)
        second.basic("Delete", lease=second.worker().take().lease, result=b"r", last=True)
        self.assertEqual((waiting.result().result, first.jobs_left()), (b"r", 99))


if __name__ == "__main__":
    overlap.main()
