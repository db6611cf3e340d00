"""The commands for workflows: jobs tree, jobs finish, --parent and --state suspended."""

import base64
import unittest
from typing import Any

from tests.api.guards.terminal import type_line
from tests.api.http.http_node import Node
from tests.harness.ports import ANY_PORT


def value(name: str, result: bytes = b"v") -> dict[str, Any]:
    return {"kind": "STEP_KIND_VALUE", "name": name,
            "result": {"value": base64.b64encode(result).decode()}}


def named(parent: int, step: str, queue: str = "kids") -> tuple[object, ...]:
    return "--queue", queue, "--parent", parent, "--step", step


def states(node: Any) -> dict[str, str]:
    return {step["name"]: step["state"] for step in node["steps"]}


class ChildrenTest(unittest.TestCase):
    def setUp(self) -> None:
        self.node = Node(self, listen_beanstalk=ANY_PORT).wait_ready()
        self.cli, self.ask = self.node.cli, self.node.ask
        self.root = int(self.cli("enqueue", "flows", "x", "--keep-finished", "1h").stdout)

    def take(self, queue: str) -> Any:
        return self.node.wait_until(lambda: self.ask("reserve", queue, "--lease", "1h",
                                                     codes=[0, 3]))[0]

    def complete(self, job: Any, mode: str, **fields: Any) -> None:
        answer = self.node.call("Complete", lease={"job_id": job["id"], "token": job["token"]},
                                mode=f"COMPLETE_MODE_{mode}", seen_steps=job.get("step_count", 0),
                                **fields)
        self.assertNotIn("error", answer["results"][0])

    def suspend(self, source: str, *names: str, queue: str = "kids", **fields: Any) -> int:
        """Suspends the next job of `source`, and waits until its children have arrived."""
        job = self.take(source)
        self.complete(job, "SUSPEND", **fields, children=[
            {"step": name, "queue": queue, "job": {"keep_finished": "3600s"}} for name in names])
        if names:
            last = named(job["id"], names[-1], queue)
            self.node.wait_until(lambda: self.ask("jobs", "show", *last, codes=[0, 3]))
        return int(job["id"])

    def await_rows(self, job: int, rows: int) -> None:
        self.node.wait_until(lambda: self.ask("jobs", "show", job)["step_count"] == rows)

    def test_a_tree_shows_a_live_workflow_and_then_its_records(self) -> None:
        self.suspend("flows", "nested", "bad", "boss", steps=[value("probe", b"a\x1b[2J\nb")])
        middle = self.suspend("kids", "leaf", queue="leaves")
        bad = self.take("kids")
        self.cli("bury", bad["lease"], "--error-type", "Boom", "--error", "no\x1bway")
        self.await_rows(self.root, 5)
        tree = self.ask("jobs", "tree", self.root)
        self.assertEqual((tree["job_id"], tree["state"], states(tree)), (self.root, "suspended", {
            "probe": "done", "nested": "suspended", "bad": "failed", "boss": "ready"}))
        probe, nested, failed, _ = tree["steps"]
        self.assertEqual((probe["result"]["value"], states(nested), failed["failure"]["type"]),
                         ("a\x1b[2J\nb", {"leaf": "ready"}, "Boom"))
        text = self.cli("jobs", "tree", self.root).stdout
        self.assertNotIn("\x1b", text)
        self.assertEqual(len(text.splitlines()), 7)
        self.assertRegex(text,
                         rf"\n├─ bad +call +failed +{bad['id']} +kids +\S+ +Boom: no\\x1bway\n")
        self.assertRegex(text, r"\n│  └─ leaf +call +ready +\d+ +leaves +\S+\+\n")
        self.assertIn(f"job {middle} is the step nested of job {self.root}\n",
                      self.cli("jobs", "tree", middle).stdout)
        self.assertEqual(self.ask("jobs", "tree", *named(middle, "leaf", "leaves"), "--root"), tree)
        self.assertIn("failed: Boom", self.cli("jobs", "wait", bad["id"], codes=[8]).stderr)

        self.assertIn("--cancel-children", self.cli("jobs", "finish", middle, codes=[1]).stderr)
        self.cli("jobs", "finish", middle, "--cancel-children", "--result", "€" * 400)
        self.await_rows(self.root, 6)
        self.cli("jobs", "cancel", self.root)
        tree = self.ask("jobs", "tree", self.root)
        nested = tree["steps"][1]
        self.assertEqual((tree["state"], nested["state"], list(states(nested))),
                         ("cancelled", "done", ["leaf"]))
        self.assertEqual(nested["result"], {"format": "text", "value": "€" * 341,
                                            "omitted_bytes": 177})
        whole = self.ask("jobs", "tree", self.root, "--full-results")["steps"][1]
        self.assertEqual(whole["result"]["value"], "€" * 400)
        self.cli("jobs", "tree", 10**9, codes=[3])

    def test_a_large_tree_is_cut_and_keeps_what_needs_attention(self) -> None:
        self.suspend("flows", *(f"m[{n}]" for n in range(1000)),
                     steps=[value(f"v{n}") for n in range(5000)])
        self.cli("jobs", "finish", *named(self.root, "m[0]"))
        self.cli("jobs", "cancel", *named(self.root, "m[900]"))
        self.await_rows(self.root, 6002)
        tree = self.ask("jobs", "tree", self.root)
        self.assertEqual((len(tree["steps"]), tree["omitted_steps"]), (100, 4901))
        items = tree["steps"][-1]
        self.assertEqual((items["kind"], items["counts"], items["omitted_steps"]),
                         ("map", {"done": 1, "cancelled": 1, "open": 998}, 989))
        self.assertEqual(states(items),
                         {f"m[{n}]": "ready" for n in range(1, 10)} | {"m[900]": "cancelled"})
        done = self.cli("jobs", "tree", self.root)
        self.assertIn("(989 more)", done.stdout)
        self.assertIn("left out", done.stderr)
        self.assertEqual(len(self.ask("jobs", "tree", self.root, "--all")["steps"]), 500)
        tree = self.ask("jobs", "tree", self.root, "--all", "--limit", 6000)
        self.assertEqual((len(tree["steps"]), "omitted_steps" in tree), (6000, False))

    def test_a_tree_shows_a_sleep_and_a_step_that_will_run_again(self) -> None:
        self.suspend("flows", delay="3600s", steps=[
            value("a"), {"kind": "STEP_KIND_RESET", "name": "a"},
            {"kind": "STEP_KIND_SLEEP", "name": "nap", "delay": "3600s"}])
        again, nap = self.ask("jobs", "tree", self.root)["steps"]
        self.assertEqual((again["reset"], nap["state"], nap["delay"]), (True, "sleeping", "1h"))
        self.cli("kick", "flows", "--from", "delayed", "--include-sleeping")
        self.assertEqual(states(self.ask("jobs", "tree", self.root))["nap"], "done")

    def test_a_tree_has_no_details_of_a_queue_that_the_caller_may_not_inspect(self) -> None:
        self.suspend("flows", "a")
        admin = self.cli("token", "create", "admin", "--data-dir", self.node.data).stdout.strip()
        for name, allow in ("blind", "inspect:flows"), ("worker", "inspect:flows,work:kids"):
            token = self.cli("token", "create", name, "--allow", allow,
                             env={"HOLDFAST_TOKEN": admin}).stdout.strip()
            (step,) = self.ask("jobs", "tree", self.root, env={"HOLDFAST_TOKEN": token})["steps"]
            self.assertEqual((step["state"], step["queue"], "job_id" in step),
                             ("open", "kids", False))

    def test_an_approval_is_answered_by_its_step_and_a_command_runs_a_child(self) -> None:
        boss = named(self.root, "boss")
        self.assertIn("not arrived yet", self.cli("jobs", "finish", *boss, codes=[3]).stderr)
        self.suspend("flows", "shell", "boss")
        child = self.ask("jobs", "show", *boss)
        self.assertEqual((child["parent_id"], child["step"]), (self.root, "boss"))
        for words in ((), boss[:2], boss[:4], boss[2:], (child["id"], *boss),
                      (*boss, "--dedup-key", "k"), (*boss[:5], "\udcff"),
                      (*boss, "--result", "{", "--result-format", "json")):
            self.cli("jobs", "finish", *words, codes=[2])
        self.cli("jobs", "delete", *boss, "--dry-run", codes=[2])
        self.cli("jobs", "finish", *boss, "--result", "-", stdin="x" * 262_145, codes=[1])
        self.assertEqual(self.cli("jobs", "finish", *boss, "--result", "-", stdin="[1]").stdout,
                         f"{child['id']} finished\n")
        self.cli("jobs", "finish", child["id"], codes=[3])
        self.cli("work", "kids", "--max-jobs", 1, "--", "sh", "-c",
                 'printf %s "$HOLDFAST_JOB_PARENT_ID/$HOLDFAST_JOB_STEP"')
        self.await_rows(self.root, 4)
        self.assertIn("already ended: done", self.cli("jobs", "finish", *boss, codes=[1]).stderr)
        self.assertEqual([step["result"] for step in self.ask("jobs", "tree", self.root)["steps"]],
                         [{"format": "text", "value": f"{self.root}/shell"},
                          {"format": "json", "value": "[1]"}])

    def test_suspended_selects_only_the_delayed_jobs_that_wait_for_children(self) -> None:
        self.suspend("flows", "a", "b")
        delayed = int(self.cli("enqueue", "flows", "x", "--delay", "1h").stdout)
        suspended = ("--state", "suspended")
        self.assertEqual(self.cli("jobs", "count", "flows", *suspended).stdout, "1\n")
        self.assertRegex(self.cli("jobs", "list", "flows", *suspended).stdout,
                         rf"\A{self.root} .* suspended since \S+  open children 2\n\Z")
        text = self.cli("jobs", "show", self.root).stdout
        self.assertIn("\nstate: suspended\n", text)
        self.assertNotIn("ready at", text)
        self.assertEqual(self.ask("jobs", "show", self.root)["state"], "delayed")
        self.assertIn("\ndelayed: 2\nsuspended: 1\n", self.cli("queue", "get", "flows").stdout)
        self.assertIn("1 suspended", self.cli("queue", "list").stdout)
        self.cli("purge", "flows", *suspended, codes=[2])
        for line in ("purge flows", "purge flows --state delayed", "queue delete flows",
                     "jobs delete --queue flows --state suspended"):
            self.assertIn("(1 is suspended, and its children will be cancelled)? [y/N]",
                          type_line(self.node, line).stderr)
        self.assertIn(", except suspended and pending ones? [y/N]",
                      type_line(self.node, "jobs delete --queue flows --state delayed").stderr)
        task = self.ask("jobs", "retry", "--queue", "flows", *suspended)
        self.assertEqual(task["changed_jobs"], 1)
        self.assertEqual(self.suspend("flows", "c"), self.root)
        self.cli("jobs", "delete", "--queue", "flows", *suspended)
        left = self.ask("jobs", "list", "flows", "--state=delayed")
        self.assertEqual([job["id"] for job in left], [delayed])

    def test_beanstalkd_sees_a_suspended_job_as_delayed_and_can_run_its_child(self) -> None:
        self.suspend("flows", "a")
        child = self.ask("jobs", "show", *named(self.root, "a"))["id"]
        commands = (f"stats-job {self.root}", "use flows", "kick 5", f"reserve-job {child}",
                    f"bury {child} 0", "quit", "")
        with self.node.send("\r\n".join(commands).encode(), "beanstalk").makefile() as replies:
            text = replies.read()
        self.assertRegex(text,
                         r"(?s)state: delayed\n.*time-left: 6307\d{5}\n.*KICKED 0\n.*BURIED\n")
        self.await_rows(self.root, 2)
        self.assertEqual(states(self.ask("jobs", "tree", self.root)), {"a": "failed"})


if __name__ == "__main__":
    unittest.main()
