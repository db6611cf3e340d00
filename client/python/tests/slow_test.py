"""An evenly slow cluster. A client once gave up each attempt just before its response."""

from __future__ import annotations

import math
import unittest
from typing import Any
from unittest import mock

from impostor import Impostor
from node_case import PATIENCE_S, NodeTest, main, wait_until

from holdfast_queue import Client, Unavailable
from holdfast_queue._model._protocol import METHODS
from holdfast_queue._transport._link import Link
from holdfast_queue._transport._link_watch import LinkWatch
from holdfast_queue._worker._leases import Leases


class LimitTest(unittest.TestCase):
    """The clock is simulated, and nothing is sent."""

    def setUp(self) -> None:
        self.now = 0.0
        self.calls = Client([f"127.0.0.1:{port}" for port in range(1, 6)])._calls

    def limits(self, *delays: float, name: str = "Delete", usual: float = 3, **fields: Any) -> Any:
        """Makes one call whose attempts need these times, and returns their limits."""
        limits = []

        def attempt(node: Any, method: Any, request: Any, limit: float, level: int) -> Any:
            delay = delays[len(limits)]
            limits.append(round(limit, 2))
            self.now += min(delay, limit)
            late = Unavailable("late", code="DEADLINE_EXCEEDED", retryable=True)
            return late if delay > limit else method.response()

        clock = mock.patch("holdfast_queue._transport._calls.time", monotonic=lambda: self.now)
        no_copies = mock.patch("holdfast_queue._transport._calls.OVERLAPPED", ())
        with clock, no_copies, mock.patch.object(self.calls, "attempt", attempt):
            self.calls.call(name, METHODS[name].request(**fields), 15, usual)
        return limits

    def test_the_wait_of_a_suspension_is_no_long_poll(self) -> None:
        self.limits(1.2, name="Complete", wait={"wake_after": 1})
        self.assertEqual(self.limits(1.2, name="Touch", usual=0.25), [3.6])

    def test_the_limit_grows_with_each_timeout_and_serves_later_calls(self) -> None:
        self.assertEqual(self.limits(*[1.2] * 4, usual=0.25), [0.25, 0.5, 1, 2])
        self.assertEqual(self.limits(1.2, name="Touch", usual=0.25), [3.6])

    def test_only_fast_first_attempts_of_writes_lower_the_limit_of_writes(self) -> None:
        self.assertEqual(self.limits(4, 0.1), [3, 6])
        self.assertEqual(self.limits(0.01, name="GetQueue"), [3])
        self.assertEqual([self.limits(0.01) for _ in range(3)], [[6], [4.2], [3]])

    def test_two_silent_nodes_leave_time_for_a_third(self) -> None:
        self.assertEqual(self.limits(math.inf, math.inf, 0.01, usual=5), [5, 8, 2])

    def test_a_long_poll_is_no_slow_response(self) -> None:
        self.limits(10, name="Reserve", usual=15, wait={"seconds": 10})
        self.assertEqual(self.limits(0.01), [3])

    def test_renewals_start_sooner_and_may_take_longer(self) -> None:
        leases = Leases(self.calls, print, print)
        self.assertEqual((leases._renewal_delay(15), self.calls.patience(2)), (5, 2))
        self.limits(4, 4)
        self.assertEqual((leases._renewal_delay(15), self.calls.patience(2)), (3, 12))


class StreamTest(NodeTest):
    def watch(self, *, is_silent: bool, others_are: bool = False) -> tuple[LinkWatch, Link]:
        proxies = {}
        for _ in range(2):
            proxy = Impostor((lambda *_: None) if others_are else None, self.node.endpoint)
            self.addCleanup(proxy.close)
            proxies[proxy.endpoint] = proxy
        self.hf = Client(list(proxies))
        self.addCleanup(self.hf.close)
        nodes = self.hf._nodes
        proxies[nodes.current.endpoint].reply = (lambda *_: None) if is_silent else None
        link = Link(nodes.current, self.hf._calls, ())
        return LinkWatch(nodes, lambda: link, print, keeps_leases=True), link

    def test_a_late_call_alone_ends_no_stream(self) -> None:
        watch, link = self.watch(is_silent=False)
        with mock.patch("holdfast_queue._transport._link_watch._PROBE_AFTER_LATE_S", PATIENCE_S):
            self.assertFalse(watch._must_leave(link, is_late=True))

    def test_a_stream_stays_if_no_other_node_is_faster(self) -> None:
        watch, link = self.watch(is_silent=True, others_are=True)
        with mock.patch("holdfast_queue._transport._link_watch._PROBE_S", 0.1):
            self.assertFalse(watch._must_leave(link, is_late=True))

    def test_a_stream_leaves_the_only_silent_node(self) -> None:
        watch, link = self.watch(is_silent=True)
        with mock.patch("holdfast_queue._transport._link_watch._PROBE_S", PATIENCE_S):
            self.assertTrue(watch._must_leave(link, is_late=True))

    def test_only_a_stream_that_keeps_its_leases_is_probed_after_a_second(self) -> None:
        watch, link = self.watch(is_silent=True)
        releasing = LinkWatch(self.hf._nodes, lambda: link, print, keeps_leases=False)
        clock = mock.patch("holdfast_queue._transport._link_watch.time").start()
        probe = mock.patch.object(LinkWatch, "_is_silent", return_value=True).start()
        self.addCleanup(mock.patch.stopall)
        for quiet_s, patiences in ((0.9, []), (1.1, [0.75]), (3.1, [0.75, 3])):
            probe.reset_mock()
            clock.monotonic.return_value = link.heard_at + quiet_s
            for one in (watch, releasing):
                one._must_leave(link, is_late=False)
            self.assertEqual([call.args[1] for call in probe.call_args_list], patiences)

    def test_the_streams_at_one_node_share_a_probe(self) -> None:
        watch, link = self.watch(is_silent=False)
        link.heard_at -= 10 * PATIENCE_S
        watch._quiet_s = PATIENCE_S
        self.assertFalse(watch._is_silent(link.node, PATIENCE_S))
        with mock.patch.object(watch, "_is_silent", return_value=True):
            self.assertFalse(watch._must_leave(link, is_late=False))

    def test_a_stream_leaves_a_node_that_responds_only_to_probes(self) -> None:
        self.watch(is_silent=False)
        worker = self.work(print)
        first = wait_until(lambda: worker.status().node)
        self.hf._nodes.move_from(self.hf._nodes.current, late=True)
        wait_until(lambda: worker.status().node not in ("", first))


if __name__ == "__main__":
    main()
