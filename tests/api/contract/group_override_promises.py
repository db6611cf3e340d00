"""UpdateGroup: the limits and the pause of one group."""

from typing import Any

from tests.api.contract.contract import LONG_S, WAIT_S, promise, span
from tests.api.contract.group_promises import DAILY, MAX, GroupContract
from tests.api.contract.stubs import v1


class Overrides(GroupContract):
    def override(self, group: str, *paths: str, **overrides: Any) -> Any:
        return self.call("UpdateGroup", queue=self.queue, group=group, overrides=overrides,
                         update_mask={"paths": paths}, accept="group_limit_breaks_order")

    def overridden(self) -> tuple[int, int]:
        counts = self.counts()
        return counts.overridden_groups, counts.paused_groups

    @promise("GroupOverrides.max_reserved", "Replaces Queue.group_max_reserved.")
    @promise("GroupOverrides.max_reserved", "0: no limit. Unset: the queue's option applies.")
    @promise("GroupOverrides", "its jobs start in order, but run at the same time")
    @promise("UpdateGroup", "Existing leases stay valid.")
    def test_own_limit_replaces_that_of_the_queue(self) -> None:
        self.set_queue(group_max_reserved=1, group_failure=v1.GROUP_FAILURE_WAIT)
        self.override("a", max_reserved=2)
        self.override("b", max_reserved=0)
        a1, a2, a3, b1, b2, b3, c1, _ = self.add("aaabbbcc")
        first, _, _, second, *_ = self.take([a1, b1, c1, a2, b2, b3])
        self.override("a", "max_reserved")
        self.settle("Delete", first)
        self.assert_wait("a", v1.GROUP_WAIT_LIMIT, a2)
        self.settle("Delete", second)
        self.take([a3])

    @promise("GroupOverrides", "With group_runs the order stays, and the limit is the longest run.")
    def test_runs_do_not_overlap_under_a_higher_limit(self) -> None:
        self.set_queue(group_runs=True, group_max_reserved=1)
        self.override("a", max_reserved=2)
        ids = self.add("aaaa")
        first, second = self.take(ids[:2])
        self.settle("Delete", first)
        self.take([])
        self.settle("Delete", second)
        self.take(ids[2:])

    @promise("GroupOverrides.max_rate", "Replaces Queue.group_max_rate. Empty: no limit.")
    @promise("GroupOverrides.max_rate", "A new rate does not refill the tokens")
    def test_own_rate_replaces_that_of_the_queue(self) -> None:
        self.set_queue(group_max_rate=DAILY)
        self.override("a", max_rate={**DAILY, "burst": 2})
        self.assertTrue(self.override("b", max_rate={}).overrides.HasField("max_rate"))
        a1, a2, a3, _, b1, b2, b3, c1, _ = self.add("aaaabbbcc")
        self.take([a1, b1, c1, a2, b2, b3])
        self.assert_wait("a", v1.GROUP_WAIT_RATE)
        self.override("a", max_rate={**DAILY, "burst": 3})
        self.take([a3])

    @promise("GroupOverrides.paused", "the group hands out no jobs. Producers can still enqueue")
    @promise("GROUP_WAIT_PAUSED", "This comes before all other reasons.")
    @promise("JobGroup.pause_time", "When it was paused. Unset: it is not paused.")
    @promise("UpdateGroup", "Idempotency: repeating is harmless.")
    def test_pause_stops_one_group(self) -> None:
        (lease,) = self.take(self.add("a"))
        paused = self.override("a", paused=True)
        self.assertEqual((paused.name, paused.reserved), ("a", 1))
        self.assertTrue(paused.HasField("pause_time"))
        self.assertEqual(self.override("a", paused=True).overrides, paused.overrides)
        self.settle("Release", lease, hold_group=span(LONG_S))
        self.take(self.add("ab-")[1:])
        self.assertEqual(self.assert_wait("a", v1.GROUP_WAIT_PAUSED).ready, 2)
        resumed = self.override("a", "paused")
        self.assertEqual((resumed.wait, resumed.HasField("pause_time")),
                         (v1.GROUP_WAIT_HOLD, False))

    @promise("Reserve", "If no job is ready, the call waits for one")
    def test_resume_and_higher_limit_wake_a_waiting_reserve(self) -> None:
        self.override("a", paused=True, max_reserved=1)
        request = v1.ReserveRequest(queues=[self.queue], wait=span(WAIT_S / 2), lease=span(LONG_S))
        for limit, job_id in enumerate(self.add("aa"), 1):
            waiting = self.nodes.method("Reserve").future(request, timeout=WAIT_S)
            self.take([])
            self.override("a", "*", max_reserved=limit)
            self.assertEqual([job.id for job in waiting.result().jobs], [job_id])

    @promise("GroupOverrides", "PurgeQueue and ResumeQueue keep them, and DeleteQueue deletes them")
    def test_only_the_deletion_of_the_queue_ends_overrides(self) -> None:
        self.add("a")
        self.override("a", paused=True)
        self.call("PurgeQueue", queue=self.queue)
        self.call("ResumeQueue", queue=self.queue)
        self.add("a")
        self.take([])
        self.call("DeleteQueue", name=self.queue)
        self.take(self.add("a"))
        self.assertEqual(self.overridden(), (0, 0))

    @promise("UpdateGroup", "The group need not have jobs, and the queue is created if necessary.")
    @promise("UpdateGroup", "Removing overrides never fails for these, and creates no queue.")
    @promise("ListGroupsRequest.only_overridden", "returns only groups that have overrides")
    @promise("QueueCounts.overridden_groups", "with or without jobs")
    @promise("QueueCounts.paused_groups", "Those among them that are paused.")
    def test_groups_without_jobs_are_counted_and_listed(self) -> None:
        self.assertEqual(self.override("a", "*"), v1.JobGroup(name="a", queue=self.queue))
        self.assert_refused(self.refusal("GetQueue", name=self.queue), "NOT_FOUND",
                            "QUEUE_NOT_FOUND")
        self.override("a", max_reserved=0)
        self.override("c", paused=True)
        self.add("b")
        self.assertEqual((self.overridden(), self.counts().groups), ((2, 1), 3))
        page = self.call("ListGroups", queue=self.queue, only_overridden=True, page_size=1)
        rest = self.groups(only_overridden=True, page_token=page.next_page_token)
        self.assertEqual([group.name for group in (*page.groups, *rest)], ["a", "c"])
        self.override("c", "*")
        self.assertEqual([group.name for group in self.groups()], ["a", "b"])

    @promise("UpdateGroupRequest.update_mask", "One that is named but unset in `overrides` is")
    @promise("UpdateGroupRequest.update_mask", "Unset or empty: those that are set in `overrides`.")
    @promise("JobGroup.overrides", "Unset: it has none.")
    def test_mask_chooses_the_overrides(self) -> None:
        self.override("a", max_reserved=MAX, max_rate=DAILY)
        self.assertEqual(self.override("a", paused=True).overrides,
                         v1.GroupOverrides(max_reserved=MAX, max_rate=DAILY, paused=True))
        self.assertEqual(self.override("a", "max_rate", max_reserved=1).overrides,
                         v1.GroupOverrides(max_reserved=MAX, paused=True))
        self.assertFalse(self.override("a", "*").HasField("overrides"))

    @promise("UpdateGroupRequest.group", "1..128 bytes. Required.")
    @promise("GroupOverrides.max_reserved", "0..2^63-1.")
    def test_bounds(self) -> None:
        self.assertEqual(self.override("é" * 64, paused=True).name, "é" * 64)
        cases: list[tuple[str, dict[str, Any]]] = [
            ("queue", {"queue": ""}),
            *(("group", {"group": name}) for name in ("", "x" * 129, "a\n")),
            ("overrides.max_reserved", {"overrides": {"max_reserved": MAX + 1}}),
            ("overrides.max_rate.jobs", {"overrides": {"max_rate": {"burst": 1}}}),
            ("update_mask.paths[1]", {"update_mask": {"paths": ["paused", "ttl"]}})]
        for field, fields in cases:
            self.assert_invalid(field, "UpdateGroup",
                                **{"queue": self.queue, "group": "a", **fields})
