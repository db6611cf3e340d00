"""Commands show warnings on stderr, and with `--warnings error` they change nothing instead."""

import json
import re
import shlex
import unittest
from typing import Any

from tests.api.cli.apply_case import ApplyCase

STRICT = ("--warnings", "error")
LATE = "enqueue q x --delay 2h --ttl 1h"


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

    def assert_quiet(self, line: str) -> None:
        self.assertEqual(self.codes(line, HOLDFAST_WARNINGS="error"), [], line)

    def ready(self) -> int:
        return int(self.ask("queue", "get", "q")["counts"]["ready"])

    def test_flags_win_over_variables_and_leave_stdout_alone(self) -> None:
        self.assert_warns(LATE, "delay_beyond_ttl")
        self.assertRegex(self.cli(*LATE.split()).stdout, r"^\d+\n$")
        self.assertCountEqual(self.ask(*LATE.split())[0], ["id", "deduplicated"])
        self.cli(*LATE.split(), codes=[1], env={"HOLDFAST_WARNINGS": " Error "})
        self.assertEqual(self.codes(f"{LATE} --warnings warn --silence-warnings ''",
                                    HOLDFAST_WARNINGS="error",
                                    HOLDFAST_SILENCE_WARNINGS="delay_beyond_ttl"),
                         ["delay_beyond_ttl"])
        self.assertEqual(self.codes(LATE, HOLDFAST_SILENCE_WARNINGS="a, DELAY_BEYOND_TTL,"), [])
        self.assert_quiet(f"--silence-warnings a,delay_beyond_ttl {LATE} --silence-warnings b")
        wrong = self.cli(*LATE.split(), codes=[2], env={"HOLDFAST_WARNINGS": "strict"})
        self.assertIn("warn or error", wrong.stderr)

    def test_no_line_passes_a_rejected_one(self) -> None:
        self.cli("queue", "set", "q", "--ttl", "1h")
        lines = '{"body": "x", "delay": "2h"}\n' + '{"body": "x"}\n' * 2500
        self.file.write_text(lines * 2)
        command = ("enqueue", "q", "--with-options", "--lines", self.file)
        self.assertIn("[delay_beyond_ttl]", self.cli(*command, *STRICT, codes=[1]).stderr)
        self.assertEqual(self.ready(), 0)
        done = self.cli(*command)
        self.assertEqual((done.stdout, codes_in(done.stderr)),
                         ("5002 jobs enqueued\n", ["delay_beyond_ttl"]))

    def test_zero_gets_a_warning_and_the_word_unlimited_does_not(self) -> None:
        for line in ("queue set q --max-attempts", "queue defaults --max-attempts",
                     "queue group set q a --max-reserved", "queue group set q a --max-rate"):
            self.assert_warns(f"{line} 0", "zero_is_unlimited")
            with_zero = self.exported(), self.ask("queue", "defaults")
            self.assert_quiet(f"{line} {'3/s' if 'rate' in line else 3}")
            self.assert_quiet(f"{line} unlimited")
            self.assertEqual((self.exported(), self.ask("queue", "defaults")), with_zero)

    def test_one_retry_flag_keeps_the_rest_of_the_policy(self) -> None:
        self.assert_quiet("queue set q --max-attempts 3")
        self.assertEqual(self.exported()["q"]["backoff-min"], "1s")
        self.assert_quiet("queue set q --backoff-min 0")
        self.assert_quiet("queue set q --max-attempts 4")

    def test_retroactive_ttl_reaches_the_waiting_jobs(self) -> None:
        self.cli("queue", "set", "q", "--ttl", "1h")
        job = self.cli("enqueue", "q", "x").stdout.strip()

        def expiry() -> str:
            return str(self.ask("jobs", "show", job)["expire_time"])

        first = expiry()
        self.assert_warns("queue set q --ttl 2h", "ttl_not_retroactive")
        self.cli("queue", "set", "q", "--retroactive-ttl", codes=[2])
        self.assert_quiet("queue set q --ttl 2d --retroactive-ttl")
        second = expiry()
        self.assertGreater(second[:10], first[:10])
        longer = {"q": {"ttl": "4d"}}
        self.assertIn("[ttl_not_retroactive]", self.apply(longer, *STRICT, code=1).stderr)
        self.assertEqual(self.apply(longer, "--retroactive-ttl", *STRICT).stderr, "")
        self.assertGreater(expiry()[:10], second[:10])
        self.assertIn("changes no ttl", self.apply(longer, "--retroactive-ttl").stderr)

    def test_rejection_leaves_no_part_of_a_command(self) -> None:
        self.assert_warns("queue set a --max-jobs 5 --push http://127.0.0.1:1/",
                          "push_address_not_allowed")
        self.assert_warns("queue set b --label a=b --group-runs --push queue:c",
                          "runs_without_wait")
        self.assert_warns("push subscribe b queue:d --match type=a*", "filter_is_plain_text")
        self.assert_warns("schedule set s --queue e --cron '0 0 9 ? * 2-6'", "cron_weekday_numbers")
        self.assert_warns("queue delete e", "queue_delete_removes_more")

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


class ApplyWarningsTest(ApplyCase):
    def setUp(self) -> None:
        self.start()

    def assert_quiet(self, queues: Any, *flags: str) -> None:
        self.assertEqual(codes_in(self.apply(queues, *STRICT, *flags).stderr), [])

    def test_plan_warns_and_is_rejected_before_its_first_change(self) -> None:
        def scheduled(**keys: str) -> dict[str, Any]:
            return {"schedules": {"-".join(keys): keys}}

        def copied(**keys: Any) -> dict[str, Any]:
            return {"push": {"subscribers": [keys]}}

        self.apply({"slow": {"sqs": {"DelaySeconds": 5}}})
        ordered = {"group-ordered": True}
        for number, (code, queue) in enumerate((
                ("group_stop_with_dead_letters",
                 {"group-failure": "stop", "dead-letter-queue": "d"}),
                ("runs_without_wait", {"group-runs": True}),
                ("zero_is_unlimited", {"max-attempts": 0}),
                ("zero_is_unlimited", {"groups": {"a": {"max-reserved": 0}}}),
                ("zero_is_unlimited", {"groups": {"a": {"max-rate": 0}}}),
                ("group_limit_breaks_order", {**ordered, "groups": {"a": {"max-reserved": 2}}}),
                ("cron_weekday_numbers", scheduled(cron="0 0 9 ? * 2-6")),
                ("cron_either_day", scheduled(cron="0 0 9 1-7 * MON", body="x")),
                ("delay_beyond_ttl", {"ttl": "1h", **scheduled(every="1d", delay="2h")}),
                ("job_without_group", {**ordered, **scheduled(every="1d")}),
                ("filter_is_plain_text", copied(queue="c", match={"type": "a*"})),
                ("copy_ignores_sqs_settings", copied(queue="slow")))):
            with self.subTest(queue):
                queues = {f"a{number}": {}, f"b{number}": queue}
                self.assertEqual(codes_in(self.apply(queues, "--dry-run").stderr), [code])
                self.assertRegex(self.apply(queues, *STRICT, code=1).stderr,
                                 rf"yaml:\d+: .*\[{code}\]")
                self.assertNotIn(f"a{number}", self.exported())
                self.assertEqual(codes_in(self.apply(queues).stderr), [code])
                self.assert_quiet(queues)

    def test_address_that_the_node_refuses_is_rejected_before_the_first_change(self) -> None:
        queues = {"q": {"max-jobs": 5, "push": {"subscribers": [{"url": "http://127.0.0.1:1/"}]}}}
        self.assertIn("[push_address_not_allowed]", self.apply(queues, *STRICT, code=1).stderr)
        self.assertFalse(self.exported())
        self.assertEqual(codes_in(self.apply(queues).stderr), ["push_address_not_allowed"])

    def test_file_that_is_cut_off_warns_of_each_setting_that_it_resets(self) -> None:
        hook = {"url": "http://localhost/", "headers": {"Key": "x"}, "match": {"region": "eu"}}
        sections: Any = {
            "options": {"backoff-min": "5s", "max-attempts": 50, "max-jobs": 9},
            "group": {"groups": {"a": {"max-reserved": 2, "max-jobs": 3}}},
            "schedule": {"schedules": {"s": {"cron": "0 0 29 2 *", "body": "x"}}},
            "push": {"push": {"subscribers": [hook], "timeout": "7s"}},
            "sqs": {"sqs": {"DelaySeconds": 1, "MessageRetentionPeriod": 1209600}}}
        for queue, cut, lacks in (
                ("options", "max-attempts", "max-attempts, max-jobs"),
                ("group", "max-jobs", "max-jobs"), ("schedule", "body", "body"),
                ("push", "timeout", "timeout"), ("sqs", "MessageRetentionPeriod", "ttl"),
                ("push", "headers", "subscribers[0].headers.Key, subscribers[0].match")):
            self.apply({queue: sections[queue]})
            before, text = self.exported(), self.file.read_text().partition(cut)[0]
            self.assertIn(f"lacks {lacks}.", self.apply(text, *STRICT, code=1).stderr)
            self.assertEqual(self.exported(), before)
            self.assertIn("omitted_setting_reset", codes_in(self.apply(text).stderr))
            self.assertNotIn("omitted_setting_reset", self.apply(text).stderr)

    def test_reset_that_the_file_states_is_quiet(self) -> None:
        self.apply({"q": {"max-jobs": 9, "group-ordered": True, "labels": {"team": "a"}}})
        self.assert_quiet({"q": {"max-jobs": 0, "group-ordered": False}})
        self.assertFalse(self.exported()["q"])

    def test_deliberate_values_and_an_exported_policy_are_quiet(self) -> None:
        self.assert_quiet({
            "a": {"max-attempts": "unlimited"}, "b": {"max-attempts": 3, "backoff-min": 0},
            "c": {"groups": {"g": {"max-reserved": "unlimited", "max-rate": "unlimited"}}}})
        self.assertEqual(self.exported()["a"]["max-attempts"], 0)
        self.assert_quiet({"copy": self.exported()["a"]})

    def test_renamed_schedule_warns_only_if_the_old_one_is_kept(self) -> None:
        for queue, timing in ("a", {"every": "1d"}), ("b", {"cron": "@yearly"}):
            old, new, both = ({queue: {"schedules": {name: {**timing, "body": queue}
                                                     for name in names}}}
                              for names in (["old"], ["new"], ["new", "second"]))
            self.assert_quiet(old)
            self.assertRegex(self.apply(new, *STRICT, code=1).stderr,
                             r"keeps its schedule old\..*\[schedule_has_twin\]")
            self.assert_quiet(new, "--prune", "--force")
            self.assert_quiet(both)

    def test_replaced_subscriber_warns_unless_it_is_pruned_or_gets_a_new_url(self) -> None:
        def pushing(**subscriber: str) -> Any:
            return {"q": {"push": {"subscribers": [subscriber]}}}

        self.assert_quiet(pushing(queue="billing"))
        self.assertRegex(self.apply(pushing(queue="audit"), *STRICT, code=1).stderr,
                         r"removes billing\..*\[subscriber_removed\]")
        self.assert_quiet(pushing(queue="audit"), "--prune", "--force")
        self.apply(pushing(url="http://localhost/old"))
        plan = self.apply(pushing(url="http://localhost/new"), "--dry-run")
        self.assertNotIn("subscriber_removed", plan.stderr)

    def test_state_that_a_later_step_ends_gets_no_warning(self) -> None:
        ticking = {"schedules": {"s": {"every": "1d", "body": "report"}}}
        self.assert_quiet({"old": ticking, "q": {"groups": {"g": {"max-reserved": 2}}}})
        queues = {"old": {}, "new": ticking, "q": {"group-ordered": True}}
        self.assertCountEqual(codes_in(self.apply(queues, "--dry-run").stderr),
                              ["schedule_in_other_queue", "group_limit_breaks_order"])
        self.assert_quiet(queues, "--prune", "--force")
        self.assertEqual(self.schedules(), ["new:s"])
        self.assert_quiet({"old": ticking, "new": ticking})


if __name__ == "__main__":
    unittest.main()
