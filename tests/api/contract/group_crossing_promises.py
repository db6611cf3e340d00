"""Groups together with the other features: both rules hold, and no group waits forever."""

from typing import Any

from tests.api.contract.contract import LONG_S, WAIT_S, promise, span
from tests.api.contract.group_promises import DAILY, GroupContract
from tests.api.contract.streams import Stream
from tests.api.contract.stubs import v1


class GroupCrossings(GroupContract):
    def stop_group(self) -> list[int]:
        """Returns a buried job, and the job of its group that waits for it."""
        self.set_queue(group_max_reserved=1, group_failure=v1.GROUP_FAILURE_STOP)
        ids = self.add("aa")
        self.settle("Bury", *self.take(ids[:1]))
        self.take([])
        return ids

    def subscribe(self, **fields: Any) -> Stream:
        subscribe = {"queues": [self.queue], "credits": 10, "lease": span(LONG_S), **fields}
        return Stream(self.nodes.method("Work"), v1.WorkRequest(subscribe=subscribe))

    @promise("ReserveRequest.give_back", "as if it had never been made")
    def test_repeats_and_give_back_spend_nothing(self) -> None:
        self.set_queue(group_max_reserved=1, group_max_rate=DAILY)
        request = {"queue": self.queue, "jobs": [{"group": "a"}] * 2, "request_id": "e"}
        first = self.call("Enqueue", **request).results[0].job_id
        self.assertTrue(self.call("Enqueue", **request).replayed)
        self.assertEqual(self.take([first], request_id="r"), self.take([first], request_id="r"))
        self.assertEqual([(group.ready, group.reserved) for group in self.groups()], [(1, 1)])
        for _ in range(2):
            self.reserve_none(request_id="r", give_back=True)
        self.settle("Delete", *self.take([first]))
        self.assert_wait("a", v1.GROUP_WAIT_RATE)

    @promise("QueueCounts.groups", "After a purge or a change of options, this count")
    def test_purge_frees_the_group_and_then_ends_it(self) -> None:
        _, waiting = self.stop_group()
        self.call("PurgeQueue", queue=self.queue, states=[v1.JOB_STATE_BURIED])
        (job,) = self.reserve()
        self.assertEqual(job.id, waiting)
        self.settle("Release", job.lease)
        self.call("PurgeQueue", queue=self.queue, states=[v1.JOB_STATE_READY])
        self.assertEqual(self.groups(), [])
        self.eventually(lambda: self.counts().groups == 0)

    @promise("GROUP_WAIT_BURIED", "Kick or delete that job.")
    def test_kick_and_cancel_free_the_group(self) -> None:
        first, second = self.stop_group()
        self.call("Kick", queue=self.queue, max_jobs=5)
        self.settle("Bury", *self.take([first]))
        self.call("DeleteJobs", job_ids=[first])
        self.settle("Delete", *self.take([second]))
        self.assertEqual((self.groups(), self.counts().groups), ([], 0))

    @promise("Queue.group_failure", "Whether the other jobs of a group wait")
    def test_looser_options_free_the_group(self) -> None:
        _, waiting = self.stop_group()
        self.set_queue(group_failure=v1.GROUP_FAILURE_WAIT)
        self.assertEqual(self.reserve()[0].id, waiting)

    @promise("DeleteQueue", "A later enqueue creates a new queue with that name.")
    def test_a_deleted_queue_forgets_its_groups(self) -> None:
        self.stop_group()
        self.settle("Release", *self.take(self.add("b")), hold_group=span(LONG_S))
        self.call("DeleteQueue", name=self.queue)
        self.take(self.add("ab"))
        self.assertEqual([(group.reserved, group.buried) for group in self.groups()], [(1, 0)] * 2)

    @promise("GROUP_FAILURE_WAIT", "jobs of one priority keep their order across retries")
    def test_ttl_and_lease_of_the_holding_job_end(self) -> None:
        self.set_queue(group_max_reserved=1, group_failure=v1.GROUP_FAILURE_WAIT,
                       expiry_action=v1.EXPIRY_ACTION_DELETE)
        first, second = self.add("aa")
        self.take([first], lease=span(0.001))
        (again,) = self.reserve()
        self.assertEqual((again.id, again.attempts), (first, 2))
        (mortal,) = self.add("a", ttl=span(0.001))
        self.eventually(lambda: mortal not in self.listed(v1.JOB_STATE_READY))
        self.settle("Delete", again.lease)
        self.settle("Delete", *self.take([second]))
        self.assertEqual(self.counts().groups, 0)

    @promise("GROUP_WAIT_UNSPECIFIED", "Its queue may still be paused or at a limit.")
    def test_the_limits_of_the_queue_still_apply(self) -> None:
        self.set_queue(group_max_reserved=1, max_reserved=2, max_rate={**DAILY, "burst": 3})
        a1, _, b1, c1, _ = self.add("aabcd")
        self.call("PauseQueue", queue=self.queue)
        self.take([])
        self.assert_wait("a", v1.GROUP_WAIT_UNSPECIFIED)
        self.call("ResumeQueue", queue=self.queue)
        first, second = self.take([a1, b1])
        self.settle("Delete", first)
        self.settle("Release", second, hold_queue=span(LONG_S))
        self.take([])
        self.call("ResumeQueue", queue=self.queue)
        self.take([c1])

    @promise("QueueCounts.groups", "Groups that have jobs")
    def test_refused_and_repeated_jobs_make_no_group(self) -> None:
        self.set_queue(max_jobs=1)
        jobs = [{"group": "a", "dedup_key": "k"}, {"group": "b", "dedup_key": "k"}, {"group": "c"}]
        _, repeated, refused = self.call("Enqueue", queue=self.queue, jobs=jobs,
                                         per_job_results=True).results
        self.assertTrue(repeated.deduplicated)
        self.assert_item(refused, "RESOURCE_EXHAUSTED", "QUEUE_FULL_JOBS")
        self.assertEqual([group.name for group in self.groups()], ["a"])
        self.assertEqual(self.counts().groups, 1)

    @promise("Job.group", "The group, as enqueued.")
    def test_a_replaced_job_is_shown_in_one_group(self) -> None:
        spec = {"dedup_key": "k", "dedup_scope": v1.DEDUP_SCOPE_WAITING}
        self.add("a", **spec)
        self.add("b", on_repeat=v1.ON_REPEAT_REPLACE, body=b"new", **spec)
        (job,) = self.reserve()
        self.assertEqual(job.body, b"new")
        self.assertEqual([group.name for group in self.groups()], [job.group])
        self.assertEqual(self.peek(job.id).group, job.group)

    @promise("Queue.group_max_reserved", "With 1, each group runs one job at a time.")
    def test_a_stream_gets_the_next_job_when_the_group_frees(self) -> None:
        self.set_queue(group_max_reserved=1)
        with self.subscribe() as stream:
            ids = self.add("a") + self.add("aa")
            for count in (1, 2):
                jobs = stream.until_parts("jobs", count)
                self.assertEqual(([job.id for job in jobs], jobs[-1].group), (ids[:count], "a"))
                settlement = {"sequence": count, "delete_jobs": {"leases": [jobs[-1].lease]}}
                stream.send(v1.WorkRequest(settlements=[settlement]))
            lease = stream.until_parts("jobs", 3)[2].lease
            held = {"sequence": 3, "release_jobs": {"leases": [lease], "hold_group": span(0.05)}}
            stream.send(v1.WorkRequest(settlements=[held]))
            self.assertEqual(stream.until_parts("jobs", 4)[3].id, ids[2])

    @promise("Reserve", "If no job is ready, the call waits for one")
    def test_a_reserve_over_many_shards_passes_and_awaits_groups(self) -> None:
        queues = [f"{self.queue}-{number}" for number in range(8)]
        for queue in queues:
            self.queue = queue
            self.set_queue(group_max_reserved=1)
            *_, last, _ = self.add("aab")
        leases = {job.id: job.lease for job in self.reserve(16, queues=queues, max_jobs=100)}
        self.reserve_none(queues=queues)
        request = v1.ReserveRequest(queues=queues, max_jobs=100, wait=span(WAIT_S / 2))
        waiting = self.nodes.method("Reserve").future(request, timeout=WAIT_S)
        self.settle("Delete", leases[self.groups(name="a")[0].holding_job_id])
        self.assertEqual([job.id for job in waiting.result().jobs], [last])
