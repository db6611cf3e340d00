"""Each cause of `holdfast why` in one queue: its times, and that the printed command ends it."""

import threading
import time

from tests.api.manage.managed_node import start_cluster
from tests.api.manage.why_case import HOUR_S, WhyCase
from tests.api.push.receiver import OK, Answer, Push, Receiver
from tests.harness import overlap
from tests.harness.wait import PATIENCE_S


class JobsAndQueuesTest(WhyCase):
    def setUp(self) -> None:
        self.start()

    def test_delayed_and_buried_jobs_are_kicked(self) -> None:
        for of_queue in False, True:
            queue = f"q-{of_queue}"
            self.began_s = time.time()
            (job,) = self.add(queue, delay="3600s")
            subject = queue if of_queue else job
            self.expect(subject, "delay", since=True, until_s=HOUR_S)
            self.lift(subject)

            self.began_s = time.time()
            self.node.call("Release", leases=[self.take(queue)["lease"]], mode="fail", delay="1h")
            self.expect(subject, "backoff", until_s=HOUR_S)
            self.lift(subject)

            self.began_s = time.time()
            self.node.call("Bury", leases=[self.take(queue)["lease"]])
            cause = self.expect(subject, "buried", since=True, needs_action=True)
            self.assertEqual(int(cause["job_id"]), job)
            self.lift(subject)
            self.assert_runs(queue, job)

    def test_cancelled_job_keeps_its_place_until_it_is_released(self) -> None:
        for queue, flag, kind in (("one", "--max-reserved=1", "max_reserved"),
                                  ("ordered", "--group-ordered", "group_limit")):
            self.cli("queue", "set", queue, flag)
            first, second = self.add(queue, 2, group="g")
            self.assert_runs(queue, first)
            self.cli("jobs", "cancel", first)
            cause = self.causes(second)[0]
            self.assertEqual(cause["kind"], kind)
            self.assertIn(f"Job {first} is cancelled, but keeps its place", cause["message"])
            self.assertIn(f"release {first}:", cause["command"])
            self.lift(second, code=1)  # The release ends the job, and reports that it has gone.
            self.assert_runs(queue, second)

    def test_buried_job_stops_its_group_although_there_is_a_dead_letter_queue(self) -> None:
        self.cli("queue", "set", "q", "--group-ordered", "--group-failure=stop",
                 "--max-attempts=1", "--dead-letter-queue=dead")
        first, second = self.add("q", 2, group="g")
        self.node.call("Release", leases=[self.take("q")["lease"]], mode="fail")
        self.assertIn("Its group is stopped", self.causes(first)[0]["message"])
        self.assertTrue(self.causes(second)[0]["needs_action"])

    def test_backoff_of_plain_releases_is_explained(self) -> None:
        self.cli("queue", "set", "q", "--backoff-min=1h", "--backoff-max=1h")
        (job,) = self.add("q")
        for _ in range(3):
            self.node.call("Release", leases=[self.take("q")["lease"]])
        for subject in job, "q":
            cause = self.causes(subject)[0]
            self.assertEqual(cause["kind"], "job_returns")
            self.assertIn("so it waits for its backoff", cause["message"])

    def test_pause_and_hold_end_with_a_resume(self) -> None:
        queue = "a;$(b)"
        first, second, third = self.add(queue, 3)
        self.cli("pause", queue, "--reason", "deploy\x1b[J")
        self.expect(first, "paused", since=True, needs_action=True)
        self.assertIn(r"is ready, but the queue is paused: deploy\x1b[J (for ",
                      self.cli("why", first).stdout)
        self.lift(first)
        self.assert_runs(queue, first)

        self.began_s = time.time()
        self.cli("pause", queue, "--for", "1h")
        self.expect(queue, "paused", since=True, until_s=HOUR_S)
        self.lift(queue)

        self.began_s = time.time()
        self.node.call("Release", leases=[self.take(queue)["lease"]], hold_queue="3600s")
        self.expect(third, "held", until_s=HOUR_S)
        self.assert_stands(queue)
        self.lift(third)
        self.assert_runs(queue, second)

    def test_limits_of_a_queue_are_raised(self) -> None:
        for kind, flag, limit in ("rate", "--max-rate", "1/h"), ("max_reserved",
                                                                 "--max-reserved", 1):
            self.cli("queue", "set", kind, flag, limit)
            _, job = self.add(kind, 2)
            self.began_s = time.time()
            self.take(kind)
            is_rate = kind == "rate"
            self.expect(job, kind, since=is_rate, until_s=HOUR_S * is_rate)
            self.assert_stands(kind)
            self.lift(job)
            self.assert_runs(kind, job)

    def test_group_goes_on_after_a_burial_a_retry_or_a_hold(self) -> None:
        self.cli("queue", "set", "mail", "--group-failure", "stop")
        first, job = self.add("mail", 2, group="tenant-42")
        self.began_s = time.time()
        self.node.call("Bury", leases=[self.take("mail")["lease"]])
        cause = self.expect(job, "group_buried", since=True, needs_action=True)
        self.assertEqual((cause["group"], int(cause["job_id"])), ("tenant-42", first))
        self.assertRegex(self.cli("why", job).stdout,
                         rf"^Job {job} in mail is ready, but its group tenant-42 waits for the "
                         rf"buried job {first} \(for .* s\)\.\nTo go on: holdfast jobs kick "
                         rf"{first}\n  The job runs again, .*\n$")
        self.lift(job)

        for kind, field in ("group_retry", "delay"), ("group_held", "hold_group"):
            self.began_s = time.time()
            self.node.call("Release", leases=[self.take("mail")["lease"]], **{field: "3600s"})
            self.expect(job, kind, until_s=HOUR_S)
            self.assert_stands("mail")
            self.lift(job)
        self.assert_runs("mail", first)
        self.assert_runs("mail", job)

    def test_one_command_retries_all_buried_jobs_of_a_group(self) -> None:
        self.cli("queue", "set", "q", "--group-failure", "stop")
        *_, job = self.add("q", 3, group="-it's $HOME")
        self.node.call("Bury", leases=[self.take("q")["lease"], self.take("q")["lease"]])
        self.add("q", buried=True, group="other")
        self.expect(job, "group_buried", since=True, needs_action=True)
        self.lift(job)
        self.assertEqual(self.counts("q"), {"ready": 3, "buried": 1})

    def test_waiting_group_is_found_among_many(self) -> None:
        self.cli("queue", "set", "q", "--group-failure", "stop")
        self.node.call("Enqueue", queue="q", jobs=[{"group": f"a{n}"} for n in range(100)])
        (held,) = self.add("q", group="y", priority=0)
        self.node.call("Release", leases=[self.take("q")["lease"]], hold_group="3600s")
        self.assertIn("1 group must wait", self.expect("q", "group_held", place=1)["message"])
        self.assertEqual(self.in_background(self.causes("q")[1]["command"]).wait(), 0)
        self.assert_runs("q", held)

        self.node.call("Enqueue", queue="q", jobs=[{"group": "z", "buried": True}, {"group": "z"}])
        self.assertEqual(self.expect("q", "group_buried", since=True,
                                     needs_action=True)["group"], "z")

    def test_limits_of_a_group_are_raised(self) -> None:
        for kind, flags in {"group_limit": ["--group-max-reserved", "1"],
                            "group_run": ["--group-runs"],
                            "group_rate": ["--group-max-rate", "1/h"]}.items():
            self.cli("queue", "set", kind, *flags)
            _, job = self.add(kind, 2, group="g")
            self.began_s = time.time()
            self.take(kind)
            is_rate = kind == "group_rate"
            for subject in job, kind:
                self.expect(subject, kind, since=not is_rate, until_s=HOUR_S * is_rate)
            self.assert_stands(kind)
            self.lift(job)
            self.assert_runs(kind, job)

    def test_pause_and_own_limits_of_a_group_are_lifted(self) -> None:
        for kind, overrides, words in (
                ("group_paused", {"paused": True}, "is paused"),
                ("group_limit", {"max_reserved": 1}, "its own limit of 1 running job"),
                ("group_rate", {"max_rate": {"jobs": 1, "period": "1h"}}, "1 job in 3600 s")):
            group = "tenant-42" if kind == "group_limit" else "-it's $HOME"
            is_pause, is_rate = kind == "group_paused", kind == "group_rate"
            *running, job = self.add(kind, 1 if is_pause else 2, group=group)
            self.began_s = time.time()
            self.node.call("UpdateGroup", queue=kind, group=group, overrides=overrides)
            for other in running:
                self.assert_runs(kind, other)
            for subject in job, kind:
                cause = self.expect(subject, kind, since=not is_rate, until_s=HOUR_S * is_rate,
                                    needs_action=is_pause)
                self.assertIn(words, cause["message"])
                self.assertRegex(cause["command"], "^holdfast queue group (resume|set) ")
            if is_pause:
                (delayed,) = self.add(kind, group=group, delay="1h")
                self.expect(delayed, kind, since=True, needs_action=True, place=1)
            self.assert_stands(kind)
            self.lift(job)
            self.assert_runs(kind, job)

    def test_healthy_waits_get_no_command(self) -> None:
        self.cli("queue", "set", "q", "--group-max-reserved", 1, "--alert-age", "1h")
        jobs = self.add("q", 2, group="g") + self.add("q", delay="3600s")
        self.take("q")
        for subject in "q", *jobs, *self.add("q"):
            self.assertNotIn("holdfast", self.cli("why", subject).stdout)

    def test_late_or_expiring_job_gets_a_command_with_its_cost(self) -> None:
        self.cli("queue", "set", "q", "--group-max-reserved", 1, "--alert-age", "1s")
        _, job = self.add("q", 2, group="g")
        self.take("q")
        self.node.wait_until(lambda: self.causes(job)[0]["advised"])
        self.assertRegex(self.cli("why", job).stdout,
                         r"To cut it short: .* --group-max-reserved 2\n  .* out of order\.\n$")
        job = self.ask("enqueue", "short", "x", "--delay=2h", "--ttl=1h",
                       "--accept=delay_beyond_ttl")[0]["id"]
        self.assertIn(f"jobs kick {job}\n  The job runs now", self.cli("why", job).stdout)
        self.assertNotIn("holdfast", self.cli("why", "short").stdout)

    def test_busy_workers_come_before_limited_and_paused_groups(self) -> None:
        self.cli("queue", "set", "q", "--group-max-reserved", 1)
        self.cli("queue", "group", "pause", "q", "a")
        self.add("q", group="a")
        self.add("q", 2, group="b")
        self.take("q")
        of_groups = ["group_limit", "group_paused"]
        self.assertEqual([cause["kind"] for cause in self.causes("q")], of_groups)
        self.add("q", group="c")
        self.assertEqual([cause["kind"] for cause in self.causes("q")],
                         ["workers_busy", *of_groups])

    def test_paused_jobs_do_not_hide_a_late_group(self) -> None:
        for queue in "only-paused", "q":
            self.cli("queue", "set", queue, "--group-max-reserved", 1, "--alert-age", "1s")
            self.cli("queue", "group", "pause", queue, "a")
            self.add(queue, 600, group="a")
        self.add("q", group="b")
        self.take("q")
        self.add("q", group="b")
        late = self.node.wait_until(
            lambda: [each["queue"] for each in self.node.manage("GetOverview")["problems"]
                     if each["kind"] == "queue_late"])
        self.assertEqual(late, ["q"])

    def test_busy_group_is_said_to_yield(self) -> None:
        self.cli("queue", "set", "q", "--group-balance", 1)
        _, *waiting = self.add("q", 3, group="slow")
        self.take("q")
        self.add("q", group="quick")
        for job in waiting:
            self.assertIn("its group has 1 running job, so less busy groups go first",
                          self.expect(job, "jobs_ahead", since=True, place=1)["message"])

    def test_new_worker_takes_the_jobs_that_had_none_or_only_busy_ones(self) -> None:
        *ahead, job = self.add("idle", 3)
        self.expect(job, "no_worker", since=True, needs_action=True)
        cause = self.expect(job, "jobs_ahead", since=True, place=1)
        self.assertEqual((cause["message"], int(cause["job_id"])),
                         ("2 jobs are ahead of it", ahead[0]))
        self.in_background(self.printed_command(job, COMMAND="true"))
        self.node.wait_until(lambda: self.counts("idle") == {})

        _, job = self.add("busy", 2)
        self.take("busy")
        self.expect(job, "workers_busy", since=True)
        self.in_background(self.printed_command(job, COMMAND="true"))
        self.node.wait_until(lambda: self.counts("busy") == {"reserved": 1})

    def test_release_ends_a_lease(self) -> None:
        self.cli("queue", "set", "q", "--cancel", "wait")
        (job,) = self.add("q")
        self.began_s = time.time()
        self.take("q")
        self.expect(job, "running", since=True, until_s=HOUR_S)
        self.lift(job)

        self.assert_runs("q", job)
        self.cli("jobs", "cancel", job)
        self.expect(job, "cancelling", since=True, until_s=HOUR_S)
        self.lift(job, code=1)  # Any settlement of a cancelled job gets JOB_NOT_FOUND.
        self.assertEqual(self.cli("why", job).stdout,
                         f"Job {job} in q was cancelled. Nothing is waiting.\n")

    def test_open_batch_is_closed(self) -> None:
        for number, name in enumerate(["it's $(exit 1); `x` *", "-ä\u202eb"]):
            queue = f"$rows({number})"
            self.began_s = time.time()
            self.node.call("Enqueue", queue=queue, jobs=[{"keep_finished": "3600s"}],
                           batch={"name": name, "on_end": {"queue": "summary", "job": {}}})
            job = self.take(queue)
            self.node.call("Delete", leases=[job["lease"]])
            for subject in queue, int(job["id"]):
                cause = self.expect(subject, "batch_open", since=True, needs_action=True)
                self.assertEqual(cause["batch"], name)
            self.lift(queue)
            self.assertEqual(self.take("summary")["ended_batch"]["name"], name)

    def test_number_is_a_job_unless_it_follows_the_flag(self) -> None:
        (job,) = self.add("999")
        self.assertIn("holdfast why --queue 999", self.cli("why", 999, codes=[3]).stderr)
        answer = self.ask("why", "--queue", 999)
        self.assertEqual((answer["queue"], answer["summary"], answer["unreachable_node_ids"]),
                         ("999", "Queue 999 has 1 job (1 ready)", []))
        (cause,) = self.ask("why", job)["causes"]
        self.assertEqual(sorted(cause),
                         ["advised", "command", "cost", "kind", "message", "needs_action", "since"])
        self.assertIn("QUEUE_NOT_FOUND", self.cli("why", "missing", codes=[1]).stderr)
        for words in [], [""], ["0"], ["9" * 30], ["1", "--queue", "q"]:
            self.cli("why", *words, codes=[2])


class SubscribersTest(WhyCase):
    def subscribe(self, answer: Answer, *flags: str) -> None:
        self.start(push_allow="only,127.0.0.1")
        self.answer, self.may_answer = answer, threading.Event()
        self.may_answer.set()
        self.addCleanup(self.may_answer.set)
        self.receiver = Receiver(self, self.respond)
        self.cli("queue", "set", "q", "--push", self.receiver.url(), "--max-attempts", "unlimited",
                 "--backoff-min", "1ms", "--backoff-max", "1ms", *flags)

    def respond(self, _: Push) -> Answer:
        self.may_answer.wait(PATIENCE_S)
        return self.answer

    def test_resume_probes_a_subscriber_that_is_back(self) -> None:
        self.subscribe((503, {}, b""), "--push-concurrency", "1")
        *_, job = self.add("q", 50)
        for subject in "q", job:
            self.expect(subject, "subscriber_down", since=True, needs_action=True)
        command = self.printed_command(job)
        self.answer = OK
        self.assertEqual(self.in_background(command).wait(), 0)
        self.node.wait_until(lambda: self.counts("q").keys() <= {"delayed"})

    def test_resume_ends_the_hold_of_a_subscriber(self) -> None:
        self.subscribe((429, {"Retry-After": "600"}, b""))
        (first,) = self.add("q")
        self.node.wait_until(lambda: self.receiver.pushes and "reserved" not in self.counts("q"))
        self.expect(first, "subscriber_held", until_s=600)
        (job,) = self.add("q", text="second")
        self.expect(job, "subscriber_held", until_s=600)
        self.answer = OK
        self.lift(job)
        self.node.wait_until(lambda: not self.counts("q"))

    def test_burial_does_not_claim_that_a_final_status_used_all_attempts(self) -> None:
        self.subscribe((410, {}, b""), "--push-no-retry-statuses", "410")
        (job,) = self.add("q")
        cause = self.expect(job, "buried", since=True, needs_action=True)
        self.assertIn("is not retried", cause["message"])

    def test_operator_acknowledges_for_a_subscriber(self) -> None:
        self.subscribe((202, {}, b""), "--push-ack-later", "--push-ack-time", "1h")
        (job,) = self.add("q")
        self.expect(job, "awaits_ack", since=True, until_s=HOUR_S)
        self.lift(job)
        self.assertEqual(self.counts("q"), {})

    def test_busy_subscriber_gets_more_requests(self) -> None:
        self.subscribe(OK, "--push-concurrency", "1", "--push-timeout", "10m")
        self.may_answer.clear()
        *_, job = self.add("q", 9)
        self.receiver.wait_for(1)
        self.expect(job, "workers_busy", since=True)
        self.assertIn("is 9 jobs behind",
                      self.expect("q", "subscriber_behind", since=True, place=1)["message"])
        self.lift(job, REQUESTS="9")
        self.node.wait_until(lambda: "--push-pace fixed" in self.causes("q")[0]["message"])
        self.lift("q")
        self.receiver.wait_for(9)


class ClusterTest(WhyCase):
    def test_shard_without_a_leader_is_a_cause_and_not_an_error(self) -> None:
        node, *others = start_cluster(self)
        self.use(node)
        (job,) = self.add("q")
        self.expect(job, "no_worker", since=True, needs_action=True)
        for other in others:
            other.kill()
        self.assertEqual(self.expect(job, "no_leader", needs_action=True)["command"], "")
        self.assertRegex(self.cli("why", "q").stdout, "^Queue q .*, but its shard has no leader")
        others[0].start()
        self.expect(job, "no_worker", since=True, needs_action=True)
        self.assertIn("node 3 did not respond", self.cli("why", job).stderr)
        self.assert_runs("q", job)


if __name__ == "__main__":
    overlap.main()
