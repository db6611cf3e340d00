"""Commands show warnings on stderr, and with `--warnings error` they change nothing instead."""

import json
import re
import shlex
import unittest

from tests.api.cli.apply_case import ApplyCase

STRICT = ("--warnings", "error")
UNGROUPED = "enqueue q x"


def codes_in(errors: str) -> list[str]:
    return re.findall(r"(?m)^holdfast: warning: .* \[(\w+)\]$", errors)


class CommandWarningsTest(ApplyCase):
    def setUp(self) -> None:
        self.start()

    def codes(self, line: str, **env: str) -> list[str]:
        return codes_in(self.cli(*shlex.split(line), env=env).stderr)

    def assert_warns(self, line: str, code: str) -> None:
        """The command is rejected without a change, and then succeeds with the warning."""
        before = self.exported()
        self.assertIn(f"[{code}] [WARNING_REJECTED]",
                      self.cli(*STRICT, *shlex.split(line), codes=[1]).stderr)
        self.assertEqual(self.exported(), before, line)
        self.assertEqual(self.codes(line), [code], line)

    def assert_guards(self, line: str, code: str) -> None:
        """The command is rejected without a change, until it accepts the guard."""
        before = self.exported(), self.ask("queue", "defaults")
        self.assertIn(f"--accept {code}", self.cli(*shlex.split(line), codes=[1]).stderr)
        self.assertEqual((self.exported(), self.ask("queue", "defaults")), before, line)
        self.assert_quiet(f"{line} --accept {code}")

    def assert_quiet(self, line: str) -> None:
        self.assertEqual(self.codes(line, HOLDFAST_WARNINGS="error"), [], line)

    def ready(self) -> int:
        return int(self.ask("queue", "get", "q")["counts"]["ready"])

    def test_flags_win_over_variables_and_leave_stdout_alone(self) -> None:
        self.cli("queue", "set", "q", "--group-ordered")
        self.assert_warns(UNGROUPED, "job_without_group")
        self.assertRegex(self.cli(*UNGROUPED.split()).stdout, r"^\d+\n$")
        self.assertCountEqual(self.ask(*UNGROUPED.split())[0], ["id", "deduplicated"])
        self.cli(*UNGROUPED.split(), codes=[1], env={"HOLDFAST_WARNINGS": " Error "})
        self.assertEqual(self.codes(f"{UNGROUPED} --warnings warn --silence-warnings ''",
                                    HOLDFAST_WARNINGS="error",
                                    HOLDFAST_SILENCE_WARNINGS="job_without_group"),
                         ["job_without_group"])
        self.assertEqual(self.codes(UNGROUPED, HOLDFAST_SILENCE_WARNINGS="a, JOB_WITHOUT_GROUP,"),
                         [])
        self.assert_quiet(
            f"--silence-warnings a,job_without_group {UNGROUPED} --silence-warnings b")
        wrong = self.cli(*UNGROUPED.split(), codes=[2], env={"HOLDFAST_WARNINGS": "strict"})
        self.assertIn("warn or error", wrong.stderr)

    def test_no_line_passes_a_rejected_one(self) -> None:
        self.cli("queue", "set", "q", "--group-ordered")
        lines = '{"body": "x"}\n' + '{"body": "x", "group": "a"}\n' * 2500
        self.file.write_text(lines * 2)
        command = ("enqueue", "q", "--with-options", "--lines", self.file)
        self.assertIn("[job_without_group]", self.cli(*command, *STRICT, codes=[1]).stderr)
        self.assertEqual(self.ready(), 0)
        done = self.cli(*command)
        self.assertEqual((done.stdout, codes_in(done.stderr)),
                         ("5002 jobs enqueued\n", ["job_without_group"]))

    def test_zero_meets_a_guard_unless_it_changes_nothing(self) -> None:
        for line in ("queue set q --max-attempts", "queue defaults --max-attempts",
                     "queue group set q a --max-reserved", "queue group set q a --max-rate"):
            self.assert_guards(f"{line} 0", "zero_is_unlimited")
            self.assert_quiet(f"{line} 0")
            with_zero = self.exported(), self.ask("queue", "defaults")
            self.assert_quiet(f"{line} {'3/s' if 'rate' in line else 3}")
            self.assert_quiet(f"{line} unlimited")
            self.assertEqual((self.exported(), self.ask("queue", "defaults")), with_zero)

    def test_one_retry_flag_keeps_the_rest_of_the_policy(self) -> None:
        self.assert_quiet("queue set q --max-attempts 3")
        self.assertEqual(self.exported()["q"]["backoff-min"], "1s")
        self.assert_quiet("queue set q --backoff-min 0")
        self.assert_quiet("queue set q --max-attempts 4")
        self.assertEqual(self.ask("queue", "get", "q")["retry_policy"]["backoff_min"], "0")

    def test_longer_ttl_reaches_the_waiting_jobs_and_a_shorter_one_only_on_request(self) -> None:
        self.cli("queue", "set", "q", "--ttl", "1h")
        job = self.cli("enqueue", "q", "x").stdout.strip()

        def last_day() -> str:
            return str(self.ask("jobs", "show", job)["expire_time"])[:10]

        first = last_day()
        self.assert_quiet("queue set q --ttl 6d")
        second = last_day()
        self.assertGreater(second, first)
        self.assertEqual(self.apply({"q": {"ttl": "9d"}}, *STRICT).stderr, "")
        third = last_day()
        self.assertGreater(third, second)
        self.assert_quiet("queue set q --ttl 6d")
        self.assertEqual(last_day(), third)
        self.cli("queue", "set", "q", "--retroactive-ttl", codes=[2])
        self.assert_quiet("queue set q --ttl 6d --retroactive-ttl")
        self.assertEqual(last_day(), second)
        shorter = {"q": {"ttl": "3d"}}
        self.assertEqual(self.apply(shorter, "--retroactive-ttl", *STRICT).stderr, "")
        self.assertLess(last_day(), second)
        self.assertIn("changes no ttl", self.apply(shorter, "--retroactive-ttl").stderr)

    def test_rejection_leaves_no_part_of_a_command(self) -> None:
        self.assert_warns("queue set a --max-jobs 5 --push http://127.0.0.1:1/",
                          "push_address_not_allowed")
        self.cli("enqueue", "b", "x")
        self.cli("reserve", "b")
        self.assert_guards("queue set b --label a=b --group-runs --push queue:c",
                           "work_queue_becomes_topic")
        self.assert_guards("push subscribe b queue:d --match type=a*", "filter_is_plain_text")
        self.assert_guards("schedule set s --queue e --cron '0 0 9 ? * 2-6'",
                           "cron_weekday_numbers")

    def test_commands_for_failed_jobs_point_to_the_dead_letters(self) -> None:
        self.cli("queue", "set", "q", "--max-attempts", 1, "--dead-letter-queue", "dead")
        lines = ("jobs retry --queue q", "jobs retry --queue q --dry-run")
        for line in lines:
            self.assert_quiet(line)
        self.cli("enqueue", "q", "x")
        self.assert_quiet("work q --max-jobs 1 -- false")
        self.cli("release", self.ask("reserve", "dead", "--wait", "60s")[0]["lease"])
        for line in lines:
            self.assertEqual(self.codes(line), ["dead_letters_elsewhere"], line)
        self.assertEqual([each["origin_queue"] for each in self.ask("failures", "q")], ["q"])

    def test_completions_get_warnings_but_are_never_rejected(self) -> None:
        self.start(shards=1)  # A completion does not wait for another shard's options.
        self.cli("queue", "set", "next", "--group-ordered")
        self.cli("enqueue", "q", "x", "--count", 2, "--keep-finished", "1h")
        done = self.cli("work", "q", "--max-jobs", 1, *STRICT, "--", "sh", "-c",
                        'echo "$0" > "$HOLDFAST_FOLLOW_UPS"',
                        json.dumps({"queue": "next", "body": "x"}))
        self.assertEqual(codes_in(done.stderr), ["job_without_group"])
        self.assertIn("1 done", done.stderr)
        done = self.cli("delete", self.ask("reserve", "q")[0]["lease"], "--result", "-", *STRICT,
                        stdin="x" * 300_000)
        self.assertEqual(codes_in(done.stderr), ["result_lost"])


if __name__ == "__main__":
    unittest.main()
