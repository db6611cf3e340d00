"""The guards and warnings of `holdfast apply`. A guard stops the plan before its first change."""

import re
import unittest
from typing import Any

from tests.api.cli.apply_case import ApplyCase, sqs
from tests.harness.ports import ANY_PORT

STRICT = ("--warnings", "error")
OMITTED = "omitted_setting_reset"
HOOK = "http://127.0.0.1:1/"


def codes_in(errors: str) -> list[str]:
    return re.findall(r"(?m)^holdfast: warning: .* \[(\w+)\]$", errors)


def pushing(*subscribers: Any, **keys: Any) -> dict[str, Any]:
    return {"push": {"subscribers": list(subscribers), **keys}}


def scheduled(**keys: str) -> dict[str, Any]:
    return {"schedules": {"s": keys}}


class GuardCase(ApplyCase):
    def assert_quiet(self, queues: Any, *flags: str) -> None:
        self.assertEqual(codes_in(self.apply(queues, *STRICT, *flags).stderr), [])

    def assert_guarded(self, code: str, queues: Any) -> str:
        """The file needs the acceptance of the code, but only once. Returns the error."""
        before = self.exported()
        errors = self.apply({"first": {"max-jobs": len(str(queues))}, **queues}, code=1).stderr
        self.assertRegex(errors, rf"yaml:\d+: .*\[{code}\]")
        self.assertEqual(self.exported(), before)
        self.assertEqual(codes_in(self.apply(queues, "--accept", code).stderr), [])
        self.assertEqual(self.apply(queues, *STRICT).stdout, "no changes\n")
        return errors


class PlanTest(GuardCase):
    def setUp(self) -> None:
        self.start(push_allow="only,127.0.0.1,127.0.0.2")

    def test_guard_stops_the_whole_plan_unless_it_is_accepted(self) -> None:
        ordered = {"group-ordered": True}
        for number, (code, queue) in enumerate((
                ("zero_is_unlimited", {"max-attempts": 0}),
                ("zero_is_unlimited", {"groups": {"a": {"max-reserved": 0}}}),
                ("zero_is_unlimited", {"groups": {"a": {"max-rate": 0}}}),
                ("group_limit_breaks_order", {**ordered, "groups": {"a": {"max-reserved": 2}}}),
                ("cron_weekday_numbers", scheduled(cron="0 0 9 ? * 2-6")),
                ("cron_either_day", scheduled(cron="0 0 9 1-7 * MON")),
                ("delay_beyond_ttl", {"ttl": "1h", **scheduled(every="1d", delay="2h")}),
                ("filter_is_plain_text", pushing({"queue": "c", "match": {"type": "a*"}})),
                ("copy_ignores_sqs_settings", pushing({"queue": "c.fifo"})),
                ("secret_shared", pushing({"url": HOOK}, {"url": "http://127.0.0.2:1/"})))):
            with self.subTest(queue):
                self.assert_guarded(code, {f"q{number}": queue})
        self.assert_guarded("job_without_group", {"q.fifo": {**ordered, **scheduled(every="1d")}})

    def test_work_queue_does_not_become_a_topic(self) -> None:
        self.cli("enqueue", "q", "x")
        self.cli("work", "q", "--max-jobs", 1, "--", "true")
        self.assert_guarded("work_queue_becomes_topic", {"q": pushing({"queue": "c"})})

    def test_warning_stops_the_plan_only_on_request(self) -> None:
        for code, queue in (
                ("job_without_group", {"group-ordered": True, **scheduled(every="1d")}),
                ("push_address_not_allowed", pushing({"url": "http://127.0.0.3:1/"}))):
            self.assertIn(f"[{code}]", self.apply({code: queue}, *STRICT, code=1).stderr)
            self.assertNotIn(code, self.exported() or {})
            self.assertEqual(codes_in(self.apply({code: queue}).stderr), [code])

    def test_stored_schedule_can_get_another_body(self) -> None:
        self.assert_guarded("cron_either_day", {"q": scheduled(cron="0 0 9 1-7 * MON", body="a")})
        self.assert_quiet({"q": scheduled(cron="0 0 9 1-7 * MON", body="b")})

    def test_deliberate_values_and_their_export_are_quiet(self) -> None:
        unlimited = {key: "unlimited" for key in ("max-reserved", "max-rate", "max-jobs")}
        self.assert_quiet({"a": {"max-attempts": "unlimited"}, "c": {"groups": {"g": unlimited}},
                           "b": {"max-attempts": 3, "backoff-min": 0}})
        exported = self.exported()
        self.assertEqual((exported["a"]["max-attempts"], exported["b"]["backoff-min"]), (0, 0))
        self.assert_quiet({f"copy-{name}": queue for name, queue in exported.items()})
        self.assertEqual([self.exported()[f"copy-{name}"] for name in exported],
                         list(exported.values()))

    def test_new_defaults_survive_a_repeat_and_an_export(self) -> None:
        queues = {"runs": {"group-runs": True}, "auto": {"cancel": "auto"},
                  "next": {"group-runs": True, "group-failure": "next"}, "now": {"cancel": "now"}}
        self.assert_quiet(queues)
        self.assert_matches(queues)
        self.assertEqual(self.exported(), {
            **queues, "runs": {"group-runs": True, "group-failure": "wait"}, "auto": {}})
        self.assert_matches(self.exported())

    def test_renamed_schedule_is_guarded_only_if_the_old_one_is_kept(self) -> None:
        for queue, timing in ("a", {"every": "1d"}), ("b", {"cron": "@yearly"}):
            old, new, both = ({queue: {"schedules": {name: {**timing, "body": queue}
                                                     for name in names}}}
                              for names in (["old"], ["new"], ["new", "second"]))
            self.assert_quiet(old)
            self.assertRegex(self.apply(new, code=1).stderr,
                             r"keeps its schedule old\..*\[schedule_has_twin\]")
            self.assert_quiet(new, "--prune", "--force")
            self.assert_quiet(both)

    def test_state_that_a_later_step_ends_is_not_guarded(self) -> None:
        ticking = scheduled(every="1d", body="report")
        self.assert_quiet({"old": ticking, "q": {"groups": {"g": {"max-reserved": 2}}}})
        queues = {"old": {}, "new": ticking, "q": {"group-ordered": True}}
        errors = self.apply(queues, "--dry-run", code=1).stderr
        self.assertIn("[group_limit_breaks_order]", errors)
        self.assertEqual(codes_in(errors), ["schedule_in_other_queue"])
        self.assert_quiet(queues, "--prune", "--force")
        self.assertEqual(self.schedules(), ["new:s"])
        self.assert_quiet({"old": ticking, "new": ticking})


class OriginTest(GuardCase):
    def setUp(self) -> None:
        self.start(push_allow="only,127.0.0.1,127.0.0.2", listen_sqs=ANY_PORT)

    def test_file_resets_what_it_has_set(self) -> None:
        hook = {"url": HOOK, "headers": {"Key": "x"}, "match": {"region": "eu"}}
        self.assert_quiet({
            "q": {"max-attempts": 50, "max-jobs": 9, "labels": {"team": "a"},
                  "groups": {"a": {"max-reserved": 2, "max-jobs": 3}},
                  **scheduled(every="365d", body="x"), **pushing(hook, timeout="7s")},
            "s": {"sqs": {"DelaySeconds": 1, "MessageRetentionPeriod": 1209600}}})
        self.cli("queue", "set", "q", "--label", "team=a")  # which keeps the record
        short = {"groups": {"a": {"max-reserved": 2}}, **scheduled(every="365d"),
                 **pushing({"url": HOOK})}
        self.assert_quiet({"q": short, "s": {"sqs": {}}, "plain": {"sqs": {}}})
        exported = self.exported()
        self.assertEqual((exported["q"], exported["s"]), (short, exported["plain"]))

    def test_setting_of_another_origin_is_guarded(self) -> None:
        queues = {"q": {"groups": {"a": {"max-reserved": 2}}, **scheduled(every="365d"),
                        **pushing({"name": "hook", "url": HOOK})}}
        self.assert_quiet(queues)
        subscribe = f"push subscribe q {HOOK} --name hook --accept filter_narrowed"
        for command, lacks in (
                ("queue set q --max-jobs 9", "max-jobs"),
                ("queue set q --label team=a", "labels.team"),
                ("queue group set q a --max-jobs 3", "max-jobs"),
                ("schedule set s --queue q --every 365d --priority 1", "priority"),
                ("queue set q --push-timeout 7s", "timeout"),
                (f"{subscribe} --header Key:x", "subscribers[0].headers.Key"),
                (f"{subscribe} --match region=eu", "subscribers[0].match")):
            with self.subTest(command):
                self.cli(*command.split())
                self.assertIn(f"lacks {lacks}.", self.assert_guarded(OMITTED, queues))

    def test_value_that_someone_has_changed_is_guarded(self) -> None:
        self.assert_quiet({"q": {"max-jobs": 9}, "s": {"sqs": {}}})
        self.cli("queue", "set", "q", "--max-jobs", 10)
        self.assert_guarded(OMITTED, {"q": {}})
        self.cli("queue", "set", "q", "--max-jobs", 9)  # The file has stopped setting it.
        self.assert_guarded(OMITTED, {"q": {}})
        url = sqs(self.node, "GetQueueUrl", QueueName="s")["QueueUrl"]
        sqs(self.node, "SetQueueAttributes", QueueUrl=url, Attributes={"DelaySeconds": "5"})
        self.assert_guarded(OMITTED, {"s": {"sqs": {}}})

    def test_visibility_timeout_of_another_origin_is_guarded(self) -> None:
        """With 60 or 0, only a label differs from a queue without settings."""
        for seconds in "60", "0":
            name = f"s{seconds}"
            sqs(self.node, "CreateQueue", QueueName=name, Attributes={"VisibilityTimeout": seconds})
            self.assertIn("VisibilityTimeout", self.assert_guarded(OMITTED, {name: {"sqs": {}}}))
        for own in {"sqs": {"VisibilityTimeout": 60}}, {"default-lease": "60s", "sqs": {}}:
            self.assert_quiet({"own": own})
            self.assert_quiet({"own": {"sqs": {}}})

    def test_file_takes_over_the_settings_that_it_declares(self) -> None:
        self.cli("queue", "set", "q", "--max-jobs", 9, "--max-reserved", 2)
        self.assert_matches({"q": {"max-jobs": 9, "max-reserved": 2}})
        self.assert_quiet({"q": {"max-reserved": 2}})
        self.assertEqual(self.exported(), {"q": {"max-reserved": 2}})

    def test_reset_that_the_file_states_and_former_defaults_are_quiet(self) -> None:
        self.cli("queue", "set", "q", "--max-jobs", 9, "--group-ordered")
        self.cli("queue", "set", "old", "--group-runs", "--group-failure", "next", "--push", HOOK,
                 "--push-timeout", "10s")
        old = {"group-runs": True, **pushing({"url": HOOK})}
        self.assert_quiet({"q": {"max-jobs": 0, "group-ordered": False}, "old": old})
        self.assertEqual(self.exported(), {"q": {}, "old": {**old, "group-failure": "wait"}})

    def test_subscribers_are_compared_by_name(self) -> None:
        """A list of the same length replaced another service's subscriber."""
        self.assert_quiet({"q": pushing({"queue": "billing"})})
        self.assertIn("removes billing.", self.assert_guarded(
            "subscriber_removed", {"q": pushing({"queue": "audit"})}))
        self.assert_quiet({"q": pushing({"url": f"{HOOK}first"})}, "--prune", "--force")
        ours = {"url": f"{HOOK}second"}
        self.assert_guarded("subscriber_removed", {"q": pushing(ours)})
        self.cli("push", "subscribe", "q", f"{HOOK}theirs")
        self.assert_guarded("subscriber_removed", {"q": pushing(ours, {"url": f"{HOOK}new"})})
        self.assert_quiet({"q": pushing({**ours, "name": "a"}, {"url": f"{HOOK}new"})})
        self.assert_quiet({"q": pushing({"url": HOOK, "name": "a"}, {"url": f"{HOOK}new"})})

    def test_file_narrows_only_its_own_filter(self) -> None:
        def matching(*values: str) -> Any:
            return {"q": pushing({"queue": "c", "match": {"type": list(values)}})}

        self.assert_quiet(matching("paid", "sent"))
        self.assert_quiet(matching("paid"))
        self.cli("push", "subscribe", "q", "queue:c", "--match", "type=paid,refunded")
        self.assert_guarded("filter_narrowed", matching("paid"))


if __name__ == "__main__":
    unittest.main()
