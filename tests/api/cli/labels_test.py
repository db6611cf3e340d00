"""Labels, revisions, typed attributes and late leases in the command line, files and backups."""

import concurrent.futures
import unittest

from tests.api.cli.apply_case import ApplyCase
from tests.api.manage.managed_node import start_node

FLAGS = "--typed-attribute n:Number=42 --typed-attribute b:Binary=AP8= --trace-header Root=1"
TYPED = [{"name": "n", "type": "Number", "value": "42"},
         {"name": "b", "type": "Binary", "value_base64": "AP8="}]


class LabelsTest(ApplyCase):
    def test_flags_change_single_labels_and_a_file_sets_all(self) -> None:
        self.start()
        reserved = {"holdfast:x": "y"}
        self.cli("queue", "set", "q", "--label", "holdfast:x=y")
        with concurrent.futures.ThreadPoolExecutor(4) as threads:
            list(threads.map(lambda key: self.cli("queue", "set", "q", "--label", f"{key}=="),
                             "abcd"))
        self.assertEqual(self.ask("queue", "set", "q", "--remove-label", "a")["labels"],
                         dict.fromkeys("bcd", "=") | reserved)
        self.assertIn("label b: =\n", self.cli("queue", "get", "q").stdout)
        self.cli("queue", "set", "q", "--label", "team", codes=[2])
        self.cli("queue", "set", "refused", "--label", "k=" + "v" * 4097, codes=[1, 2])
        labels = {"a_b": "007", "a-b": "", "<<": "no", "ü: x": "two\nlines"}
        self.assertIn("lacks labels.b, labels.c, labels.d.",
                      self.apply({"q": {"labels": labels}}, code=1).stderr)
        self.apply({"q": {"labels": labels}}, "--accept", "omitted_setting_reset")
        self.assert_matches({"q": {"labels": labels}})
        self.assertEqual(self.exported(), {"q": {"labels": labels | reserved}})
        self.assert_matches(self.cli("export").stdout)
        self.apply({"q": {"labels": {"k": "v" * 4097}}}, code=2)
        self.apply({"q": {}})
        self.assertEqual(self.ask("queue", "get", "q")["labels"],
                         reserved | {"holdfast:applied": ""})

    def test_a_full_pool_is_named_and_stays_full_after_a_restart(self) -> None:
        node = start_node(self, shards=1)
        large = {f"{i:0512}": "v" * 3584 for i in range(24)}
        for number in range(347):
            node.call("UpdateQueue", queue={"name": f"q{number}", "labels": large})
        node.restart().wait_ready()
        more = {"name": "more", "labels": large}
        self.assertIn("labels", node.post("Holdfast/UpdateQueue", 507, queue=more)["message"])
        node.run("queue set small --label team=mail")
        node.run("queue delete q0")
        node.call("UpdateQueue", queue=more)

    def test_typed_attributes_survive_a_push_and_both_restores(self) -> None:
        node = start_node(self)
        node.run("queue set copy --label team=mail")
        node.run("queue set q --push queue:copy")
        node.run(f"enqueue q x {FLAGS} --typed-attribute push-path:Binary=/w==")
        jobs = node.run_json("reserve copy --wait 60s")
        backup, data = node.folder / "backup", node.folder / "restored"
        node.cli("backup", "create", backup)
        node.cli("backup", "restore", backup, "--data-dir", data)
        node.run("queue delete copy")
        restored = node.cli("backup", "restore", backup, "--queue", "copy")
        self.assertNotIn("origin", restored.stdout + restored.stderr)
        for each in node, start_node(self, data_dir=data):
            self.assertEqual(each.run_json("queue get copy")["labels"], {"team": "mail"})
            jobs.append(each.run_json("peek copy"))
        for job in jobs:
            self.assertEqual(
                (job["typed_attributes"], job["attributes"], job["envelope"]["trace_header"]),
                (TYPED, {"push-path": "q"}, "Root=1"))
        self.assertIn("attribute b (Binary, base64): AP8=", node.run("peek copy"))

    def test_commands_get_small_typed_attributes_and_schedules_refuse_them(self) -> None:
        node = start_node(self)
        job = {"typed_attributes": [{"name": "b", "type": "Binary", "value": "AP8="},
                                    {"name": "large", "type": "Binary", "value": "A" * 400_000}]}
        node.call("Enqueue", queue="q", jobs=[job])
        done = node.cli("work", "q", "--max-jobs", 1, "--", "printenv", "HOLDFAST_ATTRIBUTE_b")
        self.assertIn("AP8=", done.stdout)
        self.assertIn("not allowed in a schedule", str(node.post(
            "Schedules/PutSchedule", 400, queue="q", name="s", timing={"every": "60s"}, job=job)))
        for text in "n=1", "n:=1", "n:Number", "b:Binary=?":
            node.run(f"enqueue q x --typed-attribute {text}", 2)


if __name__ == "__main__":
    unittest.main()
