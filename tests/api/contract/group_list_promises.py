"""ListGroups with an order, and over all queues."""

import uuid
from typing import Any

from tests.api.contract.contract import LONG_S, promise, span
from tests.api.contract.group_promises import GroupContract
from tests.api.contract.stubs import v1

BACKLOG, AGE = v1.GROUP_ORDER_BACKLOG, v1.GROUP_ORDER_AGE


class Orders(GroupContract):
    def names(self, order: int, **fields: Any) -> str:
        page = self.call("ListGroups", queue=self.queue, order=order, **fields)
        self.assertEqual((page.next_page_token, page.incomplete), ("", False))
        return "".join(group.name for group in page.groups)

    @promise("GROUP_ORDER_BACKLOG", "The most jobs first, in all states together.")
    @promise("GROUP_ORDER_AGE", "Groups without a ready job come last.")
    @promise("ListGroupsRequest.order", "the top page_size groups, and there are no further pages")
    def test_largest_and_oldest_come_first(self) -> None:
        self.add("aaa", delay=span(LONG_S))
        for groups in "d", "cc", "bb":
            self.add(groups)
        self.assertEqual(self.names(BACKLOG), "abcd")
        self.assertEqual(self.names(AGE), "dcba")
        self.assertEqual(self.names(AGE, page_size=2), "dc")
        self.assertEqual(self.names(BACKLOG, prefix="c"), "c")
        token = self.call("ListGroups", queue=self.queue, page_size=1).next_page_token
        self.assert_invalid("page_token", "ListGroups", queue=self.queue, order=AGE,
                            page_token=token)
        self.assert_invalid("order", "ListGroups", queue=self.queue, order=9)

    @promise("ListGroupsResponse.incomplete", "some that belong in the list may be missing")
    def test_order_by_age_is_exact_or_says_that_it_is_not(self) -> None:
        jobs = [{"group": f"g{number:04}"} for number in range(1000)]
        for _ in range(2):
            self.add("z")
            self.call("Enqueue", queue=self.queue, jobs=jobs[:0:-1])
        self.assertEqual(self.names(AGE, page_size=1), "z")
        self.assertEqual(self.names(BACKLOG, page_size=1), "g0001")
        # Now no group's record tells which job comes next.
        self.reserve(1000)
        self.assertTrue(self.call("ListGroups", queue=self.queue, order=AGE).incomplete)


class AllQueues(GroupContract):
    def setUp(self) -> None:
        super().setUp()
        self.prefix = uuid.uuid4().hex
        for number, groups in (2, "abbb"), (0, "aac"), (1, "-"), (3, "a"):
            self.call("Enqueue", queue=f"{self.queue}.{number}",
                      jobs=[{"group": "" if one == "-" else self.prefix + one} for one in groups])

    def found(self, **fields: Any) -> list[str]:
        found: list[str] = []
        token = ""
        while True:
            page = self.call("ListGroups", prefix=self.prefix, page_token=token, **fields)
            self.assertLessEqual(len(page.groups), fields.get("page_size", 100))
            found += [group.queue[-1:] + group.name[-1] for group in page.groups]
            if not (token := page.next_page_token):
                return found

    @promise("ListGroups", "Without a queue, it lists the groups of all queues")
    @promise("GROUP_ORDER_NAME", "By queue and then by name")
    @promise("JobGroup.queue", "The name of its queue.")
    def test_pages_cross_queues(self) -> None:
        for size in 1, 2, 3, 100:
            self.assertEqual(self.found(page_size=size), ["0a", "0c", "2a", "2b", "3a"])
        self.assertEqual(self.found(name=self.prefix + "a"), ["0a", "2a", "3a"])
        self.call("UpdateGroup", queue=f"{self.queue}.2", group=self.prefix + "b",
                  overrides={"paused": True})
        self.assertEqual(self.found(only_overridden=True), ["2b"])
        self.assertEqual(self.found(only_waiting=True, page_size=1), ["2b"])

    @promise("GroupOrder", "Ties are ordered by queue, and then by name.")
    def test_orders_cross_queues(self) -> None:
        self.assertEqual(self.found(order=BACKLOG), ["a", "2b", "0c"])
        self.assertEqual(self.found(order=BACKLOG, page_size=1), ["a"])
        self.assertEqual(self.found(order=BACKLOG, name=self.prefix + "a"), ["0a", "2a", "3a"])
        self.assertEqual(sorted(self.found(order=AGE)), ["0a", "0c", "2a", "2b", "3a"])

    @promise("ListGroupsResponse.incomplete", "some that belong in the list may be missing")
    def test_sums_are_exact_or_say_that_they_are_not(self) -> None:
        def add(queue: int, names: list[str]) -> None:
            self.call("Enqueue", queue=f"{self.queue}.{queue}",
                      jobs=[{"group": self.prefix + name} for name in names])

        def top(size: int) -> tuple[list[tuple[str, int]], bool]:
            page = self.call("ListGroups", prefix=self.prefix, order=BACKLOG, page_size=size)
            return [(group.name[-1], group.ready) for group in page.groups], page.incomplete

        # These groups hide the job that "a" has in each of the two queues.
        for queue in 2, 3:
            add(queue, [f"{queue}-{number}" for number in range(1000)])
        add(0, ["a"] * 3)
        self.assertEqual(top(1), ([("a", 7)], False))
        self.assertEqual(top(2), ([("a", 7), ("b", 3)], False))
        self.assertEqual(top(3), ([("a", 7), ("b", 3), ("c", 1)], True))
