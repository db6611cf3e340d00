"""The limits and the pause of one group, on a real node: overrides_test.py HOLDFAST"""

import asyncio
from collections import Counter

from node_case import NodeTest, main

from holdfast_queue import AsyncClient, FakeHoldfast, QueueFull, RateLimit


class OverridesTest(NodeTest):
    def test_an_update_changes_only_what_it_names(self) -> None:
        rate = RateLimit(50, 60, 5)
        steps = [
            ({"max_reserved": 20}, 20, None),
            ({"max_rate": rate}, 20, rate),
            ({"max_reserved": "unlimited"}, 0, rate),
            ({"max_rate": "unlimited"}, 0, RateLimit(0)),
            ({"max_reserved": "inherit"}, None, RateLimit(0)),
            ({"max_reserved": 1, "max_rate": "inherit"}, 1, None),
        ]
        self.hf.pause_group(self.queue, 42)
        for change, *expected in steps:
            group = self.hf.update_group(self.queue, 42, **change)
            self.assertEqual([group.max_reserved, group.max_rate, group.paused], [*expected, True])
            self.assertEqual(list(self.hf.list_groups(self.queue)), [group])
        self.assertEqual(self.hf.resume_group(self.queue, "42").max_reserved, 1)
        self.hf.update_group(self.queue, 42, max_reserved="inherit")
        self.assertEqual(list(self.hf.list_groups(self.queue, only_overridden=True)), [])

    def test_each_group_gets_its_own_limit(self) -> None:
        self.hf.update_queue(self.queue, group_max_reserved=2)
        self.hf.update_group(self.queue, "paying", max_reserved=4)
        self.hf.update_group(self.queue, "own", max_reserved="unlimited")
        self.hf.pause_group(self.queue, "abusive")
        for group in ("free", "paying", "own", "abusive"):
            self.hf.enqueue_many(self.queue, range(6), group=group)
        taken = Counter(job.group for job in self.hf.reserve(self.queue, max_jobs=100))
        self.assertEqual(taken, {"free": 2, "paying": 4, "own": 6})
        counts = self.hf.get_queue(self.queue).counts
        self.assertEqual((counts.overridden_groups, counts.paused_groups), (3, 1))
        groups = list(self.hf.list_groups(self.queue, only_overridden=True))
        waits = [(one.name, one.wait, one.paused_at is not None) for one in groups]
        expected = [("abusive", "paused", True), ("own", None, False), ("paying", "limit", False)]
        self.assertEqual(waits, expected)
        resumed = asyncio.run(AsyncClient(self.hf).resume_group(self.queue, "abusive"))
        self.assertEqual((resumed.paused, resumed.paused_at), (False, None))
        self.assertEqual(len(self.hf.reserve(self.queue, max_jobs=100)), 2)

    def test_a_full_group_raises_queue_full(self) -> None:
        self.hf.update_queue(self.queue, group_max_jobs=1)
        self.assertEqual(self.hf.update_group(self.queue, "big", max_jobs=2).max_jobs, 2)
        for group in ("big", "big", "small"):
            self.hf.enqueue(self.queue, "x", group=group)
        with self.assertRaisesRegex(QueueFull, "'big' is full: its limit is 2 jobs"):
            self.hf.enqueue(self.queue, "x", group="big")
        self.assertEqual(self.hf.update_group(self.queue, "big", max_jobs="unlimited").max_jobs, 0)
        self.hf.enqueue(self.queue, "x", group="big")
        self.assertIsNone(self.hf.update_group(self.queue, "big", max_jobs="inherit").max_jobs)


class RejectionTest(NodeTest):
    def test_wrong_arguments_name_their_cause(self) -> None:
        update = self.hf.update_group
        self.assertRaisesRegex(ValueError, '"inherit" to follow', update, "q", "a", max_rate=None)
        self.assertRaisesRegex(ValueError, "RateLimit", update, "q", "a", max_rate="50/s")
        self.assertRaisesRegex(TypeError, "RateLimit", update, "q", "a", max_rate=50)
        self.assertRaisesRegex(ValueError, "max_reserved must", update, "q", "a", max_reserved=-1)
        self.assertRaisesRegex(ValueError, "group is empty", self.hf.pause_group, "q", "")
        self.assertRaisesRegex(ValueError, "queue is empty", list, self.hf.list_groups(""))

    def test_the_fake_says_that_it_lacks_them(self) -> None:
        fake = FakeHoldfast()
        self.assertRaisesRegex(ValueError, "does not model", fake.pause_group, "q", "a")
        groups = fake.list_groups("q", only_overridden=True)
        self.assertRaisesRegex(ValueError, "does not model", list, groups)


if __name__ == "__main__":
    main()
