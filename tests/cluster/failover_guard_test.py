"""A recovery weighs the evidence, and harms no node: failover_guard_test.py HOLDFAST [TEST...]"""

import contextlib
import json
import os
import pathlib
import shlex
import shutil
from collections.abc import Iterator

from tests.cluster.standby_case import HOLDFAST, StandbyCase
from tests.harness import overlap
from tests.harness.cluster import Cluster
from tests.harness.node import Node, create_certificates
from tests.harness.process import Process, ProcessFailed, run
from tests.harness.regions import ANY_CODE
from tests.harness.wait import wait_until

RECOVER = (HOLDFAST, "cluster", "recover")
FAIL_OVER = ("--unsafe", "--fence")
NOBODY = 65534


def files_of(folder: pathlib.Path) -> dict[pathlib.Path, tuple[int, ...]]:
    found = {path: path.stat() for path in [folder, *folder.rglob("*")]}
    return {path: (file.st_uid, file.st_gid, file.st_size, file.st_mtime_ns, file.st_ctime_ns)
            for path, file in found.items()}


def printed_command(text: str, beginning: str) -> list[str]:
    """The last such command, to the end of its line."""
    return [HOLDFAST, *shlex.split(text[text.rindex(beginning):].splitlines()[0])[1:]]


@contextlib.contextmanager
def opening_its_data(node: Node) -> Iterator[None]:
    """Starts the node, and holds it in a read that follows the check of its recovery."""
    clock = node.data / "clock.json"
    clock.unlink()
    os.mkfifo(clock)
    pipe = node.start().wait_until(lambda: os.open(clock, os.O_WRONLY | os.O_NONBLOCK),
                                   ignore=OSError)
    try:
        yield
    finally:
        os.close(pipe)


class Evidence(StandbyCase):
    def test_wrong_certificates_cannot_fence_a_healthy_cluster(self) -> None:
        regions = self.start(["east"], tls=True)
        regions[10].stop()
        foreign = create_certificates(HOLDFAST, regions.folder / "foreign", 10)
        command = (*RECOVER, *FAIL_OVER, "--data-dir", regions[10].data)
        for flags in ([], ["--tls-dir", foreign], ["--tls-dir", regions.folder / "missing"]):
            self.assertIn("node 1 rejected the handshake", run(*command, *flags, codes=[1]).stderr)
        # The proxy of a lost node still accepts connections.
        regions[1].kill()
        self.assertNotIn("holdfast serve", run(*command).stdout, "it would lack the certificates")

    def test_a_stale_standby_yields_to_a_voter(self) -> None:
        regions = self.start(["east"] * 2)
        regions[10].stop()
        regions[1].cli("enqueue", "q", "only on the voters")
        regions[2].kill()
        regions[1].wait_until(lambda: not any(self.status(regions[1])["leaders"]))
        shown = json.loads(regions.recover(10, "--dry-run", "--fence", "--format=json").stdout)
        self.assertTrue(shown["would_refuse"])
        self.assertRegex(regions.recover(10, *FAIL_OVER, codes=[1]).stderr,
                         "node 1 has newer data.*recover that one instead, without --fence")
        # Certificates that the cluster does not use must not hide the voter.
        unused = create_certificates(HOLDFAST, regions.folder / "unused", 10)
        self.assertIn("node 1 rejected the handshake",
                      regions.recover(10, *FAIL_OVER, "--tls-dir", unused, codes=[1]).stderr)
        self.assertIn("warning: node 1 has newer data",
                      regions.recover(10, *FAIL_OVER, "--force").stderr)

    def test_only_one_standby_takes_over(self) -> None:
        regions = self.start(["east"])
        for standby in (11, 12):
            regions.add_standby(standby).wait_ready()
        for standby in (10, 11, 12):
            regions.wait_protected(standby)
        regions.lose("east")
        for node in regions.nodes_in("west"):
            node.stop()
        # Neither command can see the other node.
        for standby in (10, 11):
            regions.recover(standby, *FAIL_OVER)
        regions[11].start().wait_ready()
        taken = "node 11 has already been recovered"
        for _ in range(2):
            self.assertEqual(regions[10].start().wait(), 1)
            self.assertIn(taken, regions[10].log_tail())
        for flags in (FAIL_OVER, ["--unsafe"]):
            self.assertIn(taken, regions.recover(12, *flags, codes=[1]).stderr)

        self.check_is_fenced(regions[12].start())
        regions.recover(10, *FAIL_OVER, "--force")
        regions[10].start().wait_ready()
        regions.lose("west")
        self.assertIn("has fenced this node", regions.recover(12, *FAIL_OVER, codes=[1]).stderr)

    def recover_both_voters(self) -> Cluster:
        cluster = self.enterContext(Cluster(HOLDFAST, 2, "--shards", 1))
        for node in cluster:
            node.kill()
        for node in cluster:
            run(*RECOVER, "--unsafe", "--data-dir", node.data)
            node.settings["initial_cluster"] = None
        return cluster

    def test_a_rival_is_seen_while_it_opens_its_data(self) -> None:
        first, second = self.recover_both_voters()
        with opening_its_data(first):
            self.assertEqual(second.start().wait(), 1)
            self.assertIn("node 1 has already been recovered", second.log_tail())
        first.wait_ready().stop()
        # The lower id does not win against a node that has passed its check, even at a restart.
        with opening_its_data(second):
            first.start().wait_until(lambda: "node 2 was recovered too" in first.log_tail())
        self.assertEqual(first.wait(), 1)
        second.wait_ready().stop()
        self.assertEqual(first.start().wait(), 1, "the refusal outlasts the rival's process")
        second.start().wait_ready()

    def test_one_of_two_rivals_that_start_together_serves(self) -> None:
        rivals = [node.start() for node in self.recover_both_voters()]
        wait_until(lambda: not all(node.running() for node in rivals))
        loser, winner = sorted(rivals, key=Node.running)
        self.assertIn("has already been recovered", loser.log_tail())
        winner.wait_ready()

    def test_only_a_copy_may_be_recovered_beside_its_cluster(self) -> None:
        regions = self.start(["east"])
        regions[10].stop()
        self.assertIn("still has a majority", regions.recover(10, "--unsafe", codes=[1]).stderr)
        dated, undated = regions.folder / "dated", regions.folder / "undated"
        run("cp", "-a", regions[10].data, dated)
        run("cp", "-r", regions[10].data, undated)
        if int(run("stat", "--format=%W", dated).stdout):  # 0 without times of creation
            self.assertIn("for a drill", run(*RECOVER, "--unsafe", "--data-dir", dated).stdout)
        regions[10].start().wait_ready()
        for _ in range(2):  # before and after its recovery
            refused = run(*RECOVER, *FAIL_OVER, "--data-dir", undated, codes=[1])
            self.assertIn("this directory is a copy", refused.stderr)
            run(*printed_command(refused.stderr, "holdfast cluster recover"))


class Commands(StandbyCase):
    def test_a_forgotten_fence_stops_the_start_which_prints_the_remedy(self) -> None:
        regions = self.start(["east"])
        regions.lose("east")
        standby = regions[10]
        standby.stop()
        regions.recover(10, "--unsafe")
        self.assertEqual(standby.start().wait(), 1)
        run(*printed_command(standby.log_tail(), "holdfast cluster recover"))
        standby.start().wait_ready()
        regions.heal("east")
        self.check_is_fenced(regions[1].start())

    def test_a_recovered_voter_yields_to_a_majority_that_has_returned(self) -> None:
        first, second, third = self.enterContext(Cluster(HOLDFAST, 3, "--shards", 1))
        for node in (first, second, third):
            node.kill()
        # A directory that has moved to another disk looks like a drill's copy.
        run("cp", "-a", third.data.rename(third.folder / "moved"), third.data)
        run(*RECOVER, "--unsafe", "--data-dir", third.data)
        for node in [first.start(), second.start()]:
            node.wait_ready()
        third.settings["initial_cluster"] = None
        self.assertEqual(third.start().wait(), 1)
        self.assertIn("still has a majority", third.log_tail())

    def test_the_printed_start_keeps_tls_and_tokens(self) -> None:
        cluster = self.enterContext(Cluster(HOLDFAST, 2, "--shards", 1, tls=True, auth="required"))
        for node in cluster:
            node.kill()
        tls, config = cluster.folder / "tls", cluster.folder / "the node's $file"
        first, second = cluster
        config.write_text(f"data-dir = {first.data}\nnode-id = 1\ntls-dir = {tls}\n")
        self.assertIn("those of node 1", run(*RECOVER, "--unsafe", "--config", config,
                                             "--data-dir", second.data, codes=[1]).stderr)
        ports = {"HOLDFAST_LISTEN_BEANSTALK": "none", "HOLDFAST_LISTEN_HTTP": "none"}
        for node, flags in ((first, ["--config", config]),
                            (second, ["--data-dir", second.data, "--tls-dir", tls])):
            (node.data / "ports.json").unlink()
            done = run(*RECOVER, "--unsafe", *flags, env=ports)
            with Process(printed_command(done.stdout, "holdfast serve")) as started:
                started.wait_until((node.data / "ports.json").exists)
                self.assertFalse(json.loads((node.data / "ports.json").read_text()).get("http"))
                started.wait_until(lambda node=node: node.cli("health"), ignore=ProcessFailed)
                self.assertIn("token", node.cli("queue", "list", codes=ANY_CODE[1:]).stderr)

    def test_a_dry_run_counts_unflushed_jobs_and_changes_no_file(self) -> None:
        node = self.enterContext(Node(HOLDFAST, shards=2))
        for jobs in (1, 2):  # with an empty state store, and with a used one
            node.cli("enqueue", "q", "job")
            node.kill()
            before = files_of(node.data)
            command = (*RECOVER, "--dry-run", "--format=json", "--data-dir", node.data)
            (queue,) = json.loads(run(*command).stdout)["queues"]
            self.assertEqual(queue["ready"], jobs)
            run(*command, "--shard", queue["shard"])
            self.assertEqual(files_of(node.data), before)
            node.start().wait_ready().restart().wait_ready()

    def test_root_creates_files_for_the_nodes_user(self) -> None:
        cluster = self.enterContext(Cluster(HOLDFAST, 3, "--shards", 1, "--replicas", 3))
        node, *_ = cluster
        node.cli("cluster", "placement", "--wait")
        backup = cluster.folder / "backup"  # which only root can read
        node.cli("backup", "create", backup)
        for member in cluster:
            member.kill()
        try:
            for path in files_of(node.data):
                shutil.chown(path, NOBODY, NOBODY)
        except OSError:
            self.skipTest(f"user {os.geteuid()} cannot give files away")
        for flags in (["--shard", "0", "--backup", backup], []):
            done = run(*RECOVER, "--unsafe", "--data-dir", node.data, *flags)
            owners = {file[:2] for file in files_of(node.data).values()}
            self.assertEqual(owners, {(NOBODY, NOBODY)})
        self.assertIn(f"Start it: setpriv --reuid={NOBODY} ", done.stdout)


if __name__ == "__main__":
    overlap.main()
