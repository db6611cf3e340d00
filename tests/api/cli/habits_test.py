"""Both forms of a queue, and the hints at a mistyped queue or a missing permission."""

import unittest

from tests.api.http.http_node import Node
from tests.harness import overlap


class HabitsCase(unittest.TestCase):
    def setUp(self) -> None:
        self.node = Node(self).wait_ready()
        self.cli, self.ask = self.node.cli, self.node.ask

    def bury(self, queue: str, *flags: object) -> int:
        self.cli("enqueue", queue, "x", *flags)
        (job,) = self.ask("reserve", queue)
        self.cli("bury", job["lease"])
        return int(job["id"])

    def buried(self, queue: str) -> int:
        return int(self.cli("jobs", "count", queue, "--state", "buried").stdout)

    def error(self, line: str, code: int, token: str = "") -> str:
        env = {"HOLDFAST_TOKEN": token} if token else {}
        return self.cli(*line.split(), codes=[code], env=env).stderr


class QueueFormsTest(HabitsCase):
    def test_every_command_takes_both_forms(self) -> None:
        self.cli("enqueue", "mail", "x", "--dedup-key", "k", "--batch", "b", "--count", 1)
        self.cli("schedule", "set", "nightly", "--queue", "mail", "--every", "24h")
        for command, rest in (
                ("enqueue", "body"), ("peek", ""), ("why", ""), ("kick", ""), ("pause", ""),
                ("resume", ""), ("problems", ""), ("workers", ""), ("failures", ""),
                ("jobs list", ""), ("jobs count", ""), ("jobs retry", "--dry-run"),
                ("jobs move", "--to other --dry-run"), ("jobs delete", "--state ready --dry-run"),
                ("jobs show", "--dedup-key k"), ("jobs tree", "--dedup-key k"),
                ("why", "--dedup-key k"), ("push status", "--dedup-key k"), ("queue get", ""),
                ("queue set", "--max-jobs 99"), ("queue groups", ""), ("queue demand", ""),
                ("queue group pause", "g"), ("queue spread", "2"), ("batch list", ""),
                ("batch show", "b"), ("transit list", ""), ("push show", ""),
                ("schedule list", ""), ("schedule get", "nightly"), ("reserve", ""),
                ("purge", "--state delayed")):
            for line in (f"{command} mail {rest}", f"{command} --queue mail {rest}",
                         f"{command} {rest} --queue=mail"):
                self.cli(*line.split())

    def test_the_flag_moves_the_other_arguments_back(self) -> None:
        self.cli("enqueue", "first", "--queue", "a")
        self.cli("--queue", "b", "enqueue", "second")
        self.assertEqual([self.ask("peek", queue)["body"] for queue in "ab"], ["first", "second"])
        done = self.cli("work", "--queue", "a", "--queue", "b", "--max-jobs", 2, "--", "true")
        self.assertEqual(self.cli("jobs", "count", "b").stdout, "0\n", done.stderr)

    def test_a_list_without_a_state_counts_the_jobs_that_it_leaves_out(self) -> None:
        for group in "a", "a", "b":
            self.bury("mail", "--group", group)
        self.cli("enqueue", "mail", "x", "--group", "b", "--delay", "1h")
        self.cli("enqueue", "mail", "x", "--group", "c")
        for command in "list", "count":
            for flags, others in (("", "1 delayed, 3 buried"), ("--format json", "1 delayed, 3 b"),
                                  ("--group a", "2 buried. .*delete deletes the buried")):
                self.assertRegex(self.error(f"jobs {command} mail {flags}", 0), f": {others}")
            for flags in "--group c", "--state ready", "--state buried":
                self.assertEqual(self.error(f"jobs {command} mail {flags}", 0), "")
        self.assertIn("only buried jobs. Also matching: 1 ready\n",
                      self.error("jobs delete mail --group c --yes", 0))
        self.assertIn("up to 3 buried", self.error("jobs list mail --group a --stale", 0))

    def test_a_key_deletes_one_job_in_either_form(self) -> None:
        self.bury("mail")
        job = self.bury("mail", "--dedup-key", "k")
        self.assertEqual(self.ask("jobs", "delete", "mail", "--dedup-key", "k")[0]["id"], job)
        self.assertEqual(self.buried("mail"), 1)

    def test_an_ambiguous_form_changes_nothing_and_shows_the_right_one(self) -> None:
        self.bury("mail")
        self.bury("555")
        for line, hint in (
                ("jobs delete mail", "holdfast jobs delete --queue mail"),
                ("jobs delete mail --yes", "holdfast jobs delete --queue mail"),
                ("jobs delete 555 --state buried", "--queue 555"),
                ("jobs delete 555 --queue mail", "excludes"),
                ("jobs delete x --queue mail --state buried", "one queue"),
                ("jobs cancel 555 --dedup-key k", "--queue 555"),
                ("jobs retry 555", "holdfast jobs kick 555"),
                ("jobs retry mail --queue 555", "one queue"),
                ("jobs move mail other", "holdfast jobs move mail --to other"),
                ("jobs delete 17:3", "In a lease"),
                ("jobs kick mail", "holdfast kick mail"),
                ("jobs kick --queue mail", "holdfast kick mail"),
                ("jobs show mail", "holdfast jobs list mail"),
                ("kick 555 556", "holdfast jobs kick ID"),
                ("purge mail --queue 555", "one queue"),
                ("enqueue --queue mail --queue 555", "one queue"),
                ("reserve mail --queue 555", "all queues"),
                ("transit delete --queue mail --all", "holdfast transit delete SOURCE TARGET")):
            self.assertIn(hint, self.error(line, 2), line)
        self.assertEqual((self.buried("mail"), self.buried("555")), (1, 1))

    def test_hints_keep_the_endpoint(self) -> None:
        """Without it, a pasted command changed whichever cluster ran on the default address."""
        job = self.bury("mail")
        self.cli("queue", "set", "ordered", "--group-ordered")
        stuck = self.cli("enqueue", "ordered", "x", "--group", "holdfast why").stdout.strip()
        self.cli("reserve", "ordered", "--lease", "1h")
        self.cli("enqueue", "ordered", "y", "--group", "holdfast why")
        program = f"holdfast --endpoint {self.node.address}"
        for line, code, hint in (
                (f"jobs edit {job}", 2, f"{program} jobs kick {job}"),
                ("jobs list mail --state finished", 0, f"{program} queue set mail --keep-finished"),
                ("jobs wait 999999", 3, f"{program} queue set QUEUE --keep-finished"),
                ("jobs retry --queue mail --yes", 0, f"{program} task cancel "),
                ("queue groups ordered", 0, f"{program} jobs delete {stuck} --cancel-reserved"),
                ("queue groups ordered", 0, "\nholdfast why  ")):  # A name is no command.
            done = self.cli(*line.split(), "--endpoint", self.node.address, codes=[code],
                            env={"HOLDFAST_ENDPOINT": ""})
            self.assertIn(hint, done.stdout + done.stderr, line)

    def test_a_number_keeps_its_meaning(self) -> None:
        job = self.bury("mail")
        self.assertIn(f"holdfast jobs kick {job}", self.error(f"kick {job}", 1))
        done = self.cli("peek", job, "--endpoint", self.node.address, codes=[3],
                        env={"HOLDFAST_ENDPOINT": ""})
        self.assertIn(f"holdfast --endpoint {self.node.address} peek --id {job}", done.stderr)
        self.bury(str(job))
        self.cli("kick", job)
        self.assertEqual((self.buried("mail"), self.buried(str(job))), (1, 0))
        self.cli("jobs", "delete", job)
        self.assertEqual(self.buried("mail"), 0)
        self.assertEqual(self.cli("jobs", "count", job).stdout, "1\n")


class HintsTest(HabitsCase):
    def token(self, name: str, allow: str) -> str:
        if not self.node.client_env:
            admin = self.cli("token", "create", "admin", "--data-dir", self.node.data)
            self.node.client_env["HOLDFAST_TOKEN"] = admin.stdout.strip()
        return self.cli("token", "create", name, "--allow", allow).stdout.strip()

    def test_a_mistyped_queue_gets_a_suggestion_and_keeps_its_exit_code(self) -> None:
        self.bury("mail")
        for line, code in (("queue get mial", 1), ("jobs list mial", 1), ("peek mial", 3),
                           ("purge mial", 1), ("why mial", 1), ("jobs retry mial", 1),
                           ("failures mial", 1), ("problems mial", 0),
                           ("batch show mial b", 1), ("schedule get mial s", 1),
                           ("enqueue mial x --must-exist", 1),
                           ("jobs show mial --dedup-key k", 3),
                           ("jobs cancel mial --dedup-key k", 1)):
            self.assertEqual(self.error(line, code).count("did you mean 'mail'?"), 1, line)
        for line, code in (("queue get reports", 1), ("jobs show mail --dedup-key k", 3)):
            self.assertNotIn("did you mean", self.error(line, code), line)

    def test_a_worker_questions_a_mistyped_queue_and_keeps_working(self) -> None:
        self.bury("mail")

        def work(words: str) -> str:
            self.cli("enqueue", "other", "x")
            said = self.cli("work", "other", *words.split(), "--max-jobs", 1, "--", "cat")
            self.assertEqual(said.stdout, "x")
            return said.stderr

        # The worker skips the hint if the node is slow.
        self.node.wait_until(lambda: "did you mean 'mail'?" in work("mial"))
        for words in ("mail", "reports", "mail mail2", "mial --quiet"):
            self.assertNotIn("did you mean", work(words), words)

    def test_a_suggestion_is_found_beyond_the_first_page(self) -> None:
        for number in range(1001):
            self.node.call("UpdateQueue", queue={"name": f"a{number}", "maxJobs": 1},
                           updateMask="maxJobs")
        self.bury("reports")
        self.assertIn("did you mean 'reports'?", self.error("queue get reprots", 1))
        self.node.wait_until(lambda: "'reports'?" in self.error("queue get eports", 1))

    def test_a_suggestion_reveals_no_foreign_queue(self) -> None:
        self.bury("secret")
        token = self.token("shop", "inspect:shop,enqueue:orders")
        self.assertNotIn("secret", self.error("queue get secre", 1, token))
        self.assertEqual(self.error("queue get secret", 1, token),
                         self.error("queue get absent", 1, token).replace("absent", "secret"))
        self.assertIn("did you mean 'orders'?", self.error("enqueue ordres x", 1, token))

    def test_a_command_by_key_names_the_missing_permission(self) -> None:
        self.bury("mail", "--dedup-key", "k")
        stranger = self.token("stranger", "inspect:other,enqueue:other,work:other,manage:other")
        for command in ("jobs show", "jobs wait", "jobs tree", "jobs cancel", "jobs delete", "why",
                        "jobs finish", "jobs send --name paid", "peek", "push status"):
            error = self.error(f"{command} --queue mail --dedup-key k", 3, stranger)
            self.assertIn("'stranger' has no permission for that queue", error, command)
            self.assertNotIn("may have ended", error, command)
        self.assertIn("no permission for that queue", self.error("peek mail", 3, stranger))
        producer = self.token("producer", "inspect:other,enqueue:mail")
        for command, code in ("why", 3), ("jobs tree", 3), ("push status", 1):
            error = self.error(f"{command} --queue mail --dedup-key k", code, producer)
            self.assertIn("'producer' lacks the permission inspect:mail", error, command)
            self.assertNotIn("may have ended", error, command)

    def test_a_command_by_id_names_the_limit_and_keeps_the_secret(self) -> None:
        job = self.bury("mail")
        token = self.token("shop", "inspect:a,enqueue:b,work:c,manage:d")
        for line, code, limit in (
                ("jobs show {}", 3, "inspect only for a"), ("why {}", 3, "inspect only for a"),
                ("jobs wait {}", 3, "enqueue only for b"), ("delete {}:1", 1, "work only for c"),
                ("jobs kick {}", 1, "manage only for d"), ("jobs rerun {}", 1, "manage only for d"),
                ("schedule get s{}", 1, "inspect only for a")):
            hidden = self.error(line.format(job), code, token)
            self.assertIn(limit, hidden, line)
            self.assertEqual(hidden, self.error(line.format(98765), code, token)
                             .replace("98765", str(job)))
        self.assertNotIn("permission", self.error("jobs show 98765", 3))

    def test_an_empty_list_names_the_missing_permission(self) -> None:
        self.bury("mail")
        token = self.token("producer", "enqueue:mail")
        for line in "queue list", "problems", "batch list", "task list":
            self.assertIn("lacks the permission inspect", self.error(line, 0, token), line)
            self.assertEqual(self.error(line, 0), "", line)


if __name__ == "__main__":
    overlap.main()
