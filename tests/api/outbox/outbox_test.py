"""Complete, dead letters and batches over JSON and beanstalkd, at limits and across restarts."""

import json
import unittest
from typing import Any

from tests.api.http.http_node import JSON, Node
from tests.harness import overlap

# A target may take a quarter of a shard's outbox.
OUTBOX_SHARE = 25_000
EXPIRED = 1200  # More than one command sends.
LARGE = "a large body" + "." * 20_000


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

    def counts(self, queue: str) -> Any:
        return self.node.call("GetQueue", name=queue)["counts"]

    def copies_in_log(self, text: str) -> int:
        return sum(path.read_bytes().count(text.encode())
                   for path in (self.node.data / "log").glob("segment-*"))

    def test_a_producer_does_not_take_all_the_room_of_a_full_target(self) -> None:
        node = self.start()
        node.call("UpdateQueue", queue={"name": "busy", "max_jobs": 1})
        (lease,) = self.leases("busy")
        self.complete(*self.leases("first"), *[to("busy")] * 8)
        arrived = 0
        for _ in range(40):
            node.call("Reserve", queues=["idle"], wait="0.7s")  # the job's work
            node.call("Delete", leases=[lease])
            jobs = node.call("Reserve", queues=["busy"], wait="0.06s", lease="1h")["jobs"]
            if not jobs:
                self.post("Enqueue", queue="busy", jobs=[{}])  # It may lose the race.
                jobs = self.reserve("busy")
            lease = jobs[0]["lease"]
            arrived += bool(jobs[0].get("body"))
            if arrived == 8:
                return
        self.fail(f"only {arrived} follow-ups have arrived")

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
        *leases, refused, exhausted, other = self.leases("from", OUTBOX_SHARE // 5000 + 3)
        for lease in leases:
            self.complete(lease, *[{"queue": "to", "job": {}}] * 5000)
        for text in ("small", LARGE, LARGE):
            self.assert_refused(507, "OUTBOX_FULL", "Complete", lease=refused,
                                follow_ups=[to("other"), to("to", text)])
        node.call("UpdateQueue", queue={"name": "from", "dead_letter_queue": "to",
                                        "retry_policy": {"max_attempts": 1}})
        self.complete(exhausted, mode="fail")
        self.assertEqual(node.call("Peek", job_id=exhausted["job_id"])["job"]["state"],
                         "JOB_STATE_BURIED")
        for _ in range(2):
            node.call("Enqueue", queue="from", jobs=[{"ttl": "1ms"}] * (EXPIRED // 2))
        node.wait_until(lambda: int(self.counts("from")["waiting_dead_letters"]) == EXPIRED + 1)
        # A worker repeats its Complete until there is room, and that must not wear the disk.
        node.kill()
        self.assertEqual((self.copies_in_log("small"), self.copies_in_log(LARGE)), (1, 0))
        node.start().wait_ready()
        self.complete(other, to("other"))
        self.await_ready("other", 1)
        node.call("UpdateQueue", queue={"name": "to"}, update_mask="maxJobs")
        self.await_ready("to", OUTBOX_SHARE + EXPIRED + 2)
        self.assertEqual([self.counts("from")[name] for name in ("buried", "waiting_dead_letters")],
                         ["0", "0"])
        self.complete(refused, to("to"))
        self.await_ready("to", OUTBOX_SHARE + EXPIRED + 3)

    def test_a_follow_up_that_waits_for_room_is_not_logged_again(self) -> None:
        node = self.start(shards=1)
        node.call("UpdateQueue", queue={"name": "to", "max_jobs": 1})
        (blocker,) = self.leases("to")
        self.complete(*self.leases("from"), to("to", LARGE))
        # The dispatcher tries again six times before this job is ready.
        node.call("Enqueue", queue="clock", jobs=[{"delay": "1500ms"}])
        node.call("Reserve", queues=["clock"], wait="60s")
        self.assertEqual(self.copies_in_log(LARGE), 2)  # the Complete and the first transfer
        node.call("Delete", leases=[blocker])
        self.await_ready("to", 1)

    def test_a_job_that_never_fits_does_not_hold_up_other_sources(self) -> None:
        node = self.start(shards=1)
        node.call("UpdateQueue", queue={"name": "to", "max_bytes": 1000})
        for source in "a", "c":
            self.complete(*self.leases(source), to("to", "x" * 2000))
        self.complete(*self.leases("b"), to("to"), to("to"))
        self.await_ready("to", 2)
        node.wait_until(lambda: self.counts("to")["buried"] == "2")

    def fill_disk(self) -> None:
        node = self.node
        node.settings["min_free_bytes"] = "1000TiB"
        node.restart()
        node.wait_until(lambda: "DISK_FULL" in self.post("Enqueue", queue="q", jobs=[{}])[1])
        node.wait_until(lambda: self.post("ListQueues")[0] == 200)

    def test_a_pipeline_drains_on_a_full_disk(self) -> None:
        node = self.start()
        steps = [f"step{number}" for number in range(6)]  # in both shards
        (lease,) = self.leases(steps[0])
        self.fill_disk()
        for wrong in ({"follow_ups": [to("other", "x" * 1100)]},
                      {"follow_ups": [to("other")] * 2},
                      {"follow_ups": [to("other")], "mode": "bury"}):
            self.assert_refused(507, "DISK_FULL", "Complete", lease=lease, **wrong)
        shards = set()
        for step in steps[1:]:
            for replayed in (False, True):
                answer = self.complete(lease, to(step, "x" * 900), request_id=step)
                self.assertEqual(answer["replayed"], replayed)
            self.await_ready(step, 1)
            lease = self.reserve(step)[0]["lease"]
            shards.add(int(lease["job_id"]) % 2)
        self.assertEqual(shards, {0, 1})
        self.complete(lease)
        self.assertEqual({queue["counts"]["bytes"] for queue in node.call("ListQueues")["queues"]},
                         {"0"})

    def test_a_pipeline_drains_at_a_quota(self) -> None:
        node = self.start(auth="required")
        admin = node.cli("token", "create", "admin", "--data-dir", node.data).stdout.strip()
        node.client_env["HOLDFAST_TOKEN"] = admin

        def post(token: str, method: str, **fields: Any) -> str:
            return node.request("POST", f"/v1/Holdfast/{method}", json.dumps(fields).encode(),
                                JSON | {"Authorization": f"Bearer {token}"})[1]

        def check(unit: str, limit: str) -> None:
            def reserve(queue: str) -> Any:
                response = post(admin, "Reserve", queues=[queue], lease="1h", wait="60s")
                return json.loads(response)["jobs"][0]["lease"]

            def complete(lease: Any, *follow_ups: Any) -> str:
                return post(token, "Complete", lease=lease, follow_ups=follow_ups)

            token = node.cli("token", "create", unit, "--allow", f"enqueue:{unit}.*,work:*",
                             f"--max-stored-{unit}", limit).stdout.strip()
            first, second, body = f"{unit}.first", f"{unit}.second", "x" * 500
            post(admin, "Enqueue", queue=first, jobs=[{"text": body}] * 5)
            node.wait_until(lambda: f"stored {unit}" in post(
                token, "Enqueue", queue=first, jobs=[{"text": "x", "dedup_key": "probe"}]))
            post(admin, "Enqueue", queue="foreign", jobs=[{"text": body}])
            # The end of a job that does not count towards the quota makes no room.
            self.assertIn("IDENTITY_LIMIT", complete(reserve("foreign"), to(second)))
            lease = reserve(first)
            self.assertIn("IDENTITY_LIMIT", complete(lease, to(second), to(second)))
            passed = complete(lease, to(second, body + "x"))
            if unit == "bytes":
                self.assertIn("IDENTITY_LIMIT", passed)
                passed = complete(lease, to(second, body))
            self.assertNotIn("error", passed)
            self.assertNotIn("error", complete(reserve(second), to(first, body)))

        check("jobs", "3")
        check("bytes", "1KiB")

    def test_a_full_disk_refuses_fan_outs_but_lets_jobs_end(self) -> None:
        node = self.start()
        node.call("UpdateQueue", queue={"name": "from", "dead_letter_queue": "to",
                                        "retry_policy": {"max_attempts": 1}})
        done, failed, _ = self.leases("from", 3, batch={"name": "b", "on_end": to("to")})
        self.fill_disk()
        self.assert_refused(507, "DISK_FULL", "Complete", lease=done, follow_ups=[to("to")] * 2)
        self.complete(done)
        self.complete(failed, mode="fail")
        node.call("CancelBatch", queue="from", name="b")
        node.wait_until(lambda: node.call("GetBatch", queue="from", name="b")["pending"] == "0")
        # The dead letter and the batch's follow-up need no more room than they free.
        self.await_ready("to", 2)


if __name__ == "__main__":
    overlap.main()
