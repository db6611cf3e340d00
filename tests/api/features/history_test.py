"""Records over JSON and beanstalkd, in bulk tasks, and across restarts and a full disk."""

import json
import unittest
from typing import Any

from tests.api.features.feature_node import FeatureNode
from tests.api.http.http_node import JSON


class HistoryTest(unittest.TestCase):
    def start(self, **settings: Any) -> FeatureNode:
        self.node = FeatureNode(self, **settings).wait_ready()
        return self.node

    def post(self, method: str, status: int = 200, **fields: Any) -> Any:
        answer = self.node.request("POST", f"/v1/{method}", json.dumps(fields).encode(), JSON)
        self.assertEqual(answer[0], status, answer[1])
        return json.loads(answer[1])

    def lease(self, **spec: Any) -> Any:
        self.node.call("Enqueue", queue="q", jobs=[spec])
        return self.node.reserve("q")[0]["lease"]

    def finish(self, result: Any, **spec: Any) -> str:
        lease = self.lease(keep_finished="1h", **spec)
        self.node.call("Delete", leases=[lease], results=[result])
        return str(lease["job_id"])

    def record(self, job_id: str, query: str = "") -> Any:
        return self.post(f"Holdfast/Peek{query}", job_id=job_id, with_finished=True)["job"]

    def test_a_result_has_the_forms_of_a_body(self) -> None:
        self.start()
        cases = [({"json": {"n": [1]}}, {"json": {"n": [1]}}, "JSON"),
                 ({"json": None}, {"json": None}, "JSON"), ({"text": "17"}, {"text": "17"}, "TEXT"),
                 ({"format": "lost", "text": "1"}, {"text": "1"}, "LOST"),
                 ({"value": "/wA="}, {"value": "/wA="}, "BYTES")]
        for given, form, name in cases:
            job_id = self.finish(given, json=[2], attributes={"result": "x", "value": "YQ=="})
            for job in (self.record(job_id, "?body_format=json"),
                        self.post("Holdfast/WaitForJob?body_format=json", job_id=job_id)["job"]):
                self.assertEqual(job["end"]["result"],
                                 {**form, "format": f"RESULT_FORMAT_{name}", "omitted_bytes": 0})
        jobs = self.post("Holdfast/ListJobs?body_format=text", queue="q", state="finished",
                         view="full")["jobs"]
        self.assertEqual([(job["text"], job["end"]["result"].get("text")) for job in jobs],
                         [("[2]", text) for text in ('{"n": [1]}', "null", "17", "1", None)])
        self.assertEqual(self.record(jobs[2]["id"])["end"]["result"]["value"], "MTc=")
        lease = self.lease()
        self.post("Holdfast/Delete", 400, leases=[lease], results=[{"text": "a", "json": 1}])
        self.post("Holdfast/Touch", 400, leases=[lease], progress={"fraction": "NaN"})
        self.assertIn("JOB_NOT_FINISHED",
                      str(self.post("Holdfast/RerunJob", 409, job_id=lease["job_id"])))

    def test_beanstalkd_leaves_records_and_does_not_see_them(self) -> None:
        node = self.start(listen_beanstalk="127.0.0.1:0")
        node.call("UpdateQueue", queue={"name": "default", "keep_finished": "1h"})
        connection = node.send(b"", "beanstalk")
        replies = self.enterContext(connection.makefile("rb"))

        def ask(line: str) -> str:
            connection.sendall(f"{line}\r\n".encode())
            reply = replies.readline().decode()
            if reply.startswith(("OK", "RESERVED")):
                reply += replies.read(int(reply.split()[-1]) + 2).decode()
            return reply.strip()

        job_id = ask("put 0 0 600 1\r\nx").split()[1]
        ask("reserve")
        self.assertEqual(ask(f"delete {job_id}"), "DELETED")
        for command in ("peek", "stats-job", "kick-job", "reserve-job", "delete"):
            self.assertEqual(ask(f"{command} {job_id}"), "NOT_FOUND", command)
        self.assertEqual([ask("peek-buried"), ask("kick 9")], ["NOT_FOUND", "KICKED 0"])
        self.assertTrue(ask("list-tubes").endswith("---\n- default"))
        for line in ("current-jobs-buried: 0\n", "current-tubes: 1\n"):
            self.assertIn(line, ask("stats"))
        end = self.record(job_id)["end"]
        self.assertEqual(end["outcome"], "JOB_OUTCOME_DONE")
        self.assertIn(f"127.0.0.1:{connection.getsockname()[1]}", end["worker"])

    def test_counts_and_tasks(self) -> None:
        node = self.start()
        for group in "aab":
            self.finish({}, group=group)
        (moved,) = node.call("Enqueue", queue="q", jobs=[{"keep_finished": "1h"}])["results"]
        task = {"queue": "q", "action": "move", "target_queue": "to"}
        refusal = self.post("Manage/StartTask", 400, spec={**task, "state": "finished"})
        self.assertIn("must not be FINISHED", refusal["message"])
        self.post("Manage/StartTask", spec={**task, "state": "ready"})
        end = node.call("WaitForJob", job_id=moved["job_id"], wait="100s")["job"]["end"]
        self.assertEqual((end["outcome"], end["target_queue"]), ("JOB_OUTCOME_MOVED", "to"))
        node.wait_until(lambda: node.call("GetQueue", name="q")["counts"]["finished"] == "4")
        for only, count in (({}, 4), ({"group": "a"}, 2), ({"outcome": "moved"}, 1),
                            ({"group": "b", "outcome": "moved"}, 0)):
            counted = self.post("Manage/CountJobs", queue="q", state="finished", filter=only)
            self.assertEqual(int(counted["matching_jobs"]), count, only)

    def test_records_and_progress_outlast_restarts_and_a_full_disk(self) -> None:
        node = self.start()
        done, lease = self.finish({"text": "r"}, group="g"), self.lease(keep_finished="1h")
        large = self.lease(keep_finished="1h")
        node.call("Touch", leases=[lease], progress={"fraction": 0.5})
        before = self.record(done), self.record(lease["job_id"])["progress"]
        for stop in (node.kill, node.stop):
            stop()
            node.start().wait_ready()
            self.assertEqual((self.record(done), self.record(lease["job_id"])["progress"]), before)
        node.settings["min_free_bytes"] = "1000TiB"
        node.restart()

        def ask(method: str, **fields: Any) -> tuple[int, str]:
            return node.request("POST", f"/v1/Holdfast/{method}", json.dumps(fields).encode(), JSON)

        node.wait_until(lambda: "DISK_FULL" in ask("Enqueue", queue="other", jobs=[{}])[1])
        node.wait_until(lambda: ask("ListQueues")[0] == 200)
        self.assertIn("DISK_FULL", str(self.post("Holdfast/RerunJob", 507, job_id=done)))
        node.call("Delete", leases=[lease], results=[{"text": "r"}])
        self.assertEqual(self.record(lease["job_id"])["end"]["result"], before[0]["end"]["result"])
        self.assertNotIn("end", node.call("WaitForJob", job_id=large["job_id"], wait="1ms")["job"])
        node.call("Delete", leases=[large], results=[{"text": "r" * 1000}])
        end = node.call("WaitForJob", job_id=large["job_id"], wait="100s")["job"]["end"]
        self.assertEqual((end["outcome"], end["result"]["format"]),
                         ("JOB_OUTCOME_DONE", "RESULT_FORMAT_LOST"))
        self.assertEqual(node.call("PurgeQueue", queue="q", states="finished")["deleted_jobs"], "3")

    def test_errors_use_the_words_that_people_type(self) -> None:
        self.start()
        for job, words in (({"keep_finished": "91d"}, "91d is outside of 0..90d"),
                           ({"max_delay": "3651d"}, "..3650d"),
                           ({"max_delay": "1s"}, "requires on_repeat to be replace")):
            self.assertIn(words, str(self.post("Holdfast/Enqueue", 400, queue="q", jobs=[job])))


if __name__ == "__main__":
    unittest.main()
