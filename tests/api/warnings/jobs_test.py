"""Enqueues over HTTP: guards, full queues and Idempotency-Key. Also what an operator sees."""

import functools
import unittest
from typing import Any

from tests.api.warnings.warning_case import ORDERED, WarningCase

DOOMED = {"delay": "2h", "ttl": "1h"}


class JobsTest(WarningCase):
    def test_query_and_header_reject_and_silence_a_warning(self) -> None:
        self.start()
        self.set_queue(**ORDERED)
        code = "job_without_group"
        call: dict[str, Any] = {"queue": "q", "jobs": [{}]}
        for query in "", "warnings=warn":
            self.warned(code, f"Enqueue?{query}", **call)
        self.failed(409, "WARNING_REJECTED", "Enqueue?warnings=ERROR&body_format=text", **call)
        status, response = self.post(f"Enqueue?warnings=error&silence_warnings=x%2C+{code}", **call)
        self.assertEqual((status, response.get("warnings", [])), (200, []))
        self.assertEqual(self.post("Enqueue?warnings=strict", **call)[0], 400)
        self.headers["Holdfast-Reject-Warnings"] = code
        self.failed(409, "WARNING_REJECTED", "Enqueue", **call)
        self.assertEqual(self.jobs_by_state(), {"ready": 3})

    def test_query_header_and_silence_accept_a_guard(self) -> None:
        self.start()
        code = "delay_beyond_ttl"
        call: dict[str, Any] = {"queue": "q", "jobs": [{}, DOOMED]}
        self.guarded(code, self.jobs_by_state, "Enqueue", **call)
        self.failed(409, "WARNING_REJECTED", "Enqueue?accept=other", **call)
        self.failed(409, "WARNING_REJECTED", "EnqueuePending", **call)
        self.node.await_metric(f'holdfast_warnings_total{{code="{code}"}}', 3)
        self.assertEqual(self.post(f"Enqueue?silence_warnings={code}", **call)[0], 200)
        self.headers["Holdfast-Accept"] = f"other, {code}"
        self.quiet("Enqueue", **call)
        self.assertEqual(self.jobs_by_state(), {"ready": 3, "delayed": 3})

    def test_fifo_queue_requires_a_group(self) -> None:
        self.start()
        self.set_queue("q.fifo", **ORDERED)
        self.guarded("job_without_group", lambda: self.jobs_by_state("q.fifo"), "Enqueue",
                     queue="q.fifo", jobs=[{}])

    def test_message_starts_no_job_that_could_never_run(self) -> None:
        self.start()
        self.set_queue("q.fifo", **ORDERED)
        for queue, code, job in (("q", "delay_beyond_ttl", DOOMED),
                                 ("q.fifo", "job_without_group", {})):
            send: dict[str, Any] = {"key": {"queue": queue, "dedup_key": "k"}, "name": "m",
                                    "or_enqueue": job}
            self.guarded(code, functools.partial(self.jobs_by_state, queue), "SendMessage", **send)
            self.assertFalse(self.quiet("SendMessage", **send).get("enqueued"))

    def test_series_is_not_guarded_and_its_job_arrives_buried(self) -> None:
        self.start()
        self.node.call("Enqueue", queue="q", jobs=[DOOMED], request_id="relay", request_sequence=1,
                       request_id_lifetime="1h")
        self.assertEqual(self.jobs_by_state(), {"buried": 1})

    def test_full_queue_fails_the_whole_call_and_its_retry_succeeds(self) -> None:
        self.start()
        self.set_queue(max_jobs=2)
        first = self.enqueue(dedup_key="k")
        call: dict[str, Any] = {"queue": "q", "jobs": [{}, {}], "request_id": "a"}
        for method in "Enqueue", "EnqueuePending":
            self.failed(507, "QUEUE_FULL_JOBS", method, **call)
        self.assertIn("never fit", self.failed(400, "INVALID_FIELD", "Enqueue", queue="q",
                                               jobs=[{}] * 3))
        self.assertEqual(self.jobs_by_state(), {"ready": 1})
        self.quiet("DeleteJobs", job_ids=[first])
        self.quiet("Enqueue", **call)
        self.assertEqual(self.jobs_by_state(), {"ready": 2})

    def test_duplicates_need_no_room(self) -> None:
        self.start()
        self.set_queue(max_jobs=2)
        first = self.enqueue(dedup_key="a")
        a, b, c = ({"dedup_key": key} for key in "abc")
        self.failed(507, "QUEUE_FULL_JOBS", "Enqueue", queue="q", jobs=[b, c])
        results = self.quiet("Enqueue", queue="q", jobs=[a, b, b])["results"]
        self.assertEqual((results[0]["job_id"], self.jobs_by_state()), (first, {"ready": 2}))

    def test_full_group_is_named(self) -> None:
        self.start()
        self.set_queue(group_max_jobs=1)
        self.enqueue(group="ben")
        self.assertIn("'ben' is full: its limit is 1 job", self.failed(
            507, "QUEUE_FULL_JOBS", "Enqueue", queue="q",
            jobs=[{"group": "anna"}, {"group": "ben"}]))
        self.assertEqual(self.jobs_by_state(), {"ready": 1})

    def test_results_per_job_fail_the_call_only_if_all_fail(self) -> None:
        self.start()
        self.set_queue(max_jobs=1)
        call: dict[str, Any] = {"queue": "q", "jobs": [{}, {}], "per_job_results": True}
        added, refused = self.quiet("Enqueue", **call)["results"]
        self.assertIn("QUEUE_FULL_JOBS", str(refused["error"]))
        self.failed(507, "QUEUE_FULL_JOBS", "Enqueue", **call)
        self.quiet("DeleteJobs", job_ids=[999, added["job_id"]])
        self.failed(404, "JOB_NOT_FOUND", "DeleteJobs", job_ids=[999, added["job_id"]])

    def test_idempotency_key_is_the_request_id(self) -> None:
        self.start()
        self.headers["Idempotency-Key"] = "a"
        first = self.quiet("Enqueue", queue="q", jobs=[{}])
        self.assertEqual(first["request_id_lifetime"], "300s")
        for fields in {}, {"request_id": "a"}, {"request_id": ""}:
            again = self.quiet("Enqueue", queue="q", jobs=[{}], **fields)
            self.assertEqual((again["results"], again["replayed"]), (first["results"], True))
        self.assertIn("Idempotency-Key", self.failed(400, "INVALID_FIELD", "Enqueue", queue="q",
                                                     jobs=[{}], request_id="b"))
        self.assertIn(f"job {first['results'][0]['job_id']},", self.failed(
            400, "INVALID_FIELD", "Enqueue", queue="q", jobs=[{"body": "eA=="}]))
        self.assertEqual(self.jobs_by_state(), {"ready": 1})
        for _ in range(2):
            self.assertEqual(int(self.quiet("PurgeQueue", queue="q")["deleted_jobs"]), 1)

    def test_idempotency_key_lasts_for_the_dedup_window(self) -> None:
        self.start()
        self.set_queue(dedup_window="24h")
        self.headers["Idempotency-Key"] = "a"
        first = self.quiet("Enqueue", queue="q", jobs=[{}])
        self.assertEqual(first["request_id_lifetime"], "86400s")
        self.node.restart().wait_ready()
        self.assertTrue(self.quiet("Enqueue", queue="q", jobs=[{}])["replayed"])

    def test_operator_sees_the_warnings_of_another_protocol(self) -> None:
        self.start(listen_beanstalk="127.0.0.1:0", log_format="json")
        node = self.node
        node.call("UpdateQueue", queue={"name": "default", "ttl": "1h"})
        puts = b"".join(b"put 0 %d 60 1\r\nx\r\n" % delay for delay in (60, 7200, 7200))
        with node.send(puts, "beanstalk").makefile("rb") as replies:
            for _ in range(3):
                self.assertRegex(replies.readline(), b"^INSERTED")
        node.await_metric('holdfast_warnings_total{code="delay_beyond_ttl"}', 2)
        logged = node.events("call_warning")[0]
        self.assertEqual((logged["code"], logged["queue"]), ("delay_beyond_ttl", "default"))


if __name__ == "__main__":
    unittest.main()
