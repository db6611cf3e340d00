"""Responses that do not come from Holdfast. An ingress's 404 once ended every worker."""

from __future__ import annotations

import asyncio
import contextlib
import gc
import itertools
import threading
import weakref
from concurrent.futures import ThreadPoolExecutor
from typing import Any
from unittest import mock

from impostor import Impostor, Reply, bare, no_status, page, reset
from node_case import PATIENCE_S, NodeTest, main, wait_until

from holdfast_queue import AsyncClient, Client, HoldfastError, TooLarge, Unavailable
from holdfast_queue._model._protocol import METHODS
from holdfast_queue._transport._statuses import foreign

HTML = b"<html>Please try again later.</html>"
REPLIES: dict[str, Reply | bytes] = {
    **{f"HTTP {status}": page(status, HTML) for status in (301, 400, 401, 404, 413, 429, 503)},
    "HTTP 403": page(403),
    "HTTP/1": b"HTTP/1.1 400 Bad Request\r\nContent-Length: 0\r\n\r\n",
    "UNIMPLEMENTED": bare(12),
    "unknown service": bare(12, "unknown service"),
    "RESOURCE_EXHAUSTED": bare(8, "local_rate_limited"),
    "PERMISSION_DENIED": bare(7, "access denied"),
    "NOT_FOUND": bare(5, "", ("grpc-status-details-bin", "////")),
    "UNAUTHENTICATED: a?b": bare(16, "a%0Ab" + "c" * 1000),
    "no healthy upstream": bare(14, "no healthy upstream"),
    "no message": bare(0),
    "No status": no_status,
    "error code 2": reset(2),
    "error code 11": reset(11),
}


class ForeignTest(NodeTest):
    def behind(self, reply: Reply | bytes | None, *, is_checked: bool = True) -> Impostor:
        """is_checked: the outage begins after the client has checked the node's level."""
        proxy = Impostor(reply, self.node.endpoint)
        self.addCleanup(proxy.close)
        self.hf = Client(proxy.endpoint, timeout=PATIENCE_S, on_event=self.events.append)
        self.addCleanup(self.hf.close)
        self.hf._nodes.current.level.known = 9 if is_checked else 0
        return proxy

    def test_each_reply_is_retried_and_named(self) -> None:
        for (words, reply), is_checked in itertools.product(REPLIES.items(), (False, True)):
            with self.subTest(words, is_checked=is_checked):
                self.events = []
                proxy = self.behind(reply, is_checked=is_checked)
                added = self.hf.submit(self.queue, 1)
                error = wait_until(lambda: self.events)[0].error
                self.assertIn(f"{proxy.endpoint} responded, but not as Holdfast", str(error))
                self.assertIn(words, str(error))
                self.assertLess(len(str(error)), 250)
                self.assertEqual((error.code, error.outcome_known), ("UNAVAILABLE", not is_checked))
                proxy.reply = None
                proxy.cut()
                self.assertEqual(self.hf.get_job(added.result(PATIENCE_S)).data, 1)

    def test_a_wrong_address_is_named_at_the_timeout_and_is_no_old_server(self) -> None:
        self.behind(bare(12))
        calls = (
            lambda: self.hf.enqueue(self.queue, 1, timeout=3),
            lambda: self.hf.call("ListSteps", job_id=1, timeout=3),
            lambda: self.hf.wait_for_job(1, timeout=3),
            lambda: asyncio.run(AsyncClient(self.hf).wait_for_job(1, timeout=3)),
        )
        with ThreadPoolExecutor(len(calls)) as pool:
            for result in [pool.submit(call) for call in calls]:
                self.assertRaisesRegex(Unavailable, "not as Holdfast", result.result)

    def test_a_dead_node_is_not_called_foreign(self) -> None:
        self.behind(None).close()
        with self.assertRaises(Unavailable) as caught:
            self.hf.call("GetNodeInfo", timeout=0.2)
        self.assertNotIn("not as Holdfast", str(caught.exception))

    def test_a_node_reports_an_unknown_method(self) -> None:
        path = "/holdfast.v1.Holdfast/OfALaterVersion"
        with mock.patch.object(METHODS["ListSteps"], "path", path):
            with self.assertRaises(HoldfastError) as caught:
                self.hf.call("ListSteps")
            self.assertEqual(caught.exception.code, "UNIMPLEMENTED")

    def test_a_request_that_grpc_cannot_send_is_not_retried(self) -> None:
        self.behind(None)
        limit = {"grpc.max_send_message_length": 1000}
        with mock.patch.dict("holdfast_queue._transport._channel._OPTIONS", limit):
            self.assertRaises(TooLarge, self.hf.enqueue, self.queue, bytes(2000))

    def test_a_worker_warns_once_and_replaces_its_connection(self) -> None:
        for reply in (page(404, HTML), bare(16), page(200, HTML)):
            self.events = []
            proxy = self.behind(reply)
            with self.assertLogs("holdfast_queue", "WARNING") as logs:
                worker = self.work(lambda job: None)
                wait_until(lambda proxy=proxy: proxy.paths.count("Work") >= 2)
                proxy.reply = None
                self.node.client().enqueue(self.queue, 1)
                wait_until(lambda: self.kinds() == ["done"])
                worker.close()
            self.assertEqual(sum("not as Holdfast" in line for line in logs.output), 1)

    def test_a_job_ends_once_after_an_outage(self) -> None:
        proxy, started, go_on = self.behind(None), threading.Event(), threading.Event()

        def handler(job: Any) -> int:
            started.set()
            go_on.wait(PATIENCE_S)
            return job.step("attempt", lambda: job.attempt)

        self.work(handler)
        with ThreadPoolExecutor(1) as pool:
            result = pool.submit(self.hf.enqueue_and_wait, self.queue, 1, timeout=PATIENCE_S)
            self.assertTrue(started.wait(PATIENCE_S))
            proxy.reply = bare(12)
            proxy.cut()
            go_on.set()
            wait_until(lambda: proxy.paths.count("AddSteps") >= 2)
            proxy.reply = None
            self.assertEqual(result.result(), 1)

    def test_a_replaced_connection_lasts_as_long_as_its_stream(self) -> None:
        worker = self.work(lambda job: None, on_disconnect="release")  # Its stream uses gRPC.
        wait_until(lambda: worker.status().node)
        node = self.hf._nodes.current
        with mock.patch.object(node._channel, "close", wraps=node._channel.close) as close:
            with mock.patch("holdfast_queue._transport._nodes._FOREIGN_S", 0):
                node.failed(foreign(node.endpoint, "HTTP 429"))
            self.hf.enqueue_and_wait(self.queue, 1, timeout=PATIENCE_S)
            close.assert_not_called()
            worker.close()
            wait_until(lambda: close.called)


class ErrorTest(NodeTest):
    def test_a_failure_keeps_its_backoff_if_the_policy_cannot_be_read(self) -> None:
        outage = foreign(self.node.endpoint, "HTTP 503")
        with mock.patch("holdfast_queue._worker._policies.Policies.read", side_effect=outage):
            self.work(lambda job: 1 / 0, backoff=lambda failures: "1h", max_attempts=2)
            with mock.patch.object(self.hf._calls, "call", wraps=self.hf._calls.call) as call:
                self.hf.enqueue(self.queue, 0)
                self.assertEqual(wait_until(self.kinds)[0], "failed")
        release = next(one.args[1] for one in call.call_args_list if one.args[0] == "Release")
        self.assertEqual(release.delay.seconds, 3600)

    def test_an_unexpected_error_in_the_stream_fails_the_worker(self) -> None:
        with mock.patch(
            "holdfast_queue._worker._feed.Feed._begin_to_follow", side_effect=MemoryError
        ):
            worker = self.work(print)
            wait_until(lambda: worker.status().state == "failed")

    def test_a_caught_error_keeps_no_variable_of_its_caller(self) -> None:
        def catch(call: Any, *arguments: Any) -> Any:
            variable = threading.Event()
            with contextlib.suppress(HoldfastError):
                self.fail(call(*arguments))
            return weakref.ref(variable)

        gc.disable()
        self.addCleanup(gc.enable)
        self.assertIsNone(catch(self.hf.get_queue, "missing")())
        self.assertIsNone(catch(self.hf.wait_for_job, 1 << 40)())
        self.assertIsNone(catch(self.hf.enqueue, "not a name", 1)())


if __name__ == "__main__":
    main()
