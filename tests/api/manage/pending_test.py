"""Pending jobs in the command line, HTTP and `why`, and amid other features."""

import json
from typing import Any

from tests.api.http.http_node import JSON
from tests.api.manage.why_case import HOUR_S, WhyCase
from tests.api.push.receiver import OK, Receiver
from tests.harness import overlap

KEY = "--dedup-key", "k", "--dedup-scope", "done"
DELAYED = "--queue", "q", "--state", "delayed"


class PendingCase(WhyCase):
    def setUp(self) -> None:
        self.start(push_allow="only,127.0.0.1")

    def begin(self, *flags: object, queue: str = "q", timeout: str = "1h") -> tuple[int, str]:
        """Returns the job's id, and its JOB_ID:TOKEN."""
        (job,) = self.ask("enqueue", queue, "body", "--pending", timeout, *flags)
        return job["id"], job["pending"]


class CommandsTest(PendingCase):
    def test_job_waits_and_says_why_until_its_release(self) -> None:
        job, pending = self.begin("--request-id", "r")
        repeat = self.cli("enqueue", "q", "body", "--pending", "1h", "--request-id", "r")
        self.assertEqual(repeat.stdout, pending + "\n")
        self.assertEqual(self.cli("pending", "renew", pending).stdout, f"{job} renewed\n")
        self.expect(job, "pending", since=True, until_s=HOUR_S)
        self.assertEqual([cause["kind"] for cause in self.causes("q")], ["pending"])
        for words, text in ((("why", job), "is pending"), (("why", "q"), r"\(1 pending\)"),
                            (("jobs", "show", job), "state: +pending"),
                            (("jobs", "list", "q", "--state", "delayed"), "pending until"),
                            (("queue", "get", "q"), "pending: +1")):
            self.assertRegex(self.cli(*words).stdout, text)
            self.assertNotIn(pending.split(":")[1], str(self.ask(*words)))
        self.assert_stands("q")
        self.cli("pending", "release", pending)
        self.cli("pending", "cancel", pending, codes=[1])
        self.assert_runs("q", job)

    def test_release_reports_each_job(self) -> None:
        jobs = [self.begin(*KEY), self.begin(*KEY), self.begin(*KEY),
                self.begin(*KEY, "--on-repeat", "replace"),
                *(self.begin(queue=queue) for queue in "abcd")]
        self.assertEqual({job % 2 for job, _ in jobs}, {0, 1})
        self.cli("pending", "cancel", jobs[0][1])
        results = self.ask("pending", "release", *(pending for _, pending in jobs), codes=[1])
        self.assertIn("error", results[0])
        expected = [{"id": job, "result": "released"} for job, _ in jobs]
        expected[2]["duplicate_of"] = jobs[1][0]
        expected[3]["replaced"] = True
        self.assertEqual(results[1:], expected[1:])

    def test_wait_for_a_duplicate_gives_the_result_of_the_earlier_job(self) -> None:
        (earlier,) = self.ask("enqueue", "q", "body", *KEY)
        job, pending = self.begin(*KEY, "--keep-finished", "1h")
        self.cli("pending", "release", pending)
        self.cli("jobs", "finish", earlier["id"], "--result", "42")
        self.assertEqual(self.cli("jobs", "wait", job).stdout.strip(), "42")

    def test_misuse_adds_nothing(self) -> None:
        enqueue = "enqueue", "q", "body", "--pending"
        for flags in ("--count", 2), ("--wait",), ("--batch", "b"), ("--lines", "-"):
            self.cli(*enqueue, "1m", *flags, codes=[2])
        for flags in ("999ms",), ("61m",), ("1m", "--must-exist"):
            self.cli(*enqueue, *flags, codes=[1])
        self.assertIn("JOB_ID:TOKEN", self.cli("pending", "cancel", 1, codes=[2]).stderr)
        self.node.post("Holdfast/GetQueue", 404, name="q")


class CrossingsTest(PendingCase):
    def test_largest_call_over_http_times_out_in_order_after_a_restart(self) -> None:
        jobs = [{"json": i, "dedup_key": f"{i // 2:255}", "group": "g"} for i in range(1001)]
        self.node.post("Holdfast/EnqueuePending", 400, queue="q", jobs=jobs)
        added = self.node.call("EnqueuePending", queue="q", jobs=jobs[:-1], timeout="2s")["results"]
        self.node.restart().wait_ready()
        self.node.wait_until(lambda: "delayed" not in self.counts("q"))
        taken = self.node.call("Reserve", queues=["q"], max_jobs=1000)["jobs"]
        self.assertEqual([job["id"] for job in taken], [each["job_id"] for each in added])

    def test_tasks_neither_run_nor_move_it(self) -> None:
        job, _ = self.begin()
        self.cli("kick", "q", "--from", "delayed")
        self.cli("jobs", "kick", job, codes=[1])
        for words in ("retry",), ("move", "--to", "other"):
            self.add("q", delay="3600s")
            self.cli("jobs", *words, *DELAYED, "--yes")
        self.assertEqual(self.counts("q"), {"ready": 1, "delayed": 1})
        self.expect(job, "pending", since=True, until_s=HOUR_S)

    def test_removal_of_the_delayed_jobs_leaves_a_pending_job_unless_it_is_named(self) -> None:
        (job, pending), (named, _) = self.begin(), self.begin()
        self.add("q", delay="3600s")
        purge = self.cli("purge", "q", "--state", "delayed", "--yes", codes=[1])
        self.assertIn("[purge_removes_more]", purge.stderr)
        task = self.ask("jobs", "delete", *DELAYED, "--yes")
        self.assertEqual((task["changed_jobs"], task["skipped_jobs"]), (1, 2))
        self.assertEqual(self.ask("jobs", "delete", *DELAYED, "--id", named)["changed_jobs"], 1)
        self.cli("pending", "release", pending)
        self.assert_runs("q", job)

    def test_each_removal_leaves_no_job_key_or_count(self) -> None:
        accepted = "purge", "q", "--state", "delayed", "--accept", "purge_removes_more"
        for words in accepted, ("purge", "q"), ("queue", "delete", "q"):
            with self.subTest(words):
                _, pending = self.begin(*KEY, "--group", "g")
                self.cli(*words, "--yes")
                self.cli("pending", "release", pending, codes=[1])
                job, _ = self.begin(*KEY, "--group", "g", timeout="1s")
                self.assert_runs("q", job)
                self.cli("jobs", "cancel", job)
                self.assertEqual(self.causes("q"), [])
                self.cli("backup", "create", self.node.folder / f"of-{len(words)}")

    def test_pause_and_ttl_apply_after_the_release(self) -> None:
        (job, pending), (_, short) = self.begin(), self.begin("--ttl", "1s")
        self.add("q", ttl="1s")
        self.cli("pause", "q")
        self.node.wait_until(lambda: self.counts("q") == {"delayed": 2, "buried": 1})
        self.assertEqual([cause["kind"] for cause in self.causes(job)], ["pending", "paused"])
        self.cli("pending", "release", pending, short)
        self.node.wait_until(lambda: self.counts("q") == {"ready": 1, "buried": 2})
        self.assert_stands("q")

    def test_full_queue_or_disk_stops_only_the_enqueue(self) -> None:
        (job, committed), (_, undone) = self.begin(), self.begin()
        self.cli("queue", "set", "q", "--max-jobs", 1)
        self.cli("enqueue", "q", "body", "--pending", "1h", codes=[1])
        self.node.settings["min_free_bytes"] = "1000TiB"
        self.node.restart().wait_ready()
        self.node.wait_until(lambda: "disk_full" in str(self.ask("problems")))
        self.node.post("Holdfast/EnqueuePending", 507, queue="other", jobs=[{}])
        for words in ("renew", committed), ("release", committed), ("cancel", undone):
            self.cli("pending", *words)
        self.assert_runs("q", job)

    def test_push_waits_for_the_release(self) -> None:
        receiver = Receiver(self, lambda _: OK)
        self.cli("queue", "set", "q", "--push", receiver.url())
        _, pending = self.begin("--group", "g")
        self.add("q", group="g")
        self.cli("resume", "q")
        self.node.wait_until(lambda: self.counts("q") == {"delayed": 1})
        self.assertEqual(len(receiver.pushes), 1)
        self.cli("pending", "release", pending)
        self.node.wait_until(lambda: len(receiver.pushes) == 2)

    def test_quota_stops_only_the_enqueue_and_a_revocation_everything(self) -> None:
        created = self.cli("token", "create", "admin", "--data-dir", self.node.data)
        admin = {"HOLDFAST_TOKEN": created.stdout.strip()}
        token = self.cli("token", "create", "shop", "--allow", "enqueue:q", "--max-stored-jobs", 1,
                         env=admin).stdout.strip()

        def post(method: str, **fields: Any) -> tuple[int, str]:
            return self.node.request("POST", f"/v1/Holdfast/{method}", json.dumps(fields),
                                     {**JSON, "Authorization": f"Bearer {token}"})

        added = json.loads(post("EnqueuePending", queue="q", jobs=[{}], timeout="3600s")[1])
        self.node.wait_until(lambda: post("EnqueuePending", queue="q", jobs=[{}])[0] == 429)
        job = {"job_id": added["results"][0]["job_id"], "token": added["token"]}
        self.cli("pending", "release", ":".join(job.values()), env={"HOLDFAST_TOKEN": token})
        self.cli("token", "revoke", "shop", env=admin)
        self.node.wait_until(
            lambda: post("SettlePending", jobs=[job], action="PENDING_ACTION_RENEW")[0] == 401)


if __name__ == "__main__":
    overlap.main()
