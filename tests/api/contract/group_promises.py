"""Groups: their turns, their options, and ListGroups."""

import uuid
from typing import Any

from tests.api.contract.contract import CALL_S, LONG_S, Contract, promise, span
from tests.api.contract.stubs import v1
from tests.harness.wait import wait_until

MAX = 2**63 - 1
DAILY = {"jobs": 1, "period": span(86400), "burst": 1}


class GroupContract(Contract):
    def add(self, groups: str, **spec: Any) -> list[int]:
        """Enqueues a job for each letter, which is its group. "-" means none."""
        jobs = [v1.JobSpec(group=group.strip("-"), **spec) for group in groups]
        results = self.call("Enqueue", queue=self.queue, jobs=jobs).results
        self.assert_done(results, len(jobs))
        return [result.job_id for result in results]

    def take(self, ids: list[int], **fields: Any) -> list[Any]:
        """Reserves all that the queue offers, which must be these jobs. Returns their leases."""
        fields = {"queues": [self.queue], "max_jobs": 1000, "lease": span(LONG_S), **fields}
        jobs = self.call("Reserve", **fields).jobs
        self.assertEqual([job.id for job in jobs], ids)
        return [job.lease for job in jobs]

    def settle(self, method: str, *leases: Any, **fields: Any) -> None:
        self.assert_done(self.call(method, leases=leases, **fields).results, len(leases))

    def fail_for_long(self, lease: Any) -> None:
        self.settle("Release", lease, mode=v1.RELEASE_MODE_FAIL, delay=span(LONG_S))

    def groups(self, **fields: Any) -> list[Any]:
        return list(self.call("ListGroups", queue=self.queue, **fields).groups)

    def assert_wait(self, name: str, wait: int, holder: int = 0) -> Any:
        (group,) = self.groups(name=name)
        self.assertEqual((group.wait, group.holding_job_id), (wait, holder))
        self.assertEqual(group.HasField("wait_end_time"),
                         wait not in (v1.GROUP_WAIT_UNSPECIFIED, v1.GROUP_WAIT_BURIED,
                                      v1.GROUP_WAIT_PAUSED))
        return group


class Turns(GroupContract):
    @promise("JobSpec.group", "groups take turns, and the jobs without a group count as one more")
    @promise("Reserve", "its order holds within each group, and the groups of one priority take")
    def test_groups_of_one_priority_take_turns(self) -> None:
        ids = self.add("---aaabb")
        (urgent,) = self.add("c", priority=1)
        first, *jobs = self.reserve(9)
        self.assertEqual(first.id, urgent)
        names = [job.group for job in jobs]
        self.assertEqual((sorted(names[:3]), names[3:6]), (["", "a", "b"], names[:3]))
        self.assertEqual([job.id for job in sorted(jobs, key=lambda job: job.group)], ids)

    @promise("Reserve", "The queues then take turns too")
    def test_queues_take_turns_if_one_of_them_has_groups(self) -> None:
        # One queue shares the shard of the groups, and three have a shard each. Within a shard
        # that sees no groups, the oldest job would come first.
        own = self.set_queue(max_jobs=MAX).shard
        by_shard: dict[int, str] = {}
        for number in range(1000):
            made = self.call("UpdateQueue",
                             queue={"name": f"{self.queue}.{number}", "max_jobs": MAX})
            by_shard[made.shard] = made.name
            if own in by_shard and len(by_shard) > 3:
                break
        queues = [self.queue, by_shard.pop(own), *list(by_shard.values())[:3]]

        def fill() -> None:
            self.add("a" * 30)
            for queue in queues[1:]:
                self.enqueue(*[b"x"] * 30, queue=queue)

        def whole_batch() -> list[Any]:
            """A reserve returns without the share of a shard that takes over a second."""
            fill()
            jobs = self.call("Reserve", queues=queues, max_jobs=15, lease=span(LONG_S),
                             request_id=uuid.uuid4().hex).jobs
            return list(jobs) if len(jobs) == 15 else []

        fill()
        (urgent,) = self.enqueue(queue=queues[-1], priority=0)
        self.assertEqual(self.reserve(queues=queues, request_id="urgent")[0].id, urgent)
        # Each node counts its own turns.
        reserve = self.nodes[0].stubs[0].Reserve
        taken = [reserve(v1.ReserveRequest(queues=queues, lease=span(LONG_S), request_id=str(n)),
                         timeout=CALL_S).jobs[0].queue for n in range(20)]
        self.assertEqual(set(taken), set(queues))
        self.assertEqual({job.queue for job in wait_until(whole_batch)}, set(queues))

    @promise("JobSpec.group", "1..128 bytes without control characters")
    @promise("Job.group", "The group, as enqueued. Set in every view.")
    @promise("ListGroups", "by name, in byte order")
    def test_names(self) -> None:
        names = ["A", "a", "a b", "x" * 128, "é" * 64, "客户😀"]
        for name in reversed(names):
            (job_id,) = self.enqueue(group=name)
            for view in (v1.JOB_VIEW_BASIC, v1.JOB_VIEW_FULL):
                self.assertEqual(self.call("Peek", job_id=job_id, view=view).job.group, name)
        self.assertEqual([group.name for group in self.groups()], names)
        listed = self.call("ListJobs", queue=self.queue, state=v1.JOB_STATE_READY).jobs
        self.assertEqual([job.group for job in listed], names[::-1])
        self.assertCountEqual([job.group for job in self.reserve(len(names))], names)
        for name in ("x" * 129, "é" * 65, "a\n", "\0", "a\tb", "\x7f"):
            self.assert_invalid("jobs[0].group", "Enqueue", queue=self.queue,
                                jobs=[v1.JobSpec(group=name)])

    @promise("Job.payload_bytes", "body, attributes, dedup key and group together")
    def test_the_name_counts_as_payload(self) -> None:
        short, long = (self.peek(self.enqueue(group="g" * size)[0]) for size in (1, 101))
        self.assertEqual(long.payload_bytes - short.payload_bytes, 100)

    @promise("NextJob", "the first READY job is the one whose turn it is, unless all groups wait")
    def test_peek_shows_the_job_in_turn(self) -> None:
        self.set_queue(group_max_reserved=1)
        a1, a2, b1 = self.add("aab")
        for expected in (a1, b1, a2):
            first = {"queue": self.queue, "state": v1.JOB_STATE_READY}
            self.assertEqual(self.call("Peek", next=first).job.id, expected)
            self.take([] if expected == a2 else [expected], max_jobs=1)

    @promise("JobFilter.group", "Only that group's jobs are examined. 0..128 bytes.")
    def test_filter(self) -> None:
        for state, spec in ((v1.JOB_STATE_READY, {}), (v1.JOB_STATE_BURIED, {"buried": True}),
                            (v1.JOB_STATE_DELAYED, {"delay": span(LONG_S)})):
            ids = self.add("ab-ba", **spec)
            page = self.call("ListJobs", queue=self.queue, state=state, filter={"group": "b"})
            self.assertEqual(([job.id for job in page.jobs], page.scanned_jobs), (ids[1::2], 2))
            newest = self.listed(state, filter={"group": "a"}, newest_first=True)
            self.assertEqual(newest, [ids[4], ids[0]])
            self.assertEqual(self.listed(state, filter={"group": "x" * 128}), [])
            self.assertEqual(self.listed(state), ids)
        self.assert_invalid("filter.group", "ListJobs", queue=self.queue,
                            state=v1.JOB_STATE_READY, filter={"group": "x" * 129})


class GroupOptions(GroupContract):
    @promise("Queue.group_max_reserved", "No group option applies to jobs without a group. 0..2^63")
    @promise("GROUP_WAIT_LIMIT", "as many reserved ones as group_max_reserved")
    @promise("JobGroup.wait_end_time", "or its lease expires")
    @promise("QueueCounts.waiting_groups", "Groups that have ready jobs and wait")
    def test_limit(self) -> None:
        self.assertEqual(self.set_queue(group_max_reserved=MAX).group_max_reserved, MAX)
        self.assert_invalid("queue.group_max_reserved", "UpdateQueue",
                            queue=v1.Queue(name=self.queue, group_max_reserved=MAX + 1))
        self.set_queue(group_max_reserved=1)
        a1, a2, b1 = self.add("aab")
        lease, _ = self.take([a1, b1])
        self.take(self.add("---"))
        group = self.assert_wait("a", v1.GROUP_WAIT_LIMIT, a1)
        self.assertAlmostEqual(group.wait_end_time.seconds,
                               self.peek(a1).lease_expire_time.seconds, delta=5)
        self.assert_wait("b", v1.GROUP_WAIT_UNSPECIFIED)
        self.assertEqual((self.counts().groups, self.counts().waiting_groups), (2, 1))
        self.settle("Delete", lease)
        self.take([a2])

    @promise("Queue.group_failure", "Default: NEXT")
    @promise("GROUP_FAILURE_NEXT", "They go on.")
    def test_next(self) -> None:
        self.assertEqual(self.set_queue(group_max_reserved=1).group_failure, v1.GROUP_FAILURE_NEXT)
        self.assert_invalid("queue.group_failure", "UpdateQueue",
                            queue=v1.Queue(name=self.queue, group_failure=4))
        first, second = self.add("aa")
        self.fail_for_long(*self.take([first]))
        self.take([second])

    @promise("GROUP_FAILURE_WAIT", "They wait while it is delayed, and go on if it is buried.")
    @promise("GROUP_FAILURE_WAIT", "A job that its producer delayed holds nobody.")
    @promise("GROUP_WAIT_RETRY", "waits for its next try")
    def test_wait(self) -> None:
        self.set_queue(group_max_reserved=1, group_failure=v1.GROUP_FAILURE_WAIT)
        _, (first, second) = self.add("a", delay=span(LONG_S)), self.add("aa")
        self.fail_for_long(*self.take([first]))
        self.take([])
        self.assert_wait("a", v1.GROUP_WAIT_RETRY, first)
        self.call("KickJobs", job_ids=[first])
        self.settle("Bury", *self.take([first]))
        self.take([second])

    @promise("GROUP_FAILURE_STOP", "they also wait while any job of the group is buried")
    @promise("GROUP_WAIT_BURIED", "Kick or delete that job.")
    @promise("QueueCounts.stopped_groups", "wait for GROUP_WAIT_BURIED")
    def test_stop(self) -> None:
        self.set_queue(group_max_reserved=1, group_failure=v1.GROUP_FAILURE_STOP)
        first, second = self.add("aa")
        for cure, freed in (("KickJobs", first), ("DeleteJobs", second)):
            self.settle("Bury", *self.take([first]))
            self.take([])
            self.assert_wait("a", v1.GROUP_WAIT_BURIED, first)
            self.assertEqual(self.counts().stopped_groups, 1)
            self.call(cure, job_ids=[first])
            self.assertEqual(self.assert_wait("a", v1.GROUP_WAIT_UNSPECIFIED).oldest_job_id, freed)
        self.take([second])

    @promise("Queue.group_max_rate", "Limits the hand-outs of each group, including retries.")
    @promise("GROUP_WAIT_RATE", "group_max_rate or its override allows none yet")
    @promise("QueueCounts.groups", "or a rate limit that has not recovered")
    def test_rate(self) -> None:
        self.set_queue(group_max_rate=DAILY)
        retried, done = self.take(self.add("ab"))
        self.settle("Release", retried, mode=v1.RELEASE_MODE_FAIL, delay=span(0))
        self.settle("Delete", done)
        self.assertEqual(self.counts().groups, 2)
        self.add("b")
        self.take(self.add("--"))
        for name in "ab":
            self.assert_wait(name, v1.GROUP_WAIT_RATE)
        self.set_queue(group_max_rate={"jobs": 20, "period": span(1), "burst": 1})
        self.assertCountEqual([self.reserve()[0].group for _ in "ab"], "ab")

    @promise("Queue.group_runs", "up to 100 consecutive jobs of one priority")
    @promise("GROUP_WAIT_RUN", "an earlier one is reserved")
    def test_runs(self) -> None:
        self.assertTrue(self.set_queue(group_runs=True).group_runs)
        ids = self.add("ab" * 3 + "a" * 100)
        a_ids = ids[0:6:2] + ids[6:]
        leases = self.take(a_ids[:100] + ids[1:6:2])
        self.settle("Delete", *leases[1:])
        self.take([])
        self.assert_wait("a", v1.GROUP_WAIT_RUN, a_ids[0])
        self.settle("Delete", leases[0])
        self.take(a_ids[100:])

    @promise("ReleaseRequest.hold_group", "while the other groups go on")
    @promise("ReleaseRequest.hold_group", "without a group waits at least this long itself. 0..1 h")
    @promise("ReleaseRequest.hold_group", "It never shortens a hold. ResumeQueue ends the holds")
    @promise("GROUP_WAIT_HOLD", "A worker has put it on hold")
    def test_hold(self) -> None:
        (first, second), (plain,) = self.take(self.add("aa")), self.take(self.add("-"))
        self.assert_invalid("hold_group", "Release", leases=[first], hold_group=span(3600.000001))
        self.settle("Release", first, plain, hold_group=span(3600))
        self.settle("Release", second, hold_group=span(0.000001))
        self.take(self.add("b") + self.add("-"))
        self.assertEqual(self.peek(plain.job_id).state, v1.JOB_STATE_DELAYED)
        self.assert_wait("a", v1.GROUP_WAIT_HOLD)
        self.call("ResumeQueue", queue=self.queue)
        self.assertEqual([job.id for job in self.reserve(2)], [first.job_id, second.job_id])


class GroupLists(GroupContract):
    @promise("JobGroup.oldest_job_id", "Its oldest ready job of the most urgent priority")
    @promise("JobGroup.oldest_job_create_time", "Unset: none is ready.")
    @promise("ListGroups", "Jobs without a group are not listed.")
    def test_counts(self) -> None:
        self.take(self.add("a"))
        self.add("aab", delay=span(LONG_S))
        self.add("aaa", buried=True)
        self.add("aaa-")
        (urgent,) = self.add("a", priority=1)
        a, b = self.groups()
        self.assertEqual((a.reserved, a.delayed, a.buried, a.ready), (1, 2, 3, 4))
        self.assertEqual((a.oldest_job_id, b.oldest_job_id), (urgent, 0))
        self.assertAlmostEqual(a.oldest_job_create_time.seconds,
                               self.peek(urgent).create_time.seconds, delta=5)
        self.assertFalse(b.HasField("oldest_job_create_time"))

    @promise("ListGroups", "NOT_FOUND with QUEUE_NOT_FOUND")
    @promise("ListGroupsRequest.name", "only the group with this name, if it exists")
    @promise("ListGroupsRequest.prefix", "only groups whose names start with this")
    @promise("ListGroupsRequest.only_waiting", "returns only groups that wait")
    @promise("ListGroupsRequest.page_size", "0..1000. Default and 0: 100.")
    @promise("ListGroupsRequest.page_token", "Only page_size may differ")
    @promise("ListGroupsRequest.stale", "answers from its own copy")
    def test_selection_and_pages(self) -> None:
        self.assert_refused(self.refusal("ListGroups", queue=self.queue),
                            "NOT_FOUND", "QUEUE_NOT_FOUND")
        self.set_queue(group_failure=v1.GROUP_FAILURE_STOP)
        names = [f"g{number:03}" for number in range(130)]
        self.call("Enqueue", queue=self.queue, jobs=[{"group": name} for name in reversed(names)])
        self.bury(1, group="g120")
        first = self.call("ListGroups", queue=self.queue)
        rest = self.call("ListGroups", queue=self.queue, page_token=first.next_page_token)
        self.assertEqual((len(first.groups), rest.next_page_token), (100, ""))
        self.assertEqual([group.name for group in [*first.groups, *rest.groups]], names)
        for fields, expected in (({"name": "g007"}, ["g007"]), ({"name": "g00"}, []),
                                 ({"prefix": "g01"}, names[10:20]),
                                 ({"only_waiting": True}, ["g120"]), ({"page_size": 1000}, names)):
            self.assertEqual([group.name for group in self.groups(**fields)], expected, fields)
        self.eventually(lambda: self.groups(name="g007", stale=True))
        for field, value in (("page_size", 1001), ("name", "x" * 129), ("prefix", "x" * 129)):
            self.assert_invalid(field, "ListGroups", queue=self.queue, **{field: value})
        self.assert_invalid("page_token", "ListGroups", queue=self.queue, prefix="g",
                            page_token=first.next_page_token)
