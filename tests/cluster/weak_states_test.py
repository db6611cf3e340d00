"""Half-done and weak states show everywhere, end when they are mended, and change no exit code."""

import re
import shlex
import shutil
import signal
from typing import Any

from tests.api.contract.calls import Caller
from tests.api.contract.nodes import Node
from tests.cluster.standby_case import HOLDFAST, StandbyCase
from tests.harness import overlap
from tests.harness.process import ProcessFailed, run
from tests.harness.regions import ANY_CODE, Regions

TEXTS = {"one_disk": "left on one disk", "voters_split": "If a switch-over was interrupted",
         "standby_removed": "the last standby was removed",
         "standby_unprotected": "standby 10 is not protected",
         "second_cluster": "which may have jobs that this cluster lacks"}
ONE_VOTER: dict[str, Any] = {"voters": ["east"], "listen_http": "127.0.0.1:0"}


def await_only(node: Node, *kinds: str) -> None:
    """Waits until status, problems and metrics each show these once, and all commands exit 0."""
    def shows() -> bool:
        node.cli("health")
        status = node.cli("cluster", "status").stdout
        problems = [problem["kind"] for problem in node.ask("problems")]
        metrics = node.request("GET", "/metrics")[1]
        return all(status.count(text) == problems.count(kind) == kinds.count(kind)
                   and f'holdfast_problems{{kind="{kind}"}} {kinds.count(kind)}\n' in metrics
                   for kind, text in TEXTS.items())

    node.wait_until(shows, f"only {kinds}", ignore=ProcessFailed, pause_s=0.5)


class WeakStatesTest(StandbyCase):
    def test_plain_node_has_no_finding(self) -> None:
        node = self.enterContext(Node(HOLDFAST, listen_http="127.0.0.1:0"))
        node.cli("cluster", "upgrade")
        await_only(node)
        self.assertEqual(self.status(node)["members"][0]["status"]["findings"], [])

    def test_half_of_a_switchover_shows_until_it_is_finished(self) -> None:
        regions = self.start(**ONE_VOTER)
        regions[1].cli("cluster", "promote", 10)
        await_only(regions[1], "voters_split")
        self.assertIn("zones east (1) and west (10)", str(self.status(regions[10])["warnings"]))
        regions[1].cli("cluster", "switchover", "--to", 10)
        await_only(regions[10])

    def test_removal_of_the_last_standby_shows_until_another_joins(self) -> None:
        regions = self.start(**ONE_VOTER)
        voter = regions[1]
        self.assertIn("last standby", voter.cli("cluster", "remove", 10, "--dry-run").stdout)
        self.assertIn("last standby", voter.cli("cluster", "remove", 10, "--yes").stderr)
        await_only(voter, "standby_removed", "one_disk")
        voter.wait_until(lambda: len(self.status(voter)["members"]) == 1)
        await_only(voter.restart().wait_ready(), "one_disk")
        regions.add_standby(11)
        await_only(voter)

    def test_recovered_voter_is_left_on_one_disk(self) -> None:
        regions = self.enterContext(
            Regions(HOLDFAST, node_class=Node, shards=1, listen_http="127.0.0.1:0"))
        regions.lose("east")
        regions.recover(1, "--unsafe")
        await_only(regions.start(1).wait_ready(), "one_disk")

    def test_old_majority_and_recovered_node_report_each_other_and_keep_serving(self) -> None:
        regions = self.enterContext(
            Regions(HOLDFAST, node_class=Node, shards=1, listen_http="127.0.0.1:0"))
        regions.lose("east")
        regions.recover(1, "--unsafe")
        recovered = regions.start(1).wait_ready()
        Caller([recovered]).add("new")
        old = [regions.start(2), regions.start(3)]
        await_only(recovered, "one_disk", "second_cluster")
        for node, other in ((recovered, 2), (recovered, 3), (old[0].wait_ready(), 1)):
            name = f"node {other} at {regions.advertised[other]}"
            node.wait_until(lambda node=node, name=name: any(
                each["kind"] == "second_cluster" and name in each["message"]
                for each in node.ask("problems")), name, pause_s=0.5)
            check = node.ask("cluster", "check", codes=[1])
            self.assertIn(name, check["second_cluster"]["text"])
            Caller([node]).add("q")

        # An empty directory would wipe the jobs that only one side has.
        refusal = old[0].wait_until(
            lambda: re.findall(".*was recovered from cluster.*", old[0].log.read_text()))[0]
        status = old[0].cli("cluster", "status", codes=ANY_CODE).stdout
        self.assertEqual(recovered.restart().wait(), 1)
        [last_words] = re.findall(".*stop the nodes of the old cluster.*", recovered.log_tail())
        for advice in status, refusal, last_words:
            self.assertRegex(advice, "Keep (the|its) data director")
            self.assertNotIn("empty", advice)
        for node in old:
            node.stop()
        self.assertEqual(len(self.ready_bodies(recovered.start().wait_ready(), "new")), 1)

    def test_full_standby_is_not_protected_and_gets_no_switchover(self) -> None:
        regions = self.start(**ONE_VOTER)
        voter, standby = regions[1], regions[10]
        standby.settings["min_free_bytes"] = shutil.disk_usage(standby.data).free * 3 // 2
        standby.restart()
        voter.wait_until(lambda: "not protected: its disk is nearly full"
                         in str(self.status(voter)["warnings"]))
        await_only(voter, "standby_unprotected")
        done = voter.cli("cluster", "switchover", "--to", 10, "--wait-timeout", "1s", codes=[1])
        self.assertIn("its disk is nearly full", done.stderr)
        standby.settings["min_free_bytes"] = "64MiB"
        standby.restart()
        await_only(voter)

    def test_status_prints_one_failover_command_which_works_with_tls(self) -> None:
        regions = self.start(["east"], tls=True)
        hint = regions[1].cli("cluster", "add", 11, regions.place(11, "west"), "--standby").stdout
        self.assertRegex(hint, f"--tls-dir.* --node-id 11 .* --join {regions.advertised[1]}\n")
        regions.add_standby(11).wait_ready()
        regions.wait_copied(11)
        regions.lose("east")
        [(chosen, command)] = regions[10].wait_until(lambda: re.findall(
            r"standby (\d+) .*: holdfast (cluster recover .*)",
            regions[10].cli("cluster", "status", codes=ANY_CODE).stdout))
        self.assertIn("--tls-dir", command)
        for node in regions.nodes_in("west"):
            node.stop()
        run(HOLDFAST, *shlex.split(command))
        recovered = regions[int(chosen)].start().wait_ready()
        self.assertIn(TEXTS["one_disk"], recovered.cli("cluster", "status").stdout)

    def test_suggested_command_has_the_typed_connection_flags(self) -> None:
        regions = self.enterContext(Regions(HOLDFAST, ["east"], shards=1, tls=True))
        wrong = ["cluster", "switchover", "--to", "9"]
        self.assertIn("holdfast cluster status lists", regions[1].cli(*wrong, codes=[1]).stderr)
        authority = shutil.copy(regions.folder / "tls/ca.pem", regions.folder / "our ca.pem")
        done = run(HOLDFAST, *wrong, "--endpoint", regions[1].address, "--ca", authority, codes=[1])
        [command] = re.findall(r"; holdfast (.*) lists", done.stderr)
        self.assertIn(regions.advertised[1], run(HOLDFAST, *shlex.split(command)).stdout)

    def test_why_names_the_standby_that_holds_up_a_follow_up(self) -> None:
        regions = self.start(**ONE_VOTER)
        voter, standby = regions[1], regions[10]
        caller = Caller([voter])
        # Some of these queues are in the other shard.
        follow_ups = [{"queue": f"to{number}", "job": {}} for number in range(8)]

        def causes_while_the_standby_hangs() -> list[str]:
            """A leader waits for only 5 s, which a busy machine can miss."""
            regions.wait_protected(10)
            standby.signal(signal.SIGSTOP)
            caller.call("Complete", lease=caller.lease("from"), follow_ups=follow_ups)
            voter.request("GET", "/metrics")  # A scrape measures the lag.
            causes = voter.ask("why", "from")["causes"]
            standby.signal(signal.SIGCONT)
            return [cause["message"] for cause in causes if cause["kind"] == "standby_slow"]

        [message] = voter.wait_until(causes_while_the_standby_hangs)
        self.assertIn("waits for standby 10", message)


if __name__ == "__main__":
    overlap.main()
