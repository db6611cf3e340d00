"""Groups on the command line."""

import os
import unittest

from tests.api.http.http_node import HOLDFAST, Node
from tests.harness.process import run

ODD = "it's $(ödd) \u202e"


class GroupsTest(unittest.TestCase):
    def setUp(self) -> None:
        self.node = Node(self).wait_ready()
        self.cli, self.ask = self.node.cli, self.node.ask

    def add(self, group: str, count: int = 1) -> list[int]:
        added = self.ask("enqueue", "q", "x", "--group", group, "--count", count)
        return [job["id"] for job in added]

    def take(self) -> str:
        return str(self.ask("reserve", "q", "--lease", "1h")[0]["lease"])

    def groups_of_jobs(self, *flags: str, queue: str = "q") -> list[str]:
        return [job.get("group", "") for job in self.ask("jobs", "list", queue, *flags)]

    def follow(self, text: str, advice: str) -> None:
        """Runs a suggested command in a shell."""
        line = next(line for line in text.splitlines() if line.startswith(f"  {advice}"))
        run("bash", "-c", f'holdfast() {{ "$BINARY" "$@"; }}; {line.split(": ", 1)[1]}',
            env={"BINARY": HOLDFAST, "HOLDFAST_ENDPOINT": self.node.address})

    def test_every_way_to_add_a_job_keeps_its_group(self) -> None:
        self.add("a", 2)
        self.add("")
        lines = ("enqueue", "q", "--lines", "-", "--group", "b")
        self.cli(*lines, stdin="x\n")
        self.cli(*lines, "--with-options", stdin='{"body":"x"}\n{"body":"x","group":"c"}\n')
        self.assertIn('"group" must be a string', self.cli(
            *lines, "--with-options", stdin='{"body":"x","group":7}', codes=[2]).stderr)
        schedule = self.ask("schedule", "set", "s", "--queue", "q", "--every=300d", "--group", "d")
        self.assertEqual(schedule["job"]["group"], "d")
        self.cli("schedule", "run", "s")
        self.assertEqual(self.groups_of_jobs(), ["a", "a", "", "b", "b", "c", "d"])
        for command in ("enqueue", "q", "x", "--group"), ("jobs", "list", "q", "--group"):
            self.assertIn("UTF-8", self.cli(*command, os.fsdecode(b"\xff"), codes=[2]).stderr)

    def test_jobs_show_their_group(self) -> None:
        self.add("a b", 2)
        self.add("")
        self.assertIn("\ngroup: a b\n", self.cli("peek", "q").stdout)
        self.assertEqual(self.cli("jobs", "list", "q").stdout.count("  group 'a b'\n"), 2)
        reserved = self.cli("reserve", "q")
        self.assertRegex(reserved.stdout, r"\A\d+:\d+\nx\n\Z")
        self.assertEqual(reserved.stderr, "group: a b\n")
        worked = self.cli("work", "q", "--max-jobs", 2, "--", "sh", "-c",
                          'echo "<$HOLDFAST_JOB_GROUP>"', env={"HOLDFAST_JOB_GROUP": "inherited"})
        self.assertCountEqual(worked.stdout.splitlines(), ["<a b>", "<>"])

    def test_options_are_set_shown_and_removed(self) -> None:
        def options(*flags: object) -> dict[str, object]:
            queue = self.ask("queue", "set", "q", *flags)
            return {name: value for name, value in queue.items() if name.startswith("group")}

        self.assertEqual(options("--max-rate", "7/s", "--burst", 2), {})
        plain = self.cli("queue", "get", "q").stdout
        self.assertNotIn("group", plain)
        self.assertEqual(options("--group-ordered"),
                         {"group_max_reserved": 1, "group_failure": "wait"})
        options("--group-ordered", "--group-failure", "stop", "--group-max-rate", "10/s")
        self.assertEqual(options("--group-ordered")["group_failure"], "stop")
        self.assertEqual(options("--group-burst", 3, "--group-runs"), {
            "group_max_reserved": 1, "group_failure": "stop", "group_runs": True,
            "group_max_rate": {"jobs": 10, "period": "1s", "burst": 3}})
        self.assertIn("group max reserved: 1\ngroup failure: stop\n"
                      "group max rate: 10/1s, burst 3\ngroup runs: on\n",
                      self.cli("queue", "get", "q").stdout)
        options("--group-max-reserved", 0, "--group-failure", "next", "--no-group-runs",
                "--group-max-rate", "none")
        for flags, message in (("--group-ordered --group-max-reserved 2", "contradicts"),
                               ("--group-ordered --group-max-reserved 0", "contradicts"),
                               ("--group-ordered --group-failure next", "contradicts"),
                               ("--group-ordered --group-runs", "contradicts"),
                               ("--group-runs --no-group-runs", "excludes"),
                               ("--group-burst 2", "such as --group-max-rate")):
            self.assertIn(message, self.cli("queue", "set", "q", *flags.split(), codes=[2]).stderr)
        self.assertEqual(self.cli("queue", "get", "q").stdout, plain)

    def test_list_follows_pages_and_says_what_it_left_out(self) -> None:
        names = [f"t{number:04}" for number in range(1002)]
        self.cli("enqueue", "q", "--lines", "-", "--with-options",
                 stdin="".join(f'{{"body":"x","group":"{name}"}}\n' for name in names))
        for flags, expected in (("", names[:100]), ("--limit 1001", names[:1001]),
                                ("--prefix t100", names[1000:]), ("t0007", ["t0007"]),
                                ("nobody", []), ("--waiting", [])):
            groups = self.ask("queue", "groups", "q", *flags.split())
            self.assertEqual([group["name"] for group in groups], expected, flags)
        self.assertIn("more groups", self.cli("queue", "groups", "q", "--limit", 1001).stderr)
        self.assertEqual(self.cli("queue", "groups", "q", "--limit", 1002).stderr, "")
        self.assertIn("\ngroups: 1002\n", self.cli("queue", "get", "q").stdout)
        self.assertIn("QUEUE_NOT_FOUND", self.cli("queue", "groups", "other", codes=[1]).stderr)

    def test_suggested_commands_free_a_stuck_group(self) -> None:
        def stuck(wait: str, job: int | None, words: str) -> str:
            (group,) = self.ask("queue", "groups", "q", "--waiting")
            self.assertEqual((group["name"], group["wait"], group.get("holding_job_id")),
                             (ODD, wait, job))
            text = self.cli("queue", "groups", "q", ODD).stdout
            self.assertIn(words, text)
            self.assertIn(group.get("wait_end_time", "stopped")[:7], text)
            self.assertNotIn("\u202e", text)
            return str(text)

        ids = self.add(ODD, 5)
        self.cli("bury", self.take(), self.take())
        self.cli("queue", "set", "q", "--group-ordered", "--group-failure", "stop")
        self.node.wait_until(lambda: "1 group stopped" in self.cli("queue", "list").stdout, "stop")
        self.follow(stuck("buried", ids[0], f"job {ids[0]} and 1 more"), "to retry them all")
        self.cli("release", self.take(), "--fail", "--delay", "1h")
        self.follow(stuck("retry", ids[0], f"the retry of job {ids[0]} at"), "to retry the job")
        self.cli("release", self.take(), "--hold-group", "1h")
        self.follow(stuck("hold", None, "on hold until"), "to end all holds")
        (job,) = self.ask("reserve", "q", "--wait", "60s", "--lease", "1h")
        self.follow(stuck("limit", ids[0], f"job {ids[0]} is reserved"), "to delete the job")
        self.cli("reserve", "q", codes=[3])  # The job keeps its place until its worker settles it.
        self.cli("release", job["lease"], codes=[1])
        self.cli("queue", "set", "q", "--group-max-rate", "1/h")
        self.cli("delete", self.take())
        self.assertRegex(stuck("rate", None, "--group-max-rate"),
                         rf" 3 +0 +0 +0 +{ids[2]} +\S+s +rate\n")

    def test_filters_select_one_group(self) -> None:
        for group in "a", "b", "":
            self.add(group, 2)
        self.assertEqual(self.groups_of_jobs("--group", "a", "--match", "body=x"), ["a", "a"])
        self.assertEqual(self.groups_of_jobs("--match", "job-group=b"), ["b", "b"])
        mistaken = self.cli("jobs", "list", "q", "--match", "group=a")
        self.assertEqual(mistaken.stdout, "")
        self.assertIn("use --group a", mistaken.stderr)
        self.assertEqual(self.cli("jobs", "list", "q", "--match", "group=g" + "0" * 16).stderr, "")

        delete = ("jobs", "delete", "--queue", "q", "--state", "ready")
        for flags in (("--group", ""), ("--match", "job-group="), ("--group", "a", "--group", "b"),
                      ("--group", "a", "--match", "job-group=b")):
            self.cli(*delete, *flags, codes=[2])
            self.cli("jobs", "list", "q", *flags, codes=[2])
        self.cli("jobs", "delete", self.ask("peek", "q")["id"], "--group", "b", codes=[2])
        self.assertIn("would delete 2 ready jobs of q in group a",
                      self.cli(*delete, "--group", "a", "--dry-run").stdout)
        self.assertEqual(self.ask(*delete, "--group", "a")["changed_jobs"], 2)
        self.assertEqual(self.groups_of_jobs(), ["b", "b", "", ""])

    def test_stop_keeps_a_failed_job_buried_despite_a_dead_letter_queue(self) -> None:
        flags = "--group-ordered --group-failure stop --max-attempts 1 --dead-letter-queue dead"
        self.assertEqual(self.cli("queue", "set", "q", *flags.split()).stderr, "")
        for group in "a", "a":
            self.add(group)
        self.cli("release", self.take(), "--fail")
        counts = self.ask("queue", "get", "q")["counts"]
        self.assertEqual((counts["buried"], counts["stopped_groups"]), (1, 1))
        self.cli("reserve", "q", codes=[3])

    def test_move_is_rejected_if_it_leaves_the_retry_of_a_group_behind(self) -> None:
        self.cli("queue", "set", "q", "--group-ordered")
        for group in "a", "a", "b":
            self.add(group)
        (job,) = self.ask("reserve", "q")
        self.cli("release", job["lease"], "--fail", "--delay", "1h")
        move = ("jobs", "move", "--queue", "q", "--to", "new", "--state")
        detail = f"group a waits for the retry of job {job['id']}."
        self.assertIn(detail, self.cli(*move, "ready", "--dry-run").stderr)
        self.assertIn(detail, self.cli(*move, "ready", codes=[1]).stderr)
        for flags in ["ready", "--group", "b"], ["delayed"], ["ready"]:
            self.assertNotIn("warning", self.cli(*move, *flags).stderr)

    def test_restore_of_one_queue_keeps_groups(self) -> None:
        for group in "a", "", "b":
            self.add(group)
        self.cli("backup", "create", self.node.folder / "backup")
        self.cli("queue", "delete", "q")
        self.cli("backup", "restore", self.node.folder / "backup", "--queue", "q")
        self.assertEqual(self.groups_of_jobs(), ["a", "", "b"])


if __name__ == "__main__":
    unittest.main()
