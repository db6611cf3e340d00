"""The limits and the pause of one group, in `holdfast queue group`, `apply` and `export`."""

import shlex
from typing import Any

from tests.api.cli.apply_case import ApplyCase
from tests.harness import overlap
from tests.harness.wait import wait_until

RATE = {"jobs": 50, "period": "1s", "burst": 1}


def grouped(groups: Any, **options: Any) -> Any:
    return {"q": {"groups": groups, **options}}


class OverridesTest(ApplyCase):
    def setUp(self) -> None:
        self.start(sync="interval:100")

    def group(self, line: str) -> Any:
        return self.ask("queue", "group", *shlex.split(line)).get("overrides", {})

    def stored(self) -> dict[str, Any]:
        groups = self.ask("queue", "groups", "q", "--overridden", "--limit", 10_000)
        return {each["name"]: each["overrides"] for each in groups}

    def test_each_command_changes_only_what_it_names(self) -> None:
        self.cli("queue", "set", "q", "--group-max-reserved", 2)
        self.cli("enqueue", "q", "x", "--group", "plain")
        none = {"jobs": 0, "period": "0", "burst": 0}
        for line, expected in (
                ("set q a --max-reserved 20 --max-rate 50/s",
                 {"max_reserved": 20, "max_rate": RATE}),
                ("set q a --burst 3", {"max_reserved": 20, "max_rate": RATE | {"burst": 3}}),
                ("set q a --max-reserved inherit --max-rate 9/s",
                 {"max_rate": RATE | {"jobs": 9, "burst": 3}}),
                ("set q a --max-reserved none --max-rate 0 --accept zero_is_unlimited",
                 {"max_reserved": 0, "max_rate": none}),
                ("pause q a", {"max_reserved": 0, "max_rate": none, "paused": True}),
                ("set q a --max-rate Inherit", {"max_reserved": 0, "paused": True}),
                ("reset q a", {"paused": True})):
            self.assertEqual(self.group(line), expected, line)
        for line, cause in (("set q a", "needs --max-reserved"),
                            ("set q a --burst 2", "needs a rate"),
                            ("set q a --max-rate none --burst 2", "needs a rate"),
                            ("set q a --max-rate 50", "is not a rate"),
                            ("set q a --max-reserved default", "write inherit"),
                            ("pause q ''", "must not be empty"),
                            ("q a", "no command 'queue group q'")):
            self.assertIn(cause, self.cli("queue", "group", *shlex.split(line), codes=[2]).stderr)
        self.assertEqual(self.stored(), {"a": {"paused": True}})
        self.assertIn("has no jobs", self.cli("queue", "group", "resume", "q", "a").stderr)
        self.assertEqual(self.stored(), {})

    def test_a_full_group_is_named_by_the_error_and_by_why(self) -> None:
        self.cli("queue", "set", "q", "--group-max-jobs", 1)
        self.assertEqual(self.group("set q a --max-jobs 2"), {"max_jobs": 2})
        self.cli("enqueue", "q", "x", "--group", "a", "--count", 2)
        self.cli("enqueue", "q", "x", "--group", "b")
        self.assertIn("'a' is full: its limit is 2 jobs",
                      self.cli("enqueue", "q", "x", "--group", "a", codes=[1]).stderr)
        full = [one for one in self.ask("why", "q")["causes"] if one["kind"] == "group_full"]
        self.assertEqual([one["group"] for one in full], ["a", "b"])
        self.assertIn("max-jobs: 2", self.cli("export").stdout)
        self.assertEqual(self.group("reset q a"), {})

    def test_a_full_group_is_a_problem_until_it_has_room(self) -> None:
        def problems() -> str:
            return self.cli("problems", codes=[0, 11]).stdout

        self.group("set q own --max-jobs 1")
        self.group("set q free --max-jobs none")
        for group, count in ("own", 1), ("plain", 2), ("free", 3), ("small", 1):
            self.cli("enqueue", "q", "x", "--group", group, "--count", count)
        wait_until(lambda: "the full group 'own'." in problems())
        self.cli("queue", "set", "q", "--group-max-jobs", 2)
        wait_until(lambda: "the full groups 'plain', 'own'." in problems())
        self.cli("purge", "q")
        wait_until(lambda: "full group" not in problems())

    def test_the_schedule_of_a_full_group_holds_up_no_other(self) -> None:
        self.group("set q full --max-jobs 1")
        for name in "full", "free":
            self.cli("schedule", "set", name, "--queue", "q", "--every", "1s", "--group", name)

        def jobs() -> dict[str, int]:
            return {each["name"]: each["ready"] for each in self.ask("queue", "groups", "q")}

        wait_until(lambda: jobs().get("free", 0) >= 4)
        self.assertEqual(jobs()["full"], 1)
        self.group("reset q full")
        wait_until(lambda: jobs()["full"] > 1)

    def test_one_tenant_is_found_and_paused_in_all_queues(self) -> None:
        for queue, group, count in ("mail", "a", 1), ("sms", "a", 3), ("pdf", "b", 2):
            self.cli("enqueue", queue, "x", "--group", group, "--count", count)
        self.cli("enqueue", "plain", "x")

        def queues(*flags: str) -> list[str]:
            return [each["queue"] for each in self.ask("queue", "groups", "--all-queues", *flags)]

        self.assertEqual(queues("--sort", "backlog"), ["", "pdf"])
        self.assertRegex(self.cli("queue", "groups", "--all-queues", "--sort", "backlog").stdout,
                         r"\n\(several\) +a +4 .*\?\npdf +b +2 ")
        self.assertEqual(queues("a"), ["mail", "sms"])
        self.group("pause sms a")
        paused = self.ask("queue", "group", "pause", "--all-queues", "a")
        self.assertEqual([paused[key] for key in ("changed", "unchanged", "failed")],
                         [["mail", "pdf", "plain"], ["sms"], []])
        self.assertIn("holdfast queue group resume pdf a",
                      self.cli("queue", "groups", "--all-queues", "--waiting").stdout)
        self.assertEqual(self.cli("queue", "group", "resume", "--all-queues", "a").stdout, "".join(
            f"group a of queue {queue}: resumed\n" for queue in ("mail", "pdf", "plain", "sms")))
        for line in ("groups", "groups q a --all-queues", "groups q --sort age --limit 1001",
                     "group pause a", "group pause q a --all-queues", "group resume --all-queues"):
            self.cli("queue", *line.split(), codes=[2])

    def test_a_pause_in_all_queues_covers_those_without_jobs(self) -> None:
        self.cli("queue", "set", "drained", "--max-attempts", 5)
        self.cli("enqueue", "drained", "x", "--group", "a")
        self.cli("work", "drained", "watched", "--max-jobs", 1, "--", "true")
        self.assertEqual(self.ask("queue", "group", "pause", "--all-queues", "a")["changed"],
                         ["drained", "watched"])
        for queue in "drained", "watched":
            self.cli("enqueue", queue, "held", "--group", "a")
            self.cli("enqueue", queue, "free")
            self.assertIn("free", self.cli("reserve", queue).stdout)
            self.cli("reserve", queue, codes=[3])
        self.cli("queue", "group", "resume", "--all-queues", "a")
        self.assertIn("held", self.cli("reserve", "watched").stdout)

    def test_a_pause_is_shown_with_the_command_that_ends_it(self) -> None:
        name = "-it's"
        self.cli("enqueue", "q", "x", f"--group={name}")
        self.assertEqual(self.cli("queue", "group", "pause", "--", "q", name).stderr, "")
        self.assertIn("1 group stays paused", self.cli("resume", "q").stderr)
        self.cli("reserve", "q", codes=[3])
        self.assertIn("overridden groups: 1\npaused groups: 1\n",
                      self.cli("queue", "show", "q").stdout)
        self.assertIn("1 group paused", self.cli("queue", "list").stdout)
        self.assertEqual(self.ask("queue", "groups", "q")[0]["wait"], "paused")
        text = self.cli("queue", "groups", "q").stdout
        self.assertRegex(text, r"WAITS FOR +OVERRIDES\n.* paused +paused\n")
        self.cli(*shlex.split(text.partition("to resume it: holdfast ")[2]))
        self.cli("reserve", "q", "--wait", "120s")
        self.assertEqual(self.cli("resume", "q").stderr, "")

    def test_names_in_a_file_stay_as_they_were_typed(self) -> None:
        names = ["42", "007", "true", "null", "~", "1e3", "a.b", "a_b", "a-b", "x-1", "ö: #"]
        text = "queues:\n  q:\n    groups:\n" + "".join(
            f"      {name if ':' not in name else repr(name)}: "
            f"{{max_reserved: {number}, max_rate: 50/s}}\n" for number, name in enumerate(names, 1))
        self.assertIn("create overrides of group 007 of queue q\n  + max-rate: 50/s\n",
                      self.apply(text).stdout)
        self.assertEqual(self.stored(), {name: {"max_reserved": number, "max_rate": RATE}
                                         for number, name in enumerate(names, 1)})
        self.group("set q 42 --max-rate 10/30s --burst 4")
        self.group("set q 007 --max-rate none")
        for flags in (), ("--format", "json"):
            self.assert_matches(self.cli("export", *flags).stdout)
        self.assertIn("2 changes made",
                      self.apply(text, "--accept", "omitted_setting_reset").stdout)
        self.assert_matches(text)

        for groups, cause in (({"a": {"burst": 2}}, "5: burst: needs max-rate"),
                              ({"a": {"max-rate": "1/2d"}}, "5: max-rate: "),
                              ({"a": {"max-reserved": "many"}}, "5: max-reserved: 'many'"),
                              ({"a": {"rate": "1/s"}}, "5: rate: unknown key"),
                              ({"a": 20}, "4: a: expected a map"),
                              ({"a" * 129: {}}, "4: group: "), (["a"], "3: groups: expected")):
            self.assertIn(f"yaml:{cause}", self.apply(grouped(groups), code=2).stderr)

    def test_a_file_ends_a_pause_only_if_it_says_so(self) -> None:
        queues = grouped({"a": {"max-reserved": 1}, "b": {"paused": True}})
        self.apply(queues)
        self.group("pause q a")
        self.group("pause q c")
        self.assert_matches(queues)
        export = self.cli("export")
        self.assertIn("left out: the pauses of the groups q:a, q:b, q:c. ", export.stderr)
        self.assertNotIn("paused", export.stdout)

        self.assertIn("group a of queue q are not in the file", self.apply({"q": {}}).stderr)
        self.assertIn("--force", self.apply({"q": {}}, "--prune", code=1).stderr)
        self.assertEqual(self.stored()["a"], {"max_reserved": 1, "paused": True})
        self.apply(grouped({"b": {"paused": False}}), "--prune")
        self.assertEqual(self.stored(), {"a": {"paused": True}, "c": {"paused": True}})

    def test_more_groups_than_a_page_are_applied_exported_and_pruned(self) -> None:
        groups = {f"t{number:04}": {"max-reserved": number + 1} for number in range(1050)}
        changes = self.ask("apply", "-f", "-", stdin=str({"queues": grouped(groups)}))["changes"]
        self.assertEqual([each.get("name") for each in changes], [None, *groups])
        self.assertEqual(self.exported(), grouped(groups))
        self.assert_matches(grouped(groups))
        self.assertIn("1051 changes made",
                      self.apply({"other": {}}, "--prune", "--all", "--force").stdout)
        self.assertEqual(self.stored(), {})


if __name__ == "__main__":
    overlap.main()
