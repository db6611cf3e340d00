"""Complete, dead letters and batches over JSON and beanstalkd, at limits and across restarts."""

import json
import pathlib
import unittest
from typing import Any

from tests.api.http.http_node import HOLDFAST, JSON, Node
from tests.harness.process import run, temporary_folder

OLD_BACKUP = pathlib.Path("server/services/backup/testdata/corpus/format1.hfb")
# A target may take a quarter of a shard's outbox.
OUTBOX_SHARE = 25_000


def to(queue: str, text: str = "next") -> dict[str, Any]:
    return {"queue": queue, "job": {"text": text}}


class OutboxTest(unittest.TestCase):
    def start(self, **settings: Any) -> Node:
        self.node = Node(self, **settings).wait_ready()
        return self.node

    def post(self, method: str, **fields: Any) -> tuple[int, str]:
        body = json.dumps(fields).encode()
        return self.node.request("POST", f"/v1/Holdfast/{method}", body, JSON)

    def assert_refused(self, status: int, reason: str, method: str, **fields: Any) -> None:
        answer = self.post(method, **fields)
        self.assertEqual(answer[0], status, answer[1])
        self.assertIn(reason, answer[1])

    def reserve(self, queue: str, count: int = 1) -> Any:
        return self.node.call("Reserve", queues=[queue], max_jobs=count, lease="1h")["jobs"]

    def leases(self, queue: str, count: int = 1, **request: Any) -> list[Any]:
        self.node.call("Enqueue", queue=queue, jobs=[{}] * count, **request)
        return [job["lease"] for job in self.reserve(queue, count)]

    def complete(self, lease: Any, *follow_ups: Any, **fields: Any) -> Any:
        answer = self.node.call("Complete", lease=lease, follow_ups=follow_ups, **fields)
        self.assertNotIn("error", answer["results"][0])
        return answer

    def await_ready(self, queue: str, count: int) -> None:
        def ready() -> int:
            queues = self.node.call("ListQueues", prefix=queue)["queues"]
            return int(queues[0]["counts"]["ready"]) if queues else 0

        self.node.wait_until(lambda: ready() >= count)
        self.assertEqual(ready(), count)

    def test_json_takes_and_gives_bodies_as_text(self) -> None:
        node = self.start()
        batch = {"name": "a b", "close": True, "on_end": {"queue": "sum", "job": {"json": [1]}}}
        self.complete(*self.leases("rows", batch=batch), to("two", "hello"), mode="bury")
        for queue, field, body in (("two", "text", "hello"), ("sum", "json", [1])):
            status, text = self.post("Reserve?body_format=json", queues=[queue], wait="60s")
            (job,) = json.loads(text)["jobs"]
            self.assertEqual((status, job[field]), (200, body))
        self.assertEqual(job["ended_batch"]["failed"], "1")
        found = json.loads(node.request("GET", "/v1/Holdfast/GetBatch?queue=rows&name=a+b")[1])
        self.assertEqual(found["state"], "BATCH_STATE_ENDED")
        self.assert_refused(404, "BATCH_NOT_FOUND", "GetBatch", queue="rows", name="a")
        self.assert_refused(409, "BATCH_CLOSED", "Enqueue", queue="rows", batch={"name": "a b"})

    def test_tubes_are_sources_and_targets(self) -> None:
        node = self.start(listen_beanstalk="127.0.0.1:0")
        node.call("UpdateQueue", queue={"name": "default", "dead_letter_queue": "dead",
                                        "retry_policy": {"max_attempts": 1}})
        node.call("Enqueue", queue="rows", jobs=[{"text": "row"}],
                  batch={"name": "b", "close": True, "on_success": to("sum", "done")})
        file = self.enterContext(node.send(b"", "beanstalk").makefile("rwb"))

        def send(line: str) -> list[str]:
            file.write(f"{line}\r\n".encode())
            file.flush()
            words = file.readline().decode().split()
            if words[0] in ("RESERVED", "OK"):
                words += file.read(int(words[-1]) + 2).decode().split()
            return words

        def take(tube: str) -> str:
            send(f"watch {tube}")
            _, job, _, body = send("reserve")
            self.assertEqual(send(f"delete {job}"), ["DELETED"])
            return body

        self.assertEqual((take("rows"), take("sum")), ("row", "done"))
        self.complete(*self.leases("first"), to("second"))
        self.assertEqual(take("second"), "next")
        job = send("put 0 0 60 4\r\nmail")[1]
        node.call("Release", leases=[self.reserve("default")[0]["lease"]], mode="fail")
        self.assertEqual(take("dead"), "mail")
        for command in ("peek", "stats-job", "kick-job", "delete"):
            self.assertEqual(send(f"{command} {job}"), ["NOT_FOUND"])
        self.assertNotIn(">", "".join(send("list-tubes")))

    def test_waiting_jobs_and_batches_survive_a_stop_and_a_crash(self) -> None:
        node = self.start()
        node.call("UpdateQueue", queue={"name": "to", "max_jobs": 1})
        node.call("Enqueue", queue="to", jobs=[{}])
        node.call("UpdateQueue", queue={"name": "from", "dead_letter_queue": "to",
                                        "retry_policy": {"max_attempts": 1}})
        batch = {"name": "b", "close": True, "on_end": to("to")}
        *leases, last = self.leases("from", 3, batch=batch)
        for lease, mode, end in ((leases[0], "delete", node.stop), (leases[1], "fail", node.kill)):
            self.complete(lease, to("to"), mode=mode, request_id=mode)
            end()
            node.start().wait_ready()
            self.assertTrue(self.complete(lease, to("to"), mode=mode, request_id=mode)["replayed"])
        self.complete(last)
        node.restart().wait_ready()
        node.call("UpdateQueue", queue={"name": "to"}, update_mask="maxJobs")
        self.await_ready("to", 5)
        jobs = self.reserve("to", 10)
        self.assertEqual([job["origin"]["job_id"] for job in jobs if "origin" in job],
                         [leases[1]["job_id"]])
        self.assertEqual([(job["ended_batch"]["done"], job["ended_batch"]["failed"])
                          for job in jobs if "ended_batch" in job], [("2", "1")])

    def test_a_full_outbox_keeps_the_lease_and_serves_other_targets(self) -> None:
        node = self.start(sync="interval:100")
        node.call("UpdateQueue", queue={"name": "to", "max_jobs": 1})
        node.call("Enqueue", queue="to", jobs=[{}])
        *leases, refused, exhausted, other = self.leases("from", OUTBOX_SHARE // 100 + 3)
        for lease in leases:
            self.complete(lease, *[{"queue": "to", "job": {}}] * 100)
        self.assert_refused(507, "OUTBOX_FULL", "Complete", lease=refused,
                            follow_ups=[to("other"), to("to")])
        node.call("UpdateQueue", queue={"name": "from", "dead_letter_queue": "to",
                                        "retry_policy": {"max_attempts": 1}})
        self.complete(exhausted, mode="fail")
        self.assertEqual(node.call("Peek", job_id=exhausted["job_id"])["job"]["state"],
                         "JOB_STATE_BURIED")
        self.complete(other, to("other"))
        self.await_ready("other", 1)
        node.call("UpdateQueue", queue={"name": "to"}, update_mask="maxJobs")
        self.await_ready("to", OUTBOX_SHARE + 1)
        self.complete(refused, to("to"))
        self.await_ready("to", OUTBOX_SHARE + 2)

    def test_a_job_that_never_fits_does_not_hold_up_other_sources(self) -> None:
        node = self.start(shards=1)
        node.call("UpdateQueue", queue={"name": "to", "max_bytes": 1000})
        for source in "a", "c":
            self.complete(*self.leases(source), to("to", "x" * 2000))
        self.complete(*self.leases("b"), to("to"), to("to"))
        self.await_ready("to", 2)

    def test_a_full_disk_refuses_follow_ups_but_lets_jobs_end(self) -> None:
        node = self.start()
        node.call("UpdateQueue", queue={"name": "from", "dead_letter_queue": "to",
                                        "retry_policy": {"max_attempts": 1}})
        done, failed, _ = self.leases("from", 3, batch={"name": "b", "on_end": to("to")})
        node.settings["min_free_bytes"] = "1000TiB"
        node.restart()
        node.wait_until(lambda: "DISK_FULL" in self.post("Enqueue", queue="q", jobs=[{}])[1])
        node.wait_until(lambda: self.post("ListQueues")[0] == 200)
        self.assert_refused(507, "DISK_FULL", "Complete", lease=done, follow_ups=[to("to")])
        self.complete(done)
        self.complete(failed, mode="fail")
        node.call("CancelBatch", queue="from", name="b")
        node.wait_until(lambda: node.call("GetBatch", queue="from", name="b")["pending"] == "0")
        self.assert_refused(404, "QUEUE_NOT_FOUND", "GetQueue", name="to")
        node.settings["min_free_bytes"] = None
        node.restart().wait_ready()
        self.await_ready("to", 2)

    def test_level_5_refuses_all_of_it_until_the_upgrade(self) -> None:
        data = pathlib.Path(self.enterContext(temporary_folder()), "data")
        run(HOLDFAST, "backup", "restore", OLD_BACKUP, "--data-dir", data)
        node = self.start(data_dir=data, shards=None)
        node.cli("cluster", "upgrade", "--level", 5)
        (lease,) = self.leases("from")
        calls = {"Complete": {"lease": lease},
                 "Enqueue": {"queue": "from", "batch": {"name": "b"}},
                 "CancelBatch": {"queue": "from", "name": "b"},
                 "UpdateQueue": {"queue": {"name": "from", "dead_letter_queue": "to"}}}
        for method, request in calls.items():
            self.assert_refused(409, "FEATURE_LEVEL_TOO_LOW", method, **request)
        self.assertEqual(node.call("ListBatches")["batches"], [])
        node.call("UpdateQueue", queue={"name": "from"}, update_mask="deadLetterQueue")
        node.cli("cluster", "upgrade")
        for method, request in calls.items():
            self.assertNotIn("error", str(node.call(method, **request)))


if __name__ == "__main__":
    unittest.main()
