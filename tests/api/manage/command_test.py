"""The command line's flags for bulk actions, rates, unique jobs, TLS and tokens."""

import os
import pathlib
import subprocess
import tempfile
import unittest

from tests.api.http.http_node import HOLDFAST
from tests.api.manage.managed_node import ManagedNode, ids_of, start_node
from tests.harness.wait import wait_until


class CommandTest(unittest.TestCase):
    def test_group_is_deleted_only_after_a_yes(self) -> None:
        node = start_node(self)
        node.add_failed("q", 3, "\x1b[Jboom")
        kept = node.add_failed("q", 1, "other")
        self.assertIn(r"\x1b[Jboom", node.run("failures --queue q"))
        group = node.run_json("failures --queue q")[0]["filter"]["error_group"]
        delete = f"jobs delete --queue q --match group={group}"
        self.assertIn("would delete 3 buried jobs of q", node.run(f"{delete} --dry-run"))
        keyboard, terminal = os.openpty()
        self.addCleanup(os.close, keyboard)
        self.addCleanup(os.close, terminal)
        os.write(keyboard, b"\ny\n")
        self.assertIn("delete 3 buried jobs of q?", node.run(delete, 1, terminal))
        self.assertIn("done: 3 changed", node.run(delete, 0, terminal))

        for flags in ("", f"{kept[0]} --dry-run", f"{kept[0]} --queue q", "--queue q --match boom",
                      "--queue q --match error=", "--queue q --match body=a --match body=0"):
            node.run(f"jobs delete {flags}", 2)
        # An unset shell variable must not widen the selection.
        for flag in "--match", "--id", "--bound", "--state":
            result = subprocess.run(node.client_line("jobs", "delete", "--queue", "q", flag, ""),
                                    stdin=subprocess.DEVNULL, capture_output=True, check=False)
            self.assertNotEqual(result.returncode, 0, flag)
        self.assertEqual(ids_of(node.jobs("q")), kept)
        self.assertEqual(node.run(f"jobs delete {kept[0]}"), f"{kept[0]} deleted\n")

    def test_deleting_the_group_of_one_status_code_keeps_the_others(self) -> None:
        node = start_node(self)
        jobs = {code: [job for order in (17, 404) for job in
                       node.add_failed("q", 1, f"HTTP {code} for order {order}")]
                for code in (401, 429, 500, 48213)}
        groups = {group["pattern"]: group for group in node.run_json("failures --queue q")}
        self.assertEqual({pattern: group["jobs"] for pattern, group in groups.items()},
                         {f"HTTP {code} for order #": 2 for code in (401, 429, 500, "#")})
        for code in 401, "#":
            group = groups[f"HTTP {code} for order #"]
            task = node.start_task("DELETE", "q", filter=group["filter"])
            self.assertEqual(node.await_task(task), 2)
        self.assertEqual(ids_of(node.jobs("q")), jobs[429] + jobs[500])
        # An older version gave this id to the group of all four codes.
        older = groups["HTTP # for order #"]["filter"]["error_group"].removeprefix("g")
        self.assertEqual(node.await_task(node.start_task("DELETE", "q",
                                                         filter={"error_group": older})), 4)

    def test_rate_and_burst_change_separately(self) -> None:
        node = start_node(self)
        for flags, shown in {"--max-rate 500/h --burst 20": "500/1h, burst 20",
                             "--max-rate 3/90s": "3/1m30s, burst 20",
                             "--burst 2": "3/1m30s, burst 2"}.items():
            self.assertIn(f"max rate: {shown}\n", node.run(f"queue set q {flags}"))
        self.assertNotIn("max rate", node.run("queue set q --max-rate none"))
        for rate in "100", "0/s", "1.5/s", "5/", "5/0s", "none --burst 2":
            node.run(f"queue set q --max-rate {rate}", 2)
        self.assertIn("max_rate.period", node.run("queue set q --max-rate 1/2d", 1))

    def test_unique_job_is_replaced_and_its_worker_holds_the_queue(self) -> None:
        node = start_node(self)
        enqueue = "enqueue q --dedup-key k --dedup-scope done"
        first = node.run_json(f"{enqueue} old")[0]["id"]
        self.assertEqual(node.run_json(f"{enqueue} ignored"),
                         [{"id": first, "deduplicated": True, "existing_state": "ready"}])
        self.assertIn("replaced", node.run(f"{enqueue} --on-repeat replace new"))
        lease, body = node.run("reserve q --max 5").split()
        self.assertEqual(body, "new")
        self.assertIn("hold_queue", node.run(f"release {lease} --hold-queue 2h", 1))
        node.run(f"release {lease} --hold-queue 1h")
        self.assertIn("on hold", node.run("queue list"))
        node.run("reserve q", 3)
        node.post("Holdfast/Enqueue", 400, queue="q", jobs=[{"dedup_scope": "DEDUP_SCOPE_DONE"}])

    def test_credential_files_work_however_they_were_saved(self) -> None:
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        subprocess.run([HOLDFAST, "cert", "create", "--dir", folder], check=True)
        node = ManagedNode(self, tls_dir=folder, auth="required")
        node.run(f"--ca {folder}/ca.pem --tls health --wait 80s")
        token = node.run(f"token create root --data-dir {node.data}",
                         HOLDFAST_CA=f"{folder}/ca.pem").strip()
        for encoding in "utf-8-sig", "utf-16":
            (folder / "ca").write_text((folder / "ca.pem").read_text(), encoding, newline="\r\n")
            (folder / "token").write_text(f" {token} \r\n\r\n", encoding)
            node.run(f"queue list --ca {folder}/ca --token-file {folder}/token",
                     HOLDFAST_TOKEN="wrong")
        self.assertIn("--token-file",
                      node.run(f"queue list --ca {folder}/ca", 1, HOLDFAST_TOKEN="wrong"))
        self.assertNotIn(token, node.run(f"queue list --token-file {token}", 2))
        for command in "health", "work q -- true", "enqueue q --lines -", "queue list":
            self.assertRegex(node.run(f"--ca {folder}/missing {command}", 2),
                             r"^holdfast: --ca: .*missing.*\n")

    def test_token_sees_and_changes_only_its_queues(self) -> None:
        node = start_node(self)
        tasks = {}
        for queue in "own", "secret":
            node.add_failed(queue, 2, f"{queue} error")
            node.run(f"reserve {queue} secret --worker {queue}-worker", 3)
            tasks[queue] = node.start_task("RETRY", queue, filter={"min_failures": 9})
        wait_until(lambda: "secret" in node.run("problems"))
        root = node.run("token create root").strip()
        reader = node.run("token create reader --allow inspect:own", HOLDFAST_TOKEN=root)
        manager = node.run("token create ops --allow inspect:own,manage:own", HOLDFAST_TOKEN=root)
        for command in "problems", "failures", "workers", "task list", "queue list --order ready":
            self.assertIn("secret", node.run(command, HOLDFAST_TOKEN=root))
            output = node.run(command, HOLDFAST_TOKEN=reader)
            self.assertIn("own", output)
            self.assertNotIn("secret", output)
        for command in (f"task cancel {tasks['secret']}", "failures --queue secret",
                        "jobs retry --queue secret", "jobs retry --queue secret --dry-run",
                        "jobs move --queue own --to secret", "jobs list secret --match body=0"):
            self.assertIn("_NOT_FOUND", node.run(command, 1, HOLDFAST_TOKEN=manager))
        for command in "jobs retry --queue own", f"task cancel {tasks['own']}":
            self.assertIn("NOT_PERMITTED", node.run(command, 1, HOLDFAST_TOKEN=reader))
        task = node.run_json("jobs retry --queue own", HOLDFAST_TOKEN=manager)
        self.assertEqual((task["creator"], task["changed_jobs"]), ("ops", 2))


if __name__ == "__main__":
    unittest.main()
