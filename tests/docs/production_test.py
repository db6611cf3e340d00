"""Follows docs/production.md on three machines, and then breaks what its last command checks.

It also follows the page with host names, and runs the steps that other pages give for this cluster.

    production_test.py HOLDFAST
"""

import functools
import json
import os
import pathlib
import re
import sys
import unittest

from tests.docs.machines import Machine, enter_private_network
from tests.docs.reader import sections
from tests.harness import overlap
from tests.harness.process import Process, run, temporary_folder
from tests.harness.wait import wait_until

HOLDFAST = os.path.abspath(sys.argv.pop(1))
PAGE = pathlib.Path("docs/production.md")
BLOCKS = [block for blocks in sections(str(PAGE)).values() for block in blocks]
SETTINGS = "/etc/holdfast/holdfast.conf"
NAMES = {number: f"q{number}.example.test" for number in (1, 2, 3)}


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
        self.boot()
        for number, command in commands():
            if command.endswith(".timer"):
                self.await_failure("backup: no node knows of one. Enable holdfast-backup.timer")
            printed = self.machines[number].type(command)
        self.assertEqual(printed, BLOCKS[-1][1])
        self.check_access()
        self.check_regained_access()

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

    def test_page_works_with_host_names_that_resolve_late_after_a_reboot(self) -> None:
        self.boot()
        self.write_hosts()
        self.follow_page(NAMES)
        self.assertEqual(self.listeners(1), ["10.0.0.1:7400", "10.0.0.1:7480"])

        # A node used to exit without its name, and systemd gave up after ten seconds.
        nodes = [machine.services["holdfast"] for machine in self.machines.values()]
        for node, machine in zip(nodes, self.machines.values(), strict=True):
            node.kill()
            (machine.root / "etc/hosts").write_text("")
            node.start()
        for node in nodes:
            self.await_log(node, "Waiting until the name can be resolved")
        nodes[0].stop()
        nodes[0].start()
        self.write_hosts()
        self.assertEqual(self.machines[1].type(commands()[-1][1]), BLOCKS[-1][1])

    def test_page_works_if_each_machine_maps_its_name_to_loopback(self) -> None:
        self.boot()
        self.write_hosts(own="127.0.1.1")
        self.follow_page(NAMES)
        self.assertEqual(self.listeners(1), ["*:7400", "*:7480"])
        self.assertNotIn("loopback", self.machines[1].shell("holdfast cluster status"))

        # Only the stored members now say that this is the node's address.
        third = self.machines[3]
        third.shell(f"sed -i 's/^initial-cluster.*/listen = {NAMES[3]}:7400/' {SETTINGS}; "
                    f"echo 'http-tls-mode = prefer' >>{SETTINGS}")
        self.restart_node(3)
        self.assertEqual(self.listeners(3), ["*:7400", "127.0.1.1:7480"])

        for setting in ("tls-mode = prefer", "auth = optional"):
            third.shell(f"sed -i '/^tls-mode/d; /^{setting.split()[0]}/d' {SETTINGS}; "
                        f"echo '{setting}' >>{SETTINGS}")
            self.restart_node(3)
            self.assertEqual(self.listeners(3), ["127.0.1.1:7400", "127.0.1.1:7480"], setting)
        self.assertIn(f"warning: node 3: the name {NAMES[3]} leads to the loopback address",
                      third.shell(f"holdfast cluster status --endpoint {NAMES[3]}:7400 "
                                  "--ca node-3/ca.pem --token-file node-3/admin.token",
                                  codes=range(20)))

    def test_open_founder_stays_on_loopback_and_names_the_cause(self) -> None:
        self.boot()
        self.write_hosts(own="127.0.1.1")
        self.machines[1].type(commands()[0][1])
        node = self.machines[1].spawn("holdfast serve --data-dir /var/lib/open --initial-cluster "
                                      f"1={NAMES[1]}:7400,2={NAMES[2]}:7400")
        self.await_log(node, f"{NAMES[1]} leads to the loopback address 127.0.1.1, so other")
        self.assertEqual(wait_until(lambda: self.listeners(1)), ["127.0.1.1:7400"])

    def test_secured_node_stays_on_loopback_if_no_other_machine_dials_its_name(self) -> None:
        self.boot()
        self.write_hosts(own="127.0.1.1")
        for number, flags in ((1, "--listen {0}:7400"),
                              (2, "--initial-cluster 1={0}:7400,2={0}:7401"),
                              (3, "--listen {0}:7400 --initial-cluster 1={0}:443,2=10.0.0.1:443")):
            machine = self.machines[number]
            machine.type(commands()[0][1])
            machine.shell("holdfast cert create --dir /etc/certs")
            machine.spawn("holdfast serve --data-dir /var/lib/own --tls-dir /etc/certs --auth "
                          "required --listen-http none --listen-beanstalk none "
                          + flags.format(NAMES[number]))
            self.assertEqual(wait_until(functools.partial(self.listeners, number)),
                             ["127.0.1.1:7400"])

    def test_all_addresses_change_without_the_loss_of_a_job(self) -> None:
        self.boot()
        self.follow_page()
        first = self.machines[1]
        first.shell("for n in 1 2 3 4 5 6 7 8; do holdfast enqueue q$n x; done")
        for machine in self.machines.values():
            machine.services["holdfast"].kill()
        for number, machine in self.machines.items():
            machine.shell(f"ip address flush dev eth0; ip address add 10.1.0.{number}/24 dev eth0; "
                          f"ip route add default dev eth0; sed -i s/10.0.0/10.1.0/g {SETTINGS}")
            self.restart_node(number)
        self.await_log(first.services["holdfast"], "initial-cluster differs")
        at_new_address = "--endpoint 10.1.0.1:7400 --server-name localhost"
        status = f"holdfast cluster status {at_new_address}"
        printed = first.shell(status, codes=range(1, 20))
        self.assertIn("node 2 at 10.0.0.2:7400 instead of 10.1.0.2:7400", printed)
        heading = "Change all addresses at once"
        self.assertRegex(printed, f"no majority.*{heading}")

        forward, move, clean_up = (code.splitlines()
                                   for _, code in sections("docs/operations.md")[heading])
        for number, machine in self.machines.items():
            listen = f"listen = 10.1.0.{number}:7400"
            machine.shell(f"sed -i 's/^initial-cluster.*/{listen}/' {SETTINGS}")
            for command in forward:
                machine.type(command)
        for number, machine in self.machines.items():
            self.await_success("holdfast cluster status")
            first.type(move[0].replace("1 10.1.0.1", f"{number} 10.1.0.{number}"))
            machine.type(move[1])
        for machine in self.machines.values():
            machine.type(*clean_up)
        # Open connections would outlive the forwarding.
        for number in self.machines:
            self.restart_node(number)
        self.assertNotIn("10.0.0.", self.await_success(status))
        queues = json.loads(first.shell(f"holdfast queue list --format json {at_new_address}"))
        self.assertEqual([queue["counts"]["ready"] for queue in queues], [1] * 8)

    def boot(self) -> None:
        for number in (1, 2, 3):
            self.machines[number] = self.enterContext(Machine(HOLDFAST, self.folder, number))

    def write_hosts(self, own: str = "") -> None:
        """Gives each machine all names. With `own`, its own name leads there."""
        for number, machine in self.machines.items():
            (machine.root / "etc/hosts").write_text("127.0.0.1 localhost\n" + "".join(
                f"{own if own and other == number else f'10.0.0.{other}'} {name}\n"
                for other, name in NAMES.items()))

    def follow_page(self, names: dict[int, str] | None = None) -> None:
        for number, command in commands():
            for other, name in (names or {}).items():
                command = command.replace(f"=10.0.0.{other}:", f"={name}:")
            printed = self.machines[number].type(command)
        self.assertEqual(printed, BLOCKS[-1][1])

    def restart_node(self, number: int) -> None:
        """Returns once its ports are open."""
        node = self.machines[number].services["holdfast"]
        ports = self.machines[number].root / "var/lib/holdfast/ports.json"
        node.kill()
        ports.unlink(missing_ok=True)
        node.start()
        node.wait_until(ports.exists)

    def listeners(self, number: int) -> list[str]:
        sockets = self.machines[number].shell("ss -Hltn").splitlines()
        return sorted(line.split()[3] for line in sockets)

    def await_log(self, node: Process, text: str) -> None:
        node.wait_until(lambda: text in node.log.read_text(), text)

    def await_success(self, command: str) -> str:
        """Waits until the command exits with 0 on machine 1. Returns what it printed."""
        return wait_until(lambda: self.machines[1].shell(
            f"if {command} >output 2>&1; then cat output; fi"), command, pause_s=0.3)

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

    def check_regained_access(self) -> None:
        ((_, code),) = sections("docs/security.md")["Regain access"]
        # The shell still names the lost file. It may or may not have the other variables.
        for name, before in (("admin2", "export HOLDFAST_TOKEN_FILE=lost"),
                             ("admin3", "unset HOLDFAST_TOKEN_FILE HOLDFAST_ENDPOINT HOLDFAST_CA")):
            printed = self.machines[1].shell(
                f"{before}\n{code.replace('admin2', name)}"
                "holdfast token whoami --endpoint 10.0.0.2:7400 --ca cluster/certs/ca.pem")
            self.assertRegex(printed, rf"{name} +admin\b")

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
