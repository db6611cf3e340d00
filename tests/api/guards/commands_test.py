"""An operator's mistakes with the commands that delete jobs, settings and tokens."""

import shlex
import unittest

from tests.api.guards.terminal import type_line
from tests.api.manage.managed_node import start_node
from tests.harness import ports


class CommandsTest(unittest.TestCase):
    def setUp(self) -> None:
        self.node = start_node(self, push_allow="localhost")
        self.node.call("Enqueue", queue="mail", jobs=[{}] * 3)

    def ready(self) -> int:
        return int(self.node.ask("queue", "get", "mail")["counts"]["ready"])

    def assert_declined(self, line: str, question: str) -> None:
        done = type_line(self.node, line)
        self.assertEqual(done.returncode, 1, done)
        self.assertRegex(done.stderr, rf"^{question}\? \[y/N\] .*nothing was changed")

    def assert_unasked(self, line: str, *, in_script: bool = False) -> None:
        done = type_line(self.node, line, in_script=in_script)
        self.assertEqual((done.returncode, done.stderr), (0, ""), line)

    def test_purge_of_the_wrong_queue_or_state_shows_its_jobs_first(self) -> None:
        self.node.add_failed("other", 2)
        self.node.cli("enqueue", "other", "kept")
        self.assert_declined("purge mail", "delete 3 jobs of mail")
        self.assert_declined("purge other --state buried", "delete 2 jobs of other")
        self.assert_unasked("purge mail --state buried")
        self.assertEqual(self.ready(), 3)
        self.assertEqual(type_line(self.node, "purge mail", "y").stdout, "3 jobs deleted\n")
        self.assert_unasked("purge other --state buried --yes")
        self.assert_unasked("purge other", in_script=True)
        self.assertEqual(self.node.cli("purge", "other").stdout, "0 jobs deleted\n")

    def test_move_says_that_buried_jobs_will_run(self) -> None:
        self.node.add_failed("other", 2)
        self.assert_declined("jobs move other --to mail", "move 2 .*, and make them ready to run")

    def test_deletion_of_the_wrong_queue_shows_its_jobs_first(self) -> None:
        job = self.node.cli("enqueue", "mail", "x").stdout.strip()
        self.node.cli("jobs", "cancel", job)
        self.assert_declined("queue delete mail", "delete the queue mail with 3 jobs and 1 record")
        self.assertEqual(self.ready(), 3)
        self.assertEqual(type_line(self.node, "queue delete mail", "yes").stdout,
                         "3 jobs deleted\n")
        for flags, in_script in ("--yes", False), ("", True):
            self.node.cli("enqueue", "mail", "x")
            self.assert_unasked(f"queue delete mail {flags}", in_script=in_script)
            self.assertEqual(self.node.ask("queue", "list"), [])

    def test_benchmark_asks_before_it_consumes_a_real_queue(self) -> None:
        self.assert_declined("bench consume --queue mail", "delete the ready jobs of mail, .*")
        self.assert_unasked("bench cycle --jobs 1 --in-flight 1")
        self.node.cli("enqueue", "benchmarks-1", "x", "--delay", "1h")
        for queue, flags in ("mail", "mail"), ("benchmarks-1", "benchmarks --queues 2"):
            done = type_line(self.node, f"bench consume --queue {flags}", "y", in_script=True)
            self.assertEqual(done.returncode, 1, done)
            self.assertRegex(done.stderr, f"would delete the jobs of {queue}. .*--yes")
        self.assertEqual(self.ready(), 3)
        self.assert_unasked("bench consume --queue mail --in-flight 1 --yes")
        self.assertEqual(self.ready(), 0)
        done = type_line(self.node, "bench cycle --queue mail --jobs 1", in_script=True)
        self.assertIn("warning: this deletes all ready jobs of mail", done.stderr)

    def test_id_of_a_running_job_deletes_nothing(self) -> None:
        job = self.node.ask("reserve", "mail")[0]["lease"].split(":")[0]
        self.assertIn("JOB_RESERVED", self.node.cli("jobs", "delete", job, codes=[1]).stderr)
        self.assertEqual(self.node.ask("queue", "get", "mail")["counts"]["reserved"], 1)

    def test_job_that_was_cancelled_by_mistake_can_run_again(self) -> None:
        job = self.node.cli("enqueue", "other", "precious").stdout.strip()
        self.node.cli("jobs", "cancel", job)
        self.node.cli("jobs", "rerun", job)
        self.assertEqual(self.node.ask("peek", "other")["body"], "precious")

    def test_lease_with_a_wrong_token_deletes_nothing(self) -> None:
        job, token = self.node.ask("reserve", "mail")[0]["lease"].split(":")
        for command in "delete", "complete":
            self.node.cli(command, f"{job}:{int(token) + 1}", codes=[1])
        self.assertEqual(self.node.ask("queue", "get", "mail")["counts"]["reserved"], 1)

    def test_misspelled_names_are_errors_and_delete_nothing(self) -> None:
        self.node.cli("enqueue", "mail", "x", "--batch", "may")
        self.node.cli("schedule", "set", "daily", "--queue", "mail", "--cron", "0 0 1 1 *")
        self.node.cli("batch", "cancel", "mail", "mai", codes=[1])
        self.node.cli("schedule", "delete", "dialy", codes=[1])
        self.assertEqual((self.ready(), len(self.node.ask("schedule", "list"))), (4, 1))

    def test_stopping_a_push_keeps_the_jobs(self) -> None:
        self.node.cli("pause", "mail")
        self.node.cli("queue", "set", "mail", "--push", f"http://{ports.reserve_address()}/")
        self.node.cli("push", "off", "mail")
        self.assertEqual(self.ready(), 3)

    def test_push_flag_asks_before_it_removes_a_subscriber(self) -> None:
        self.assert_unasked("push subscribe orders queue:billing")
        self.assert_unasked("queue set orders --push queue:billing --push queue:audit")
        line = "queue set orders --push queue:audit"
        self.assert_declined(line, "unsubscribe billing from orders")
        self.assertIn("removes billing.", type_line(self.node, line, in_script=True).stderr)
        self.assertEqual(type_line(self.node, f"{line} --yes").returncode, 0)
        done = type_line(self.node, "queue set orders --push none", in_script=True)
        self.assertEqual((done.returncode, done.stderr), (0, "holdfast: unsubscribed audit\n"))

    def test_limits_that_are_too_low_delete_no_waiting_job(self) -> None:
        self.node.cli("queue", "set", "mail", "--ttl", "1ms", "--on-expiry", "delete")
        self.node.cli("enqueue", "mail", "x")
        self.node.cli("queue", "set", "mail", "--max-jobs", 1)
        self.node.wait_until(
            lambda: self.node.call("GetQueue", name="mail")["counts"]["total_deleted"] != "0")
        self.assertEqual(self.ready(), 3)

    def become_admin(self) -> None:
        created = self.node.cli("token", "create", "admin", "--data-dir", self.node.data)
        self.node.client_env["HOLDFAST_TOKEN"] = created.stdout.strip()

    def test_revocation_names_the_schedules_and_tasks_that_keep_running(self) -> None:
        self.node.call("Enqueue", queue="mail", jobs=[{}] * 1000)
        self.become_admin()
        cli = self.node.cli
        for queue in "mail", "other":
            cli("schedule", "set", "leap", "--queue", queue, "--cron", "0 0 29 2 *")
        cli("token", "create", "producer", "--allow", "enqueue:*")
        owner = cli("token", "create", "owner", "--allow", "manage:mail,enqueue:mail,inspect:mail")
        cli("jobs", "delete", "--queue", "mail", "--state", "ready", "--rate", 1, "--yes",
            "--no-wait", env={"HOLDFAST_TOKEN": owner.stdout.strip()})
        self.assertEqual(cli("token", "revoke", "producer").stderr, "")
        lines = cli("token", "revoke", "owner").stderr.splitlines()
        pause, cancel = (shlex.split(line)[1:] for line in lines if line.startswith("  "))
        self.assertEqual(pause, ["schedule", "pause", "leap", "--queue", "mail"])
        self.assertEqual(cancel[:2], ["task", "cancel"])
        cli(*pause)
        cli(*cancel)

    def test_token_in_a_file_that_everyone_can_read_gets_a_warning(self) -> None:
        self.become_admin()
        file = self.node.folder / "new.token"
        file.touch()
        for mode in 0o600, 0o644:
            file.chmod(mode)
            done = type_line(self.node, f"token create t{mode} --allow monitor > {file}")
            self.assertEqual((done.returncode, "chmod 600" in done.stderr), (0, mode == 0o644))

    def test_last_admin_token_is_revoked_only_after_a_yes_and_can_be_replaced(self) -> None:
        def create_on_disk(name: str) -> None:
            self.node.client_env["HOLDFAST_TOKEN"] = self.node.cli(
                "token", "create", name, "--allow", "admin", "--data-dir", self.node.data
            ).stdout.strip()

        create_on_disk("old")
        create_on_disk("new")
        self.assert_unasked("token revoke old")
        self.assert_declined("token revoke new", "revoke new, the last stored admin token .*")
        self.assertIn("Add --yes", self.node.cli("token", "revoke", "new", codes=[1]).stderr)
        self.assertEqual([token["name"] for token in self.node.ask("token", "list")], ["new"])
        self.assertEqual(type_line(self.node, "token revoke new", "y").returncode, 0)
        create_on_disk("rescue")
        self.assertEqual([token["name"] for token in self.node.ask("token", "list")], ["rescue"])


if __name__ == "__main__":
    unittest.main()
