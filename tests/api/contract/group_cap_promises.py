"""The limit on the jobs of one group."""

from typing import Any

from tests.api.contract.contract import CALL_S, LONG_S, Refusal, promise, span
from tests.api.contract.group_promises import MAX, GroupContract
from tests.api.contract.stubs import v1


class Caps(GroupContract):
    def attempt(self, groups: str, method: str = "Enqueue", **fields: Any) -> str:
        """Sends a job for each letter. Returns the letters, with "." for each that is rejected."""
        jobs = [v1.JobSpec(group=group.strip("-")) for group in groups]
        results = self.call(method, queue=self.queue, jobs=jobs, per_job_results=True,
                            **fields).results
        for group, result in zip(groups, results, strict=True):
            if result.HasField("error"):
                self.assert_full(Refusal.of(result.error), group)
        return "".join("." if result.HasField("error") else group
                       for group, result in zip(groups, results, strict=True))

    def assert_full(self, refusal: Refusal, group: str) -> None:
        self.assert_refused(refusal, "RESOURCE_EXHAUSTED", "QUEUE_FULL_JOBS")
        self.assertEqual(refusal.metadata["group"], group)
        self.assertRegex(refusal.message, f"'{group}' is full: its limit is [0-9]+ job")

    def own_limit(self, group: str, **overrides: Any) -> Any:
        return self.call("UpdateGroup", queue=self.queue, group=group, overrides=overrides,
                         update_mask={"paths": ["max_jobs"]})

    @promise("Queue.group_max_jobs", "of one group, in all states together")
    @promise("Queue.group_max_jobs", 'the ErrorInfo\'s metadata has "group"')
    @promise("QUEUE_FULL_JOBS", "the queue may accept the jobs of others")
    def test_full_group_rejects_only_its_own_jobs(self) -> None:
        self.set_queue(group_max_jobs=5)
        (lease,) = self.take(self.add("a"))
        self.add("a", delay=span(LONG_S))
        self.bury(1, group="a")
        self.assertEqual(self.attempt("a", "EnqueuePending"), "a")
        self.assertEqual(self.attempt("aab------"), "a.b------")
        self.assertEqual(self.attempt("ab", "EnqueuePending"), ".b")
        self.settle("Delete", lease)
        self.assertEqual(self.attempt("aa", batch={"name": "june"}), "a.")
        self.call("PurgeQueue", queue=self.queue)
        self.assertEqual(self.attempt("aaaaaa"), "aaaaa.")

    @promise("GroupOverrides.max_jobs", "Replaces Queue.group_max_jobs. 0..2^63-1. 0: no limit.")
    @promise("GroupOverrides.max_jobs", "Unset: the queue's option applies.")
    def test_own_limit_replaces_that_of_the_queue(self) -> None:
        self.assertEqual(self.own_limit("a", max_jobs=2).overrides.max_jobs, 2)
        self.assertEqual(self.attempt("aaab"), "aa.b")
        self.set_queue(group_max_jobs=1)
        self.own_limit("b", max_jobs=0)
        self.assertEqual(self.attempt("bbcc"), "bbc.")
        self.assertFalse(self.own_limit("b").HasField("overrides"))
        self.assertEqual(self.attempt("b"), ".")
        self.assert_invalid("overrides.max_jobs", "UpdateGroup", queue=self.queue, group="a",
                            overrides={"max_jobs": MAX + 1})

    @promise("Queue.group_max_jobs", "A producer's further jobs for that group are refused")
    def test_duplicate_and_replace_need_no_room(self) -> None:
        self.set_queue(group_max_jobs=1)
        keyed = {"dedup_key": "k", "dedup_scope": v1.DEDUP_SCOPE_WAITING}
        replace = {**keyed, "on_repeat": v1.ON_REPEAT_REPLACE}
        self.assertEqual(self.add("a", **keyed), self.add("a", **keyed))
        self.add("a", **replace)
        self.add("b")
        moved = self.refusal("Enqueue", queue=self.queue, jobs=[{"group": "b", **replace}])
        self.assert_full(moved, "b")
        self.assertEqual([group.ready for group in self.groups()], [1, 1])

    @promise("EnqueueRequest.request_sequence", "it refuses the later jobs of that group")
    def test_series_keeps_the_order_of_a_full_group(self) -> None:
        self.set_queue(group_max_jobs=1)
        keyed = {"dedup_key": "k", "on_repeat": v1.ON_REPEAT_REPLACE}
        self.add("a", **keyed)
        series = {"request_id": "s", "request_sequence": 1, "request_id_lifetime": span(3600)}
        # The second job takes the place of the one that fills the group.
        jobs = [{"group": "a"}, {"group": "b", **keyed}, {"group": "a"}, {"group": "c"}]
        for sent in jobs, []:
            results = self.call("Enqueue", queue=self.queue, jobs=sent, **series).results
            self.assertEqual([one.HasField("error") for one in results], [True, False, True, False])

    @promise("Queue.group_max_jobs", "refused with QUEUE_FULL_JOBS")
    def test_stream_goes_on_after_a_full_group(self) -> None:
        self.set_queue(group_max_jobs=1)
        messages = [v1.EnqueueStreamRequest(queue=self.queue, sequence=number, jobs=jobs)
                    for number, jobs in enumerate(([{}, {"group": "a"}, {"group": "a"}],
                                                   [{"group": "b"}]))]
        stream = self.nodes.method("EnqueueStream")(iter(messages), timeout=CALL_S)
        first, second = (one for response in stream for one in response.acknowledgements)
        self.assert_full(Refusal.of(first.results[2].error), "a")
        self.assert_done([*first.results[:2], *second.results], 3)

    @promise("Queue.group_max_jobs", "count, but pass this limit, so that they never hold up other")
    def test_jobs_from_other_jobs_pass_the_limit(self) -> None:
        self.set_queue(group_max_jobs=1)
        self.add("a")
        # Some of the sources share the target's shard, and some do not.
        sources = [f"{self.queue}.{number}" for number in range(4)]
        follow_ups = [{"queue": self.queue, "job": {"group": group}} for group in "ab"]
        for source in sources:
            self.call("UpdateQueue", queue={"name": source, "dead_letter_queue": self.queue,
                                            "retry_policy": {"max_attempts": 1}})
            self.enqueue(queue=source, group="a")
            (job,) = self.reserve(queues=[source])
            self.call("Complete", lease=job.lease, mode=v1.COMPLETE_MODE_FAIL,
                      follow_ups=follow_ups)
        self.eventually(lambda: [group.ready for group in self.groups()] == [9, 4])
        self.assertEqual(self.attempt("abc"), "..c")
