"""`holdfast work` and `holdfast enqueue` never lose a job: commands_test.py HOLDFAST"""

import contextlib
import json
import os
import signal
import subprocess
import sys
import unittest

from tests.clients import handler_endings, outages
from tests.clients.cluster import Cluster

HOLDFAST = os.path.abspath(sys.argv.pop(1))
PATIENCE_S = 60
# Exits with 0 in the middle of its work, as many programs do on SIGTERM.
POLITE = "trap 'exit 0' TERM; echo started; while :; do sleep 0.1; done"


class CommandTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(Cluster(HOLDFAST, nodes=1))

    def setUp(self):
        self.queue = self.id().rpartition(".")[2]
        self.cluster.ask("queue", "set", self.queue, "--max-attempts", "1")

    def counts(self):
        return self.cluster.ask("queue", "get", self.queue)["counts"]

    def jobs(self, state):
        return self.cluster.ask("jobs", "list", self.queue, "--state", state, "--bodies")

    def enqueue(self, *arguments, lines=()):
        return subprocess.run(
            [HOLDFAST, "enqueue", self.queue, *arguments],
            input="".join(line + "\n" for line in lines),
            env=self.cluster.environment,
            capture_output=True,
            text=True,
            errors="surrogateescape",
            timeout=PATIENCE_S,
        )


class Work(CommandTest):
    @contextlib.contextmanager
    def work(self, *arguments, before=()):
        with subprocess.Popen(
            [*before, HOLDFAST, "work", self.queue, *arguments],
            env=self.cluster.environment,
            stdout=subprocess.PIPE,
            stderr=subprocess.PIPE,
            text=True,
        ) as worker:
            try:
                yield worker
            finally:
                worker.kill()

    def test_interrupted_command_keeps_its_job_although_it_exits_with_0(self):
        self.enqueue("x")
        with self.work("--", "sh", "-c", POLITE) as worker:
            self.assertEqual(worker.stdout.readline(), "started\n")
            worker.terminate()
            self.assertIn("waiting for the running commands", worker.stderr.readline())
            worker.terminate()
            self.assertIn("0 done, 0 failed, 1 returned", worker.communicate(timeout=PATIENCE_S)[1])
        self.assertEqual(self.counts()["ready"], 1)

    def test_hung_command_fails_at_its_timeout_and_the_next_job_runs(self):
        self.enqueue("--lines", "-", lines=[POLITE, "true"])
        with self.work("--job-timeout", "2s", "--max-jobs", "2", "--", "sh") as worker:
            errors = worker.communicate(timeout=PATIENCE_S)[1]
        self.assertIn("after its timeout", errors)
        self.assertIn("1 done, 1 failed", errors)
        (job,) = self.jobs("buried")
        self.assertEqual((job["body"], job["failure_records"][0]["type"]), (POLITE, "Timeout"))

    def test_children_of_an_ended_command_do_not_survive_it(self):
        self.enqueue("(trap '' TERM; echo started; exec sleep 100) & wait")
        with self.work("--job-timeout", "1s", "--max-jobs", "1", "--", "sh") as worker:
            # The output ends only when the child, which shares it, has ended too.
            self.assertEqual(worker.communicate(timeout=PATIENCE_S)[0], "started\n")
        self.assertEqual(self.counts()["buried"], 1)

    def test_queue_at_a_limit_is_reported_and_the_others_go_on(self):
        self.cluster.ask("queue", "set", "full", "--max-jobs", "1")
        self.cluster.ask("enqueue", "full", "x")
        # The first three use up the target's share of the outbox.
        script = """yes '{"queue": "full", "body": ""}' | head -%d > "$HOLDFAST_FOLLOW_UPS" """
        self.enqueue("--lines", "-", lines=[script % n for n in (10_000, 10_000, 5000, 1, 1, 1)])
        with self.work("beside_full", "--max-jobs", "7", "--", "sh") as worker:
            warning = worker.stderr.readline()
            self.assertIn(f"{self.queue} wait for room for their follow-ups (OUTBOX_FULL)", warning)
            self.cluster.ask("enqueue", "beside_full", "echo passed")
            self.assertEqual(worker.stdout.readline(), "passed\n")
            self.assertEqual((self.counts()["reserved"], self.counts()["ready"]), (1, 2))
            self.cluster.ask("queue", "set", "full", "--max-jobs", "100")
            self.assertIn("no longer wait", worker.stderr.readline())
            self.assertIn("7 done, 0 failed", worker.communicate(timeout=PATIENCE_S)[1])

    def test_cancel_that_waits_lasts_until_the_command_has_ended(self):
        self.cluster.ask("queue", "set", self.queue, "--cancel", "wait")
        self.enqueue("x")
        script = "trap '' TERM; echo $HOLDFAST_JOB_ID; exec sleep 100"  # Only SIGKILL ends it.
        with self.work("--lease", "3s", "--max-jobs", "1", "--", "sh", "-c", script) as worker:
            job = worker.stdout.readline().strip()
            self.cluster.ask("jobs", "cancel", job)
            self.assertEqual(self.counts()["reserved"], 1)
            errors = worker.communicate(timeout=PATIENCE_S)[1]
        self.assertIn(f"job {job} was cancelled", errors)
        self.assertNotIn("failed with", errors)
        self.assertEqual((self.counts()["reserved"], self.counts()["total_timeouts"]), (0, 0))

    def test_run_keeps_its_order_and_a_failure_returns_the_rest(self):
        self.cluster.ask("queue", "set", self.queue, "--group-runs", "--group-failure", "stop")
        self.enqueue("--lines", "-", "--group", "a", lines=["a1", "a2", "a3", "a4"])
        self.enqueue("b1", "--group", "b")
        # The job a1 ends only after b1, which arrives when the run already has all four slots.
        script = """name=$(cat); echo $name
            case $name in
              a1) until [ -e "$0" ]; do sleep 0.05; done; echo end;;
              a2) exit 1;;
            esac"""
        gate = self.cluster.folder / self.queue
        flags = ("--parallel", "4", "--max-jobs", "5")
        with self.work(*flags, "--", "sh", "-c", script, gate) as worker:
            try:
                self.assertEqual({worker.stdout.readline() for _ in range(2)}, {"a1\n", "b1\n"})
            finally:
                gate.touch()
            output, errors = worker.communicate(timeout=PATIENCE_S)
        self.assertEqual(output, "end\na2\n")
        self.assertIn("2 done, 1 failed, 2 returned", errors)
        self.assertEqual([(job["body"], job["failures"]) for job in self.jobs("ready")],
                         [("a3", 0), ("a4", 0)])

    def test_agrees_with_the_table_of_endings(self):
        command = ["bash", "tests/clients/endings_command.sh", HOLDFAST]
        handler_endings.check(HOLDFAST, handler_endings.Subject("work", command, stop_signals=2))

    def test_goes_on_after_outages(self) -> None:
        # Each `holdfast enqueue` is a new client, which cannot know that the cluster is slow.
        names = [name for name in outages.SCENARIOS if name != "slow_producer"]
        outages.check(HOLDFAST, ["bash", "tests/clients/outages_command.sh", HOLDFAST], names)

    def test_children_that_are_left_running_cause_one_warning(self):
        child = "(while kill -0 $PPID; do sleep 0.1; done) >/dev/null 2>&1 &"
        self.enqueue("--lines", "-", lines=["true", child, child])
        with self.work("--max-jobs", "3", "--", "sh") as worker:
            errors = worker.communicate(timeout=PATIENCE_S)[1]
        self.assertEqual(errors.count("--wait-for-children"), 1, errors)
        self.assertIn("3 done", errors)

    def test_awaited_children_add_to_the_result_and_daemons_are_not_awaited(self):
        daemon = "setsid sh -c \"while kill -0 $PPID; do sleep 0.1; done\" >/dev/null 2>&1 &"
        job = self.enqueue(f"{daemon} (sleep 1; echo late) &", "--keep-finished", "1h").stdout
        with self.work("--wait-for-children", "--max-jobs", "1", "--", "sh") as worker:
            self.assertEqual(worker.wait(PATIENCE_S), 0)
        waited = self.cluster[0].cli("jobs", "wait", job.strip())
        self.assertEqual(waited.stdout, "late\n")

    def test_stop_signals_work_again_and_nohup_still_covers_commands(self):
        self.enqueue("x")
        parent = ["env", "--default-signal", "--ignore-signal=HUP,INT", "--block-signal=TERM,USR2"]
        show = ["grep", "-E", "^Sig(Blk|Ign)", "/proc/self/status"]
        with self.work("--", *show, before=parent) as worker:
            for expected in (0, 1 << (signal.SIGHUP - 1)):
                name, mask = worker.stdout.readline().split()
                self.assertEqual(int(mask, 16) % (1 << signal.SIGSYS), expected, name)
            worker.terminate()
            self.assertEqual(worker.wait(PATIENCE_S), 0)


class Enqueue(CommandTest):
    def test_one_dedup_key_for_several_lines_is_refused(self):
        for first in ("a", "a" * (1 << 20)):
            done = self.enqueue("--lines", "-", "--dedup-key", "key", lines=[first, "b"])
            self.assertEqual(done.returncode, 2)
            self.assertIn("--with-options", done.stderr)
        self.assertEqual(self.counts()["total_enqueued"], 0)
        done = self.enqueue("--lines", "-", "--dedup-key", "key", lines=["a", ""])
        self.assertEqual((done.returncode, self.counts()["ready"]), (0, 1))

    def test_lines_may_replace_each_other(self):
        flags = ("--lines", "-", "--dedup-key", "key", "--on-repeat", "replace")
        self.assertEqual(self.enqueue(*flags, lines=["old", "new"]).returncode, 0)
        self.assertEqual([job["body"] for job in self.jobs("ready")], ["new"])

    def test_dedup_flags_apply_to_the_keys_of_lines(self):
        lines = [json.dumps({"body": body, "dedup_key": body[0]}) for body in ("a1", "b1", "a2")]
        flags = ("--lines", "-", "--dedup-scope", "waiting", "--on-repeat", "replace")
        self.assertIn("requires --dedup-key", self.enqueue(*flags, lines=lines).stderr)
        self.assertEqual(self.enqueue(*flags, "--with-options", lines=lines).returncode, 0)
        self.assertEqual([job["body"] for job in self.jobs("ready")], ["b1", "a2"])

    def test_lines_as_tools_for_tables_write_them(self):
        lines = [
            '{"body":"a","priority":5.0,"dedup_key":null}',
            " ",
            '{"body":"b","priority":null}',
        ]
        done = self.enqueue("--lines", "-", "--with-options", "--priority", "7", lines=lines)
        self.assertEqual(done.stdout, "2 jobs enqueued, 1 empty line skipped\n", done.stderr)
        self.assertEqual([job["priority"] for job in self.jobs("ready")], [5, 7])

    def test_broken_line_is_refused_with_its_cause(self):
        causes = {
            '{"body":"a","body":"b"}': '"body" appears twice',
            '{"body":"","attributes":{"a":"1","a":"2"}}': '"a" appears twice',
            '{"body":"a"}\0{"body":"b"}': "found a NUL byte",
            '{"body":"k\udcf6ln"}': "not UTF-8",
            '{"body":"a",}': "invalid JSON at byte 13",
            '[{"body":"a"},{"body":"b"}]': "found a JSON array",
            '{"Body":"a"}': 'unknown key "Body"',
            '{"priority":1}': '"body" is missing',
            '{"body":"a","priority":1e999}': "a number is too large",
        }
        for line, cause in causes.items():
            done = self.enqueue("--lines", "-", "--with-options", lines=[""] * 50 + [line])
            self.assertEqual(done.returncode, 2, line)
            self.assertIn(f"line 51: {cause}", done.stderr)

    def test_line_that_spoils_its_batch_is_named(self):
        lines = ['{"body":"a"}', "", '{"body":"b","dedup_scope":"done"}', '{"body":"c"}']
        done = self.enqueue("--lines", "-", "--with-options", lines=lines)
        self.assertIn("because of line 3\n", done.stderr)

    def test_lines_have_their_own_options(self):
        unique = {"body": "å", "priority": 1, "dedup_key": "a", "attributes": {"lang": "sv"}}
        later = {"body": "old", "delay": "1h", "dedup_key": "b", "dedup_scope": "waiting"}
        jobs = [
            unique,
            unique,
            {"body": ""},
            later,
            later | {"body": "new", "on_repeat": "replace"},
        ]
        flags = ("--lines", "-", "--with-options", "--priority", "7")
        done = self.enqueue(*flags, lines=map(json.dumps, jobs))
        self.assertEqual(done.stdout, "4 jobs enqueued, 1 duplicates\n", done.stderr)
        ready = self.jobs("ready")
        self.assertEqual([(job["body"], job["priority"]) for job in ready], [("å", 1), ("", 7)])
        self.assertEqual(ready[0]["attributes"], {"lang": "sv"})
        self.assertEqual([job["body"] for job in self.jobs("delayed")], ["new"])

    def test_wrong_option_of_a_line_is_refused_by_name(self):
        wrong = {
            "body": [None, 1, {}],
            "dedup_key": [17],
            "dedupKey": ["a"],
            "priority": [-1, 1.5, 1 << 32, "1", True],
            "delay": [5, "soon"],
            "lease": [True],
            "ttl": [[], [{"a": 1}, {"a": 1}]],
            "dedup_scope": ["forever", 1],
            "on_repeat": [True],
            "attributes": [["a"], {"a": 1}],
        }
        for key, values in wrong.items():
            for value in values:
                line = json.dumps({"body": "x", key: value})
                done = self.enqueue("--lines", "-", "--with-options", lines=["", line])
                self.assertEqual(done.returncode, 2, line)
                self.assertRegex(done.stderr, f'line 2: .*"{key}"')
        self.assertEqual(self.counts()["total_enqueued"], 0)

    def test_refused_lines_are_named(self):
        self.cluster.ask("queue", "set", self.queue, "--max-jobs", "2")
        done = self.enqueue("--lines", "-", lines=["a", "", "b", "c", "", "d"])
        self.assertEqual(done.returncode, 1)
        self.assertIn("not enqueued: lines 4 to 6\n", done.stderr)

    def test_counts_are_exact_after_a_refused_batch(self):
        lines = ["x"] * 5000
        lines[299] = "x" * (2 << 20)
        done = self.enqueue("--lines", "-", lines=lines)
        added = self.counts()["ready"]
        self.assertEqual((done.returncode, done.stdout), (1, f"{added} jobs enqueued\n"))
        self.assertIn("not enqueued: line 300\n", done.stderr)
        self.assertIn("because of line 300\n", done.stderr)
        self.assertIn(f"nothing after line {added + 1} was enqueued", done.stderr)

    def test_request_id_covers_all_batches_of_a_count(self):
        for _ in range(2):
            done = self.enqueue("x", "--count", "2500", "--request-id", "once")
            self.assertEqual(len(set(done.stdout.split())), 2500, done.stderr)
            self.assertEqual(self.counts()["ready"], 2500)

    def test_text_that_is_not_utf8_is_refused_by_name(self):
        for flag, name in (("--dedup-key", "dedup_key"), ("--attribute", "'city'")):
            done = self.enqueue("x", flag, b"city=k\xf6ln")
            self.assertEqual(done.returncode, 2)
            self.assertIn(name, done.stderr)


if __name__ == "__main__":
    unittest.main()
