"""A new Reserve call takes over the jobs of the old one, on one node."""

import unittest
from typing import Any

from tests.api.basic.basic_node import BasicNode, Worker, pause
from tests.api.basic.raw_call import RawCall
from tests.api.http.http_node import HOLDFAST
from tests.harness import overlap
from tests.harness.process import run, temporary_folder
from tests.harness.wait import wait_until


class Takeover(unittest.TestCase):
    def setUp(self) -> None:
        self.node = BasicNode(self).wait_ready()

    def busy_worker(self, jobs: int, **fields: Any) -> tuple[Worker, list[Any]]:
        for _ in range(jobs):
            self.node.add()
        worker = self.node.worker(slots=jobs, **fields)
        return worker, [worker.take() for _ in range(jobs)]

    def test_adopted_jobs_take_the_slots_through_any_number_of_calls(self) -> None:
        node = self.node
        worker, jobs = self.busy_worker(4)
        waiting = node.add()
        for _ in range(3):
            worker.leave()
            worker = node.take_over(worker.name, jobs, slots=4)
            node.assert_gets_nothing(worker, waiting)
        self.assertEqual({node.costs(job.id) for job in jobs}, {(1, 0, 0)})
        node.basic("Fail", lease=jobs[0].lease, permanent=True)
        self.assertEqual(worker.take().id, waiting)

    def test_more_leases_than_slots_hold_back_new_jobs(self) -> None:
        node = self.node
        old, jobs = self.busy_worker(3)
        waiting = node.add()
        new = node.take_over(old.name, jobs)
        for job in jobs:
            node.assert_gets_nothing(new, waiting)
            node.basic("Delete", lease=job.lease)
        self.assertEqual(new.take().id, waiting)

    def test_an_adoption_undoes_the_shortening_and_watches_the_job(self) -> None:
        node = self.node
        old, (job,) = self.busy_worker(1)
        old.leave()
        node.await_abandonment(job.id)
        new = node.take_over(old.name, [job])
        self.assertGreater(node.lease_left(job.id), 3000)
        new.leave()
        node.await_abandonment(job.id)

    def test_the_run_time_does_not_start_again(self) -> None:
        old, (job,) = self.busy_worker(1, max_run_seconds=500)
        pause(2)
        self.node.take_over(old.name, [job], max_run_seconds=500)
        self.assertTrue(300 < self.node.lease_left(job.id) <= 498)

    def test_unnamed_jobs_return_without_a_trace(self) -> None:
        node = self.node
        node.text("queue set q --max-attempts 1")
        for has_left in (True, False):
            old, (named, unnamed) = self.busy_worker(2)
            if has_left:
                old.leave()
                node.await_abandonment(unnamed.id)
            new = node.take_over(old.name, [named], slots=2)
            again = new.take()
            self.assertEqual((again.id, again.attempt, node.costs(again.id)),
                             (unnamed.id, 1, (1, 0, 0)))
            self.assertGreater(again.fencing_token, unnamed.fencing_token)
            self.assertRegex(node.refusal("Delete", lease=unnamed.lease), "^ABORTED")
            for job in (named, again):
                node.basic("Delete", lease=job.lease, last=True)
            new.leave()

    def test_the_old_call_gets_no_further_job(self) -> None:
        node = self.node
        old = node.worker()
        self.assertEqual(node.take_over(old.name, [], stopping=True).end(), "OK")
        node.assert_gets_nothing(old, node.add())

    def test_a_stopping_call_gets_no_job_and_ends_once_its_jobs_are_settled(self) -> None:
        node = self.node
        old, jobs = self.busy_worker(2, worker="mailer")
        old.leave()
        waiting = node.add()
        stopping = node.take_over(old.name, jobs, slots=8, stopping=True, worker="mailer")
        node.basic("Delete", lease=jobs[0].lease)
        node.assert_gets_nothing(stopping, waiting)
        self.assertTrue(stopping.is_open())
        self.assertRegex(node.text("workers"), r"mailer .* stopping +1 ")
        self.assertNotIn("lost", node.text("workers"))
        self.assertNotIn("worker_no_contact", node.text("--format json problems"))
        self.assertEqual(node.ask("jobs", "show", jobs[1].id)["holder"]["worker"]["name"], "mailer")
        node.basic("Fail", lease=jobs[1].lease, permanent=True)
        self.assertEqual((stopping.end(), node.costs(waiting)), ("OK", (0, 0, 0)))

    def test_a_lease_that_has_ended_is_left_out(self) -> None:
        node = self.node
        old, (done, moved_on, running) = self.busy_worker(3)
        old.leave()
        node.basic("Delete", lease=done.lease)
        node.text(f"release {moved_on.id}:{moved_on.fencing_token}")
        other = node.worker()
        self.assertEqual(other.take().id, moved_on.id)
        stopping = node.take_over(old.name, [done, moved_on, running], stopping=True)
        self.assertGreater(node.lease_left(running.id), 3000)
        node.basic("Delete", lease=running.lease)
        self.assertEqual((stopping.end(), node.state(moved_on.id), other.is_open()),
                         ("OK", "reserved", True))

    def test_a_worker_that_missed_the_first_response_repeats_the_takeover(self) -> None:
        node = self.node
        old, (job,) = self.busy_worker(1)
        old.leave()
        unseen = node.add()
        RawCall(node, previous_call=old.name, leases=[job.lease], slots=2)
        node.await_state(unseen, "reserved")
        new = node.take_over(old.name, [job], slots=2)
        # Only the unread call knows of this job, and must not keep it for its run time.
        wait_until(lambda: "no_contact" in node.text(f"--format json why {unseen}"))
        self.assertLessEqual(node.lease_left(unseen), 30)
        self.assertGreater(node.lease_left(job.id), 3000)
        new.leave()
        node.await_abandonment(job.id)

    def test_a_cancel_or_a_purge_of_an_adopted_job_frees_its_slot(self) -> None:
        node = self.node
        for command in ("jobs cancel {}", "purge q --yes"):
            old, (job,) = self.busy_worker(1)
            old.leave()
            new = node.take_over(old.name, [job])
            node.text(command.format(job.id))
            following = node.add()
            node.basic("Delete", lease=job.lease)
            taken = new.take()
            self.assertEqual(taken.id, following)
            node.basic("Delete", lease=taken.lease, last=True)
            new.leave()

    def test_a_stopping_call_ends_after_a_purge(self) -> None:
        old, (job,) = self.busy_worker(1)
        stopping = self.node.take_over(old.name, [job], stopping=True)
        self.node.text("purge q --yes")
        self.assertEqual(stopping.end(), "OK")

    def test_an_ordered_group_keeps_its_order(self) -> None:
        node = self.node
        node.text("queue set q --group-ordered")
        ids = [node.add(group="tenant") for _ in range(3)]
        worker = node.worker(slots=3)
        first = worker.take()
        worker.leave()
        worker = node.take_over(worker.name, [first], slots=3)
        node.assert_gets_nothing(worker, ids[1])
        node.basic("Delete", lease=first.lease)
        self.assertEqual(worker.take().id, ids[1])
        worker = node.take_over(worker.name, [], slots=3)
        again = worker.take()
        self.assertEqual((again.id, again.attempt), (ids[1], 1))
        node.assert_gets_nothing(worker, ids[2])

    def test_the_jobs_of_several_shards_and_of_a_dropped_queue_are_taken_over(self) -> None:
        node = self.node
        queues = [f"q{number}" for number in range(8)]
        ids = [node.add(queue=name) for name in queues]
        self.assertEqual({int(job_id) % 2 for job_id in ids}, {0, 1})
        old = node.worker(queues=queues, slots=8)
        jobs = [old.take() for _ in ids]
        old.leave()
        node.take_over(old.name, jobs, queues=["other"])
        self.assertGreater(min(map(node.lease_left, ids)), 3000)

    def test_an_adoption_needs_the_permission_to_work_on_the_queue(self) -> None:
        node = self.node
        old, (job,) = self.busy_worker(1)
        admin = {"HOLDFAST_TOKEN": node.cli("token", "create", "admin").stdout.strip()}
        for name, allow in [("stranger", "inspect:own"), ("producer", "enqueue:q")]:
            token = node.cli("token", "create", name, "--allow=work:own", f"--allow={allow}",
                             env=admin).stdout.strip()
            # With an adopted job, a stopping call would stay open.
            for lease in (job.lease, job.lease.replace("q", "own", 1)):
                call = node.worker(token=token, queues=["own"], leases=[lease], stopping=True)
                self.assertEqual(call.end(), "OK")
        waiting = node.add()
        node.basic("Delete", lease=job.lease)
        self.assertEqual(old.take().id, waiting)

    def test_a_restored_cluster_adopts_no_lease_of_its_original(self) -> None:
        node = self.node
        old, (job,) = self.busy_worker(1)
        adopting = node.take_over(old.name, [job])
        folder = self.enterContext(temporary_folder())
        node.text(f"backup create {folder}/backup")
        run(HOLDFAST, "backup", "restore", f"{folder}/backup", "--data-dir", f"{folder}/data")
        restored = BasicNode(self, data_dir=f"{folder}/data", shards=None).wait_ready()
        again = restored.take_over(adopting.name, [job]).take()
        self.assertEqual(again.id, job.id)
        self.assertGreater(again.fencing_token, job.fencing_token)

    def test_the_longest_list_of_leases_is_adopted(self) -> None:
        node = self.node
        jobs: list[Any] = []
        for _ in range(10):
            node.basic("EnqueueMany", queue="q", jobs=[{}] * 1000)
            worker = node.worker(slots=1000)
            jobs += [worker.take() for _ in range(1000)]
        leases = [job.lease for job in jobs]
        self.assertRegex(node.refusal("Reserve", leases=[*leases, leases[0]]),
                         "^INVALID_ARGUMENT: .*leases")
        new = node.take_over(worker.name, jobs, worker="all")
        self.assertEqual(node.ask("workers", "--search", "all")[0]["held_jobs"], 10_000)
        new.leave()
        for job in (jobs[0], jobs[-1]):
            node.await_abandonment(job.id)

    def test_a_malformed_name_or_lease_is_rejected(self) -> None:
        for fields in ({"previous_call": "x"}, {"leases": ["x"]}, {"worker": "x" * 256}):
            self.assertRegex(self.node.refusal("Reserve", **fields),
                             f"^INVALID_ARGUMENT: .*{next(iter(fields))}")

    def test_a_job_is_reported_as_unwatched_until_a_call_takes_it_over(self) -> None:
        node = self.node
        _, jobs = self.busy_worker(3)
        node.restart().wait_ready().reconnect()
        self.assertRegex(node.text(f"why {jobs[0].id}"), "nobody watches the worker of job")
        self.assertIn("and 2 more", node.text("why q"))
        self.assertEqual(node.causes(node.add()), ["no_worker", "no_contact"])
        wait_until(lambda: node.problem("worker_no_contact"))
        node.take_over("", jobs[:1])
        self.assertEqual(node.causes(jobs[0].id), ["running"])
        wait_until(lambda: "and 1 more" in node.problem("worker_no_contact"))
        node.paste(node.text("problems"))
        self.assertEqual([node.state(job.id) for job in jobs], ["reserved", "ready", "ready"])
        wait_until(lambda: not node.problem("worker_no_contact"))


if __name__ == "__main__":
    overlap.main()
