"""Follows docs/production.md on three machines, and then breaks what its last command checks.

    production_test.py HOLDFAST
"""

import json
import os
import pathlib
import re
import sys
import unittest

from tests.docs.machines import Machine, enter_private_network
from tests.docs.reader import sections
from tests.harness import overlap
from tests.harness.process import run, temporary_folder
from tests.harness.wait import wait_until

HOLDFAST = os.path.abspath(sys.argv.pop(1))
PAGE = pathlib.Path("docs/production.md")
BLOCKS = [block for blocks in sections(str(PAGE)).values() for block in blocks]
SETTINGS = "/etc/holdfast/holdfast.conf"


def commands() -> list[tuple[int, str]]:
    """Each command of the page, once for each machine that runs it."""
    found = []
    for language, code in BLOCKS[:-1]:
        assert language == "sh", code
        for line in code.splitlines():
            parts = re.fullmatch(r"(.*?) +# on (?:each machine|machine (\d))", line)
            assert parts, f"on which machine? {line}"
            found += [(int(number), parts[1]) for number in parts[2] or "123"]
    return found


class ProductionTest(unittest.TestCase):
    def setUp(self) -> None:
        self.folder = pathlib.Path(self.enterContext(temporary_folder()))
        self.machines: dict[int, Machine] = {}

    def test_page_has_at_most_ten_commands_besides_copies(self) -> None:
        typed = [command for _, command in commands()]
        self.assertNotRegex("\n".join(typed), r"[;&|`(]")
        counted = [one for one in typed if not one.startswith(("scp ", "sudo install -o "))]
        self.assertLessEqual(len(counted), 10, counted)

    def test_prepare_keeps_secrets_private_and_never_replaces_them(self) -> None:
        home = self.folder / "it's mine"
        prepare = [HOLDFAST, "cluster", "prepare", "--dir", f"{home}/"]
        for wrong in ("", "10.0.0.1", "1=0.0.0.0:7400"):
            run(*prepare, wrong, codes=[2])
        self.assertEqual(list(self.folder.iterdir()), [])
        run(*prepare, "1=[::1]:7400,2=localhost:7401")
        token = (home / "admin.token").read_text()
        self.assertIn("it exists", run(*prepare, "1=localhost:7400", codes=[1]).stderr)
        loaded = run("sh", "-c", '. "$0"; cat "$HOLDFAST_TOKEN_FILE"', home / "admin.env")
        self.assertEqual(loaded.stdout, token)
        self.assertEqual({path.stat().st_mode & 0o77 for path in [home, *home.glob("node-*/*")]},
                         {0})
        self.assertCountEqual([path.name for path in home.glob("node-2/*.key")],
                              ["backup.key", "node-2.key"])

    def test_page_ends_with_a_check_that_can_fail(self) -> None:
        for number in (1, 2, 3):
            self.machines[number] = self.enterContext(Machine(HOLDFAST, self.folder, number))
        for number, command in commands():
            if command.endswith(".timer"):
                self.await_failure("backup: no node knows of one. Enable holdfast-backup.timer")
            printed = self.machines[number].type(command)
        self.assertEqual(printed, BLOCKS[-1][1])
        self.check_access()

        # The nodes remember the backup.
        nodes = [machine.services["holdfast"] for machine in self.machines.values()]
        for node in nodes:
            node.kill()
        for node in nodes:
            node.start()
        self.assertEqual(self.machines[1].type(command), printed)

        nodes[2].kill()
        self.await_failure("security: node 3 does not respond",
                           "redundancy: the cluster serves, but node 3 is missing. Start")
        self.machines[3].shell(f"sed -i 's/^auth = .*/auth = optional/' {SETTINGS}")
        nodes[2].start()
        self.await_failure("security: node 3 accepts clients without a token. Set auth = required")

        self.machines[1].services["holdfast-backup"].start()
        self.assertEqual(self.machines[1].services["holdfast-backup"].wait(), 0)
        for node in nodes:
            node.kill()
        self.check_restore_as_root()

    def await_failure(self, *reasons: str) -> None:
        """Waits until the page's last command fails for exactly these reasons."""
        check = re.sub(r"--wait \w+", "--wait 1s", commands()[-1][1])

        def fails() -> bool:
            printed = self.machines[1].shell(f". cluster/admin.env; {check} || echo exit $?")
            print(printed, flush=True)
            return (printed.endswith("exit 1\n") and printed.count("FAILED") == len(reasons)
                    and all(f"FAILED  {reason}" in printed for reason in reasons))
        wait_until(fails, str(reasons))

    def check_access(self) -> None:
        first, second = self.machines[1], self.machines[2]
        self.assertEqual(first.services["holdfast-backup"].wait(), 0)
        verdicts = json.loads(first.shell("holdfast cluster check --wait 2m --format json"))
        self.assertEqual([verdict["ok"] for verdict in verdicts.values()], [True] * 4)
        (create,) = re.findall(r"`(holdfast token create .*?)`", PAGE.read_text("utf-8"))
        first.shell(f"{create} >mailer.token; holdfast enqueue mail hi --token-file mailer.token")
        stranger = "holdfast enqueue mail x --endpoint 10.0.0.3:7400"
        self.assertIn("token", second.shell(f"{stranger} --ca node-2/ca.pem", codes=range(1, 20)))
        second.shell(f"{stranger} --timeout 1s", codes=range(1, 20))

    def check_restore_as_root(self) -> None:
        first = self.machines[1]
        backup = first.shell("ls /var/backups/holdfast/*.hfb").split()[-1]
        self.assertIn("encrypted", first.shell(f"holdfast backup verify {backup}", codes=[1, 2]))
        first.shell("find /var/lib/holdfast -mindepth 1 -delete")
        restore = (f"holdfast backup restore {backup} --data-dir /var/lib/holdfast "
                   "--backup-key-file cluster/backup.key")
        self.assertNotIn("holdfast serve", first.shell(restore))
        first.shell("find /var/lib/holdfast -mindepth 1 -delete")
        restore += f" --config {SETTINGS}"
        self.assertIn("remove initial-cluster", first.shell(restore, codes=[2]))
        first.shell(f"sed -i 's/^initial-cluster.*/listen = 10.0.0.1:7400/' {SETTINGS}")
        (start,) = re.findall(r"Start it: (.*)", first.shell(restore))
        first.spawn(start).wait_until(lambda: "ready: 1\n" in first.shell(
            "holdfast queue get mail", codes=range(20)))
        self.assertIn("ok      security", first.shell("holdfast cluster check", codes=[1]))
        self.assertEqual(first.shell("find /var/lib/holdfast ! -user holdfast"), "")


if __name__ == "__main__":
    enter_private_network()
    overlap.main()
