"""What `holdfast apply` changes and leaves alone, and that `holdfast export` is its inverse."""

import json
import os
import pathlib
import re
import subprocess
import unittest
from typing import Any

from tests.api.cli.apply_case import ApplyCase, sqs
from tests.api.http.http_node import HOLDFAST, JSON
from tests.harness.no_warnings import STRICT
from tests.harness.ports import ANY_PORT
from tests.harness.process import run, temporary_folder

MANUAL = pathlib.Path("docs/apply.md").read_text(encoding="utf-8")
REFERENCE = pathlib.Path("docs/reference/apply.md").read_text(encoding="utf-8")
OPTIONS = {
    "default-lease": "30s", "max-attempts": 3, "backoff-min": "2h", "ttl": "7d",
    "on-expiry": "delete", "max-jobs": 9, "max-bytes": "1MiB", "max-reserved": 2,
    "dedup-window": 90, "max-rate": "10/30s", "burst": 4, "alert-age": "1.5s",
    "group-ordered": True, "group-max-rate": "5/minute", "dead-letter-queue": "dead",
    "keep-finished": "1d12h", "keep-finished-max-bytes": "5MB", "cancel": "wait",
}


def scheduled(*names: str, **keys: Any) -> Any:
    return {"schedules": {name: {"every": "1d", "start": "2150-01-01 09:30+01:00", **keys}
                          for name in names}}


class ApplyTest(ApplyCase):
    def test_the_manuals_example(self) -> None:
        self.start()
        text, *others = re.findall(r"```yaml\n(.*?)```", MANUAL + REFERENCE, re.DOTALL)
        script = "".join(re.findall(r"```sh\n(.*?)```", MANUAL, re.DOTALL))
        text = text.replace("billing.example.com", "localhost")
        self.node.client_env["BILLING_AUTHORIZATION"] = "Bearer x"
        # Only the test's localhost causes this warning.
        self.node.client_env |= STRICT | {"HOLDFAST_SILENCE_WARNINGS": "push_address_not_allowed"}
        self.assertIn("5 changes planned", self.apply(text, "--dry-run").stdout)
        self.assertEqual(self.exported(), {})
        run("sh", "-ec", f'holdfast() {{ "$0" "$@"; }}; cd "$1"\n{script}', HOLDFAST,
            self.node.folder, env={"HOLDFAST_ENDPOINT": self.node.address, **self.node.client_env})
        self.assertEqual(self.schedules(), ["mail:digest"])
        diff = self.apply(text.replace("100/s", "50/s"), "--dry-run").stdout
        self.assertIn(f"```diff\n{diff}```", MANUAL)
        self.assert_matches(text)
        self.assert_matches((self.node.folder / "exported.yaml").read_text())
        for other, changes in zip(others, (3, 4, 2), strict=True):
            self.assertIn(f"{changes} changes made", self.apply(other).stdout)

    def test_keys_mean_the_same_as_the_flags_of_queue_set(self) -> None:
        def options(queue: str) -> Any:
            shown = self.node.call("GetQueue", name=queue)
            shown["labels"].pop("holdfast:applied", None)
            return shown | dict.fromkeys(
                ("name", "create_time", "update_time", "revision", "shard"))

        self.start()
        self.cli("queue", "set", "flags", *(f"--{key}={value}" for key, value in OPTIONS.items()))
        self.apply({"file": OPTIONS, "copy": self.exported()["flags"], "plain": None})
        self.assertEqual([options("file"), options("copy")], [options("flags")] * 2)
        self.assert_matches({"flags": OPTIONS})
        self.apply({"file": {}})
        self.assertEqual(options("file"), options("plain"))

        flags = re.findall(
            r"(?m)^  --(?!push-|no-|default-retry|label|remove-|expected-|retroactive-|yes)"
            r"([\w-]+)",
            self.cli("queue", "set", "--help").stdout)
        keys = self.apply({"q": {"x": 1}}, code=2).stderr.split("are: ")[1].strip().split(", ")
        self.assertCountEqual(keys, [*flags, "schedules", "groups", "labels", "sqs"])

    def test_stop_with_a_dead_letter_queue_needs_no_warning(self) -> None:
        self.start()
        queues = {"q": {"group-failure": "stop", "dead-letter-queue": "dead"}}
        self.assertEqual(self.apply(queues).stderr, "")
        self.assertEqual(self.exported(), queues)

    def test_export_has_every_part_of_a_schedule(self) -> None:
        self.start()
        job = {"text": "x", "priority": 0, "delay": "5s", "lease": "1m", "ttl": "1h", "group": "g",
               "attributes": {"a_b": "1", "a-b": ""}, "dedup_key": "k", "dedup_scope": "waiting",
               "on_repeat": "replace", "max_delay": "1m", "keep_finished": "1.5s"}
        put = {"queue": "a", "name": "s", "job": job, "missed": "all", "grace": "5m",
               "timing": {"cron": "CRON_TZ=Europe/Berlin 0 3 29 2 *"}}
        self.node.request("POST", "/v1/Schedules/PutSchedule", json.dumps(put).encode(), JSON)
        self.apply({"b": self.exported()["a"]})
        first, second = (self.node.request("GET", f"/v1/Schedules/GetSchedule?queue={queue}&name=s")
                         for queue in "ab")
        self.assertEqual(json.loads(first[1])["schedule"] | {"queue": "b"},
                         json.loads(second[1])["schedule"])

    def test_a_schedule_keeps_a_key_without_a_scope(self) -> None:
        self.start()
        for scope in ({}, {"dedup-scope": "window"}):
            queues = {"a": scheduled("s", **{"dedup-key": "k"}, **scope)}
            self.apply(queues)
            self.assert_matches(queues)
            self.assertEqual(self.exported()["a"]["schedules"]["s"].get("dedup-scope"),
                             scope.get("dedup-scope"))

    def test_export_has_the_settings_of_an_sqs_queue(self) -> None:
        self.start(listen_sqs=ANY_PORT)
        wanted = {"FifoQueue": "true", "DelaySeconds": "5", "MessageRetentionPeriod": "600"}
        url = sqs(self.node, "CreateQueue", QueueName="a.fifo", Attributes=wanted,
                  tags={"k": "v"})["QueueUrl"]
        self.assert_matches(self.exported())
        self.assertEqual(self.apply({"b.fifo": self.exported()["a.fifo"]}).stderr, "")
        copy = url.replace("a.fifo", "b.fifo")
        found = sqs(self.node, "GetQueueAttributes", QueueUrl=copy, AttributeNames=list(wanted))
        self.assertEqual(found, {"Attributes": wanted})
        self.assertEqual(sqs(self.node, "ListQueueTags", QueueUrl=copy), {"Tags": {"k": "v"}})
        for name in ("a.fifo", "new.fifo"):
            self.assertIn(f"yaml:2: SQS clients do not find queue {name}",
                          self.apply({name: {"max-jobs": 9}}, "--dry-run").stderr)

    def test_a_change_keeps_the_error_queue_of_ironmq(self) -> None:
        self.start()
        path = "/3/projects/p/queues/q"
        push = {"subscribers": [{"name": "a", "url": "http://localhost/a"}], "error_queue": "e"}
        self.node.request("PUT", path,
                          json.dumps({"queue": {"type": "unicast", "push": push}}).encode(), JSON)
        export = self.cli("export").stdout
        self.assert_matches(export)
        self.assertIn("1 change made", self.apply(export.replace("host/a", "host/b")).stdout)
        stored = json.loads(self.node.request("GET", path)[1])["queue"]["push"]
        self.assertEqual(stored["error_queue"], "e")

    def test_a_declared_queue_stays_although_an_enqueue_created_it(self) -> None:
        # Such a queue disappeared after an idle minute. An UpdateQueue prevents that.
        audit = pathlib.Path(self.enterContext(temporary_folder())) / "audit"
        self.start(audit_log=audit)
        for name in ("dry", "q"):
            self.cli("enqueue", name, "x")
        revision = self.ask("queue", "get", "q")["revision"]
        self.apply({"dry": None}, "--dry-run")
        self.assertEqual(self.apply({"q": None}).stdout, "no changes\n")
        lines = self.node.wait_until(lambda: re.findall(r".*UpdateQueue.*\n", audit.read_text()),
                                     ignore=FileNotFoundError)
        self.assertEqual([(each["queue"], each["result"]) for each in map(json.loads, lines)],
                         [("q", "OK")])
        self.assertEqual(self.ask("queue", "get", "q")["revision"], revision)

    def test_pauses_and_next_runs_survive(self) -> None:
        self.start()
        self.apply({"q": scheduled("paused", "running")})
        self.cli("pause", "q")
        self.cli("schedule", "pause", "paused")
        before = [(each["paused"], each.get("next_time", "")[:13])
                  for each in self.ask("schedule", "list")]
        self.assertEqual(before[1], (False, "2150-01-01T08"))
        self.assert_matches({"q": scheduled("paused", "running")})
        done = self.apply({"q": scheduled("paused", "running", body="new") | {"ttl": "1h"}})
        self.assertIn("3 changes made", done.stdout)
        self.assertEqual([(each["paused"], each.get("next_time", "")[:13])
                          for each in self.ask("schedule", "list")], before)
        self.assertTrue(self.ask("queue", "get", "q")["paused"])

    def test_prune_deletes_schedules_in_its_scope_and_never_a_queue(self) -> None:
        self.start()
        self.apply({name: scheduled("old") for name in ("a.1", "a.2", "b")})
        self.cli("enqueue", "a.2", "x")
        renamed = {"a.1": scheduled("new")}
        self.assertIn("schedule old of queue a.1 is not in the file", self.apply(renamed).stderr)
        self.assertIn("delete schedule old", self.apply(renamed, "--prune", "--dry-run").stdout)
        for empty in ("", "# comment\n", "---\n", "queues:\n", "que"):
            self.apply(empty, "--prune", "--all", "--force", code=2)
        self.apply(renamed, "--prune", "--prefix", "", code=2)
        for truncated in ("queues:\n  a.1:\n", "queues: {}", renamed):
            self.assertIn("--force", self.apply(truncated, "--prune", "--all", code=1).stderr)
        self.assertEqual(len(self.schedules()), 4)
        for flags, left in (([], ["a.2:old", "b:old"]), (["--prefix", "a."], ["b:old"]),
                            (["--all"], [])):
            self.apply(renamed, "--prune", *flags)
            self.assertEqual(self.schedules(), ["a.1:new", *left])
        self.assertEqual(list(self.exported()), ["a.1", "a.2", "b"])
        self.assertEqual(self.ask("peek", "a.2")["body"], "x")

    def test_an_interrupted_apply_of_several_pages_can_be_repeated(self) -> None:
        self.start(sync="interval:100")
        self.apply({"q0": scheduled("old")})
        # The diff overflows the pipe, so the command cannot finish before it is killed.
        queues = {f"q{n}": scheduled("s", body="x" * os.sysconf("SC_PAGESIZE")) for n in range(105)}
        self.file.write_text(json.dumps({"queues": queues}))
        with subprocess.Popen([HOLDFAST, "apply", "-f", self.file, "--prune", "--endpoint",
                               self.node.address], stdout=subprocess.PIPE, text=True) as command:
            self.assertIn("create schedule s of queue q0\n", command.stdout)
            command.kill()
        self.assertEqual(self.schedules()[:2], ["q0:old", "q0:s"])
        self.apply(queues, "--prune")
        self.assertEqual({name: list(each["schedules"]) for name, each in self.exported().items()},
                         {name: ["s"] for name in queues})
        self.assertEqual(list(self.exported("--prefix", "q99")), ["q99"])
        self.assert_matches(queues)


if __name__ == "__main__":
    unittest.main()
