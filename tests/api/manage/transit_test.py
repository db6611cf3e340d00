"""Jobs in transit: why they wait, what else waits for them, and `holdfast transit`."""

import json
import os
import time
from typing import Any

from tests.api.manage.why_case import WhyCase
from tests.harness import overlap

FOLLOW_UPS_MAX = 10_000
# A target may take a quarter of a shard's outbox.
OUTBOX_SHARE = 25_000


class TransitCase(WhyCase):
    def fill(self, queue: str) -> None:
        self.cli("queue", "set", queue, "--max-jobs", 1)
        self.add(queue, text="first")

    def send(self, source: str, target: str, *jobs: Any) -> None:
        self.add(source)
        self.node.call("Complete", lease=self.take(source)["lease"],
                       follow_ups=[{"queue": target, "job": job} for job in jobs])

    def in_transit(self, source: str, target: str) -> list[int]:
        return [job["id"] for job in self.ask("transit", "jobs", source, target)]

    def await_no_transit(self) -> None:
        self.node.wait_until(lambda: self.node.manage("ListTransit")["transits"] == [])


class CausesTest(TransitCase):
    def test_full_target_gets_room_for_all_jobs(self) -> None:
        self.start()
        self.fill("to$1")
        self.cli("queue", "set", "bytes", "--max-bytes", 1000)
        self.add("bytes", text="x" * 900)
        for target in "to$1", "bytes":
            self.began_s = time.time()
            self.send("from", target, *[{"text": "x" * 900}] * 3)
            *_, job = self.in_transit("from", target)
            self.assertEqual(self.expect(job, "target_full", since=True)["other_queue"], target)
            self.assertIn("3 jobs are in transit to", self.expect("from", "target_full",
                                                                  since=True)["message"])
            self.assertEqual(self.expect(target, "target_full", since=True,
                                         place=1)["other_queue"], "from")
            self.lift(job)
            self.await_no_transit()
            self.assertEqual(self.counts(target), {"ready": 4})

    def test_job_that_is_too_large_to_be_buried_enters_after_a_raise(self) -> None:
        self.start(max_body_bytes="33M", sync="interval:100")
        self.cli("queue", "set", "to", "--max-bytes", 1000)
        self.cli("enqueue", "from", "-", "--count", 2, stdin="x" * (32 << 20 | 1))
        self.cli("jobs", "move", "--queue", "from", "--state", "ready", "--to", "to", "--no-wait")
        self.node.wait_until(lambda: self.counts("to") == {"buried": 1})
        self.node.wait_until(lambda: self.ask("transit", "list")[0]["jobs"] == 1)
        cause = self.expect("from", "too_large", since=True, needs_action=True)
        self.lift(int(cause["job_id"]))
        self.await_no_transit()
        self.assertEqual(self.counts("to"), {"ready": 1, "buried": 1})

    def test_delivery_under_way_needs_no_command(self) -> None:
        self.start()
        shard = self.add("from")[0] % 2
        target = next(f"to-{n}" for n in range(100) if self.add(f"to-{n}")[0] % 2 != shard)

        # Nothing holds such a job back, so only a quick question finds it.
        def catch() -> list[Any]:
            self.send("from", target, *[{}] * 200)
            return [cause for cause in self.causes("from") if cause["kind"] == "in_transit"]

        (cause,) = self.node.wait_until(catch)
        self.assertEqual((cause["other_queue"], cause["command"], cause["needs_action"],
                          "since" in cause, "until" in cause), (target, "", False, True, False))
        self.await_no_transit()

    def test_full_outbox_blocks_workers_and_dead_letters_until_the_target_has_room(self) -> None:
        self.start(sync="interval:100")
        self.fill("to")
        for jobs in FOLLOW_UPS_MAX, FOLLOW_UPS_MAX, OUTBOX_SHARE - 2 * FOLLOW_UPS_MAX:
            self.send("from", "to", *[{}] * jobs)
        self.cli("queue", "set", "from", "--max-attempts", 1, "--dead-letter-queue", "to")
        self.began_s = time.time()
        letter, job = self.add("from", 2)
        self.node.call("Release", leases=[self.take("from")["lease"]], mode="fail")
        self.assertEqual(self.expect(letter, "dead_letter_waits", since=True)["other_queue"], "to")
        self.assertIn("waiting dead letters: 1\n", self.cli("queue", "show", "from").stdout)

        line = json.dumps({"queue": "to", "body": ""})
        self.node.folder.joinpath("work").write_text(f"echo '{line}' > $HOLDFAST_FOLLOW_UPS")
        self.in_background(f"holdfast work from -- sh {self.node.folder}/work")
        cause = self.expect(job, "complete_waits", since=True)
        self.assertIn("to is full at its max_jobs of 1", cause["message"])

        def blocked() -> list[Any]:
            problems = self.node.manage("GetOverview")["problems"]
            return [problem for problem in problems if problem["kind"] == "worker_blocked"]

        (problem,) = self.node.wait_until(blocked, pause_s=0.5)
        self.assertEqual(problem["queue"], "from")
        self.assertIn("cannot complete 1 job of queue 'from' because the outbox has no room",
                      self.cli("problems").stdout)
        self.assertEqual(self.printed_command(letter), self.printed_command(job))
        self.lift(job)
        self.node.wait_until(lambda: self.counts("from") == {} and not blocked(), pause_s=0.5)


class CommandsTest(TransitCase):
    def setUp(self) -> None:
        self.start()
        self.fill("to")

    def arrivals(self) -> list[str]:
        """Makes room, and returns the bodies of all jobs that have reached the target."""
        self.cli("queue", "set", "to", "--max-jobs", 0)
        self.await_no_transit()
        return [job["body"] for job in self.ask("jobs", "list", "to", "--bodies")]

    def test_lists_show_pairs_and_jobs_in_order(self) -> None:
        self.assertEqual(self.cli("transit", "list").stdout, "no jobs in transit\n")
        self.send("from", "to", {"text": "x" * 2000, "group": "a b"}, *[{"text": "y"}] * 1100)
        self.send("other", "to", {})
        self.assertEqual([(each["source_queue"], each["jobs"])
                          for each in self.ask("transit", "list", "to")],
                         [("from", 1101), ("other", 1)])
        self.node.wait_until(lambda: "QUEUE_FULL" in self.cli("transit", "list", "from").stdout)
        self.assertRegex(self.cli("transit", "list", "from").stdout,
                         r"^SOURCE.*\nfrom +to +1101 .*\n$")
        jobs = self.ask("transit", "jobs", "from", "to", "--limit", 2000, "--bodies")
        self.assertEqual([job["body"] for job in jobs], ["x" * 1024] + ["y"] * 1100)
        first = self.cli("transit", "jobs", "from", "to", "--limit", 1)
        self.assertRegex(first.stdout, rf"^{jobs[0]['id']} +follow_up +2000 bytes .* 'a b'\n$")
        self.assertIn("raise --limit", first.stderr)
        self.assertEqual(self.ask("transit", "jobs", "to", "from"), [])

    def test_jobs_that_are_deleted_by_id_never_arrive(self) -> None:
        self.send("from", "to", *[{"text": text} for text in "abcd"])
        a, _, c, _ = self.in_transit("from", "to")
        self.assertEqual(self.ask("transit", "delete", "other", "to", a, codes=[1]),
                         {"deleted_jobs": 0, "missing_job_ids": [a]})
        self.assertEqual(self.cli("transit", "delete", "from", "to", a).stdout, "1 job deleted\n")
        self.assertEqual(self.ask("transit", "delete", "from", "to", a, c, codes=[1]),
                         {"deleted_jobs": 1, "missing_job_ids": [a]})
        self.assertEqual(self.arrivals(), ["first", "b", "d"])

    def test_all_jobs_of_a_pair_are_deleted_only_after_a_yes(self) -> None:
        self.send("from", "to", *[{"text": "deleted"}] * 1100)
        self.send("other", "to", {"text": "other"})
        for words in [], ["1", "--all"]:
            self.cli("transit", "delete", "from", "to", *words, codes=[2])
        keyboard, terminal = os.openpty()
        self.addCleanup(os.close, keyboard)
        self.addCleanup(os.close, terminal)
        os.write(keyboard, b"\ny\n")
        delete = "transit delete from to --all"
        self.assertIn("delete 1100 jobs in transit from from to to?",
                      self.node.run(delete, 1, terminal))
        self.assertEqual(self.node.run(delete, 0, terminal), "1100 jobs deleted\n")
        self.send("from", "to", {"text": "later"})
        self.assertEqual(sorted(self.arrivals()), ["first", "later", "other"])

    def test_misspelled_target_is_an_error_and_deletes_nothing(self) -> None:
        self.send("from", "to", {"text": "a"})
        done = self.cli("transit", "delete", "from", "typo", "--all", codes=[1])
        self.assertIn("no job is in transit from from to typo", done.stderr)
        self.assertEqual(self.arrivals(), ["first", "a"])

    def test_commands_for_a_job_say_that_it_is_in_transit(self) -> None:
        self.send("from", "to", {"text": "a"})
        (job,) = self.in_transit("from", "to")
        for command, code in ("show", 3), ("wait", 3), ("cancel", 1), ("delete", 1), ("kick", 1):
            self.assertRegex(self.cli("jobs", command, job, codes=[code]).stderr,
                             f"^holdfast: job {job}: it is in transit from from to to\\. .*\n$")
        self.assertIn("no job", self.cli("jobs", "show", job + 1000, codes=[3]).stderr)
        self.assertEqual(self.arrivals(), ["first", "a"])

    def test_job_that_races_with_its_deletion_either_arrives_or_is_deleted(self) -> None:
        self.cli("queue", "set", "to", "--max-jobs", 0)
        shard = self.add("to")[0] % 2
        source = next(f"from-{n}" for n in range(100) if self.add(f"from-{n}")[0] % 2 != shard)
        deleted = 0
        for _ in range(5):
            self.send(source, "to", *[{}] * 1500)
            deleted += int(self.node.manage("DeleteTransitJobs", source_queue=source,
                                            target_queue="to", all=True)["deleted_jobs"])
        self.await_no_transit()
        self.assertEqual(self.counts("to"), {"ready": 2 + 5 * 1500 - deleted})


class TokensTest(TransitCase):
    def setUp(self) -> None:
        self.start()
        self.admin = self.cli("token", "create", "admin", "--data-dir", self.node.data).stdout

    def token(self, name: str, allow: str, *flags: object) -> dict[str, str]:
        created = self.cli("token", "create", name, "--allow", allow, *flags,
                           env={"HOLDFAST_TOKEN": self.admin.strip()})
        return {"HOLDFAST_TOKEN": created.stdout.strip()}

    def test_token_learns_nothing_about_queues_that_it_may_not_inspect(self) -> None:
        self.cli("queue", "set", "secret", "--max-jobs", 777)
        hidden = self.add("secret", 777)[0]
        self.fill("mine")
        self.fill("secret.2")
        for source, target in ("out", "secret"), ("secret.1", "mine"), ("secret.1", "secret.2"):
            self.send(source, target, {"text": "secret"})
        (leaving,), (arriving,) = (self.in_transit("out", "secret"),
                                   self.in_transit("secret.1", "mine"))
        env = self.token("t", "inspect:mine,manage:mine,inspect:out,manage:out")

        for subject in leaving, "out", "mine":
            answer = self.ask("why", subject, env=env)
            cause = answer["causes"][-1]
            self.assertEqual((cause["kind"], "other_queue" in cause, "command" in cause),
                             ("target_full", False, subject == "mine"))
            self.assertNotRegex(answer["summary"] + cause["message"] + cause.get("command", ""),
                                "secret|777")
        self.assertEqual(sorted((each["source_queue"], each["target_queue"])
                                for each in self.ask("transit", "list", env=env)),
                         [("", "mine"), ("out", "")])

        def refusal(line: str, word: object) -> tuple[int, str, str]:
            done = self.cli(*line.format(word).split(), env=env, codes=[1, 3])
            return done.returncode, done.stdout, done.stderr.replace(str(word), "X")

        for job in hidden, arriving:
            self.assertEqual(refusal("why {}", job), refusal("why {}", 10**9))
        for line in ("why {}", "transit list {}", "transit jobs out {}", "transit jobs {} mine",
                     "transit delete out {} --all", "transit delete {} mine --all"):
            for queue in "secret", "secret.1":
                self.assertEqual(refusal(line, queue), refusal(line, "missing"))
        # The id of a job between other queues is no way around the check.
        self.assertEqual(self.ask("transit", "delete", "out", "mine", leaving, arriving, env=env,
                                  codes=[1])["deleted_jobs"], 0)
        self.assertEqual([each["jobs"] for each in self.ask("transit", "list")], [1, 1, 1])

    def test_complete_at_a_quota_names_the_limit(self) -> None:
        env = self.token("worker", "work:q,enqueue:q", "--max-stored-jobs", 3)
        job, *_ = self.add("q", 3)
        lease = self.take("q")["lease"]
        complete = ("complete", f"{job}:{lease['token']}", *["--follow-up", "q", "x"] * 4)
        self.in_background(f"HOLDFAST_TOKEN={env['HOLDFAST_TOKEN']} holdfast " + " ".join(complete))
        cause = self.expect(job, "complete_waits", since=True, needs_action=True)
        self.assertIn("limited to 3 stored jobs", cause["message"])


if __name__ == "__main__":
    overlap.main()
