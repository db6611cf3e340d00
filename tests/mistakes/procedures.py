"""The manual's procedures. Their commands come from the pages, which leave out TLS and tokens."""

import functools
import pathlib
import re
from collections.abc import Callable, Iterator, Mapping, Sequence
from typing import Any

from tests.mistakes.machine import ISOLATED, host_of
from tests.mistakes.pages import Section, read_page
from tests.mistakes.steps import Command, Procedure, Step
from tests.mistakes.world import CERTS, DATA_DIR, World

Page = Mapping[str, Section]
EAST, WEST = (1, 2, 3), (10, 11, 12)
_KEY = "/etc/holdfast/backup.key"
_CONFIG = "--config /etc/holdfast/holdfast.conf"
_FOUNDERS = "--initial-cluster 1=10.0.0.1:7400,2=10.0.0.2:7400,3=10.0.0.3:7400"
_ZONES = "1=10.0.0.1:7400,2=10.1.0.2:7400,3=10.2.0.3:7400"
_TLS = f"--tls-dir {CERTS}"
# They need Vault and S3, and use the same commands as the other sections.
_LEFT_OUT = ("Use a key service", "Store backups in S3")


def do(action: Callable[..., object], *arguments: object) -> Step:
    return lambda world: action(world, *arguments)


def complete(line: str, *flags: str) -> str:
    """Adds the flags that a line lacks, unless it has them from a file."""
    lacking = [flag for flag in flags if flag.split()[0] not in line and "--config" not in line]
    return " ".join([line, *lacking])


def secured(line: str) -> str:
    return complete(line, f"--data-dir {DATA_DIR}", _TLS, "--auth required")


def serve(line: str, on: int, wrong: int) -> Command:
    return Command(secured(line), on, wrong)


def recover(line: str, on: int, wrong: int, codes: Sequence[int] = (0,)) -> Command:
    return Command(complete(line, _TLS), on, wrong, codes)


def with_config(section: Section, line: str) -> str:
    """Follows the advice to name the node's file, if the section gives it."""
    return complete(line, _CONFIG) if "--config" in section.text else line


def client(line: str, codes: Sequence[int] = (0,)) -> Command:
    return Command(line, 1, 2, codes)


def configure(world: World, node: int, flags: str) -> None:
    world.install(secured(f"holdfast serve --node-id {node} {flags}"), node)


def launch(world: World, node: int, flags: str) -> None:
    configure(world, node, flags)
    world.start(node)


def add_nodes(world: World, nodes: Sequence[int], flags: str = "") -> None:
    for node in nodes:
        world.run(f"holdfast cluster add {node} {host_of(node)}:7400 {flags}")
        launch(world, node, f"--listen {host_of(node)}:7400 --join 10.0.0.1:7400")
    world.await_members(*nodes)


def await_removal(world: World, node: int) -> None:
    world.ask("Cluster/GetCluster", {},
              lambda view: all(int(member["node_id"]) != node for member in view["members"]))


def await_down(world: World, node: int) -> None:
    world.ask("Cluster/GetCluster", {}, lambda view: not any(
        member.get("connected") for member in view["members"] if int(member["node_id"]) == node))


def await_mail(world: World) -> None:
    def is_full(queue: Any) -> bool:
        jobs = world.notes.jobs.values()
        return int(queue["counts"].get("ready", 0)) >= sum(job["queue"] == "mail" for job in jobs)

    world.ask("Holdfast/GetQueue", {"name": "mail"}, is_full)


def up(*nodes: int) -> Step:
    return do(World.await_members, *nodes)


def _members(page: Page) -> Iterator[Procedure]:
    yield Procedure("start", "", [
        *(do(launch, node, _FOUNDERS) for node in EAST), World.log_in, up(*EAST), World.add_jobs])
    founder = f"holdfast serve --node-id 1 {_FOUNDERS}"
    find = page["Restart without downtime"]
    yield Procedure("restart", "start", [
        up(*EAST), client(find("can-stop")), do(World.stop, 1), serve(founder, 1, 4),
        client(find("health")), client(page["Check the cluster's health"]("status"), (0, 6))])
    find = page["Replace a dead node"]
    yield Procedure("dead-node", "start", [up(*EAST), do(World.lose, 3), World.add_jobs])
    yield Procedure("replace", "dead-node", [
        up(1, 2), do(await_down, 3), client(find("replace")), serve(find("serve"), 7, 3),
        client(find("placement")), client(find("status"), (0, 6))])
    find = page["Add a node"]
    yield Procedure("add", "start", [
        up(*EAST), client(find("cluster add")), serve(find("serve"), 4, 5),
        client(find("placement")), up(4)])
    yield Procedure("placed", "add", [
        up(*EAST, 4), do(World.run, "holdfast cluster set --replicas 3 --wait")])
    find = page["Remove a node"]
    yield Procedure("remove", "placed", [
        up(*EAST, 4), *(Command(find(words), 1, 4) for words in ("drain", "dry-run", "remove 4$")),
        do(await_removal, 4), do(World.lose, 4)])
    yield Procedure("move", "start", [
        up(*EAST), do(World.stop, 2), do(await_down, 2),
        client(page["Change a node's address"]("move")), do(World.copy, DATA_DIR, 2, 8),
        serve("holdfast serve --node-id 2 --listen 10.0.0.8:7400", 8, 2), up(*EAST)])


def _backups(page: Page) -> Iterator[Procedure]:
    take, rotate = page["Take a backup"], page["Rotate the key"]
    yield Procedure("backup", "start", [up(*EAST), *map(client, [
        take("enqueue"), take("backup key"), take("backup create"), take("verify"),
        take("token create"), rotate("backup key"), rotate("verify"),
        page["Schedule backups"]("create")])])
    find = page["Restore single queues"]
    yield Procedure("restore-queue", "backup", [
        up(*EAST), client(find("purge")), client(find("show")),
        *(do(World.copy, name, 1, 2) for name in ("monday", "backup.key")),
        client(find("restore")), await_mail])
    find = page["Test your backups"]
    yield Procedure("test-backup", "backup", [
        *(do(World.copy, name, 1, ISOLATED) for name in ("monday", "backup.key")), up(*EAST),
        *(Command(find(words), ISOLATED, 1) for words in ("restore", "serve", "health", "create"))])
    find = page["Restore a cluster"]
    restore = find("restore")
    file = re.findall(r"\S+\.hfb", restore)[0]
    yield Procedure("lost-cluster", "start", [
        up(*EAST), do(World.run, f"holdfast backup create {file} --backup-key-file {_KEY}"),
        do(World.copy, file, 1, 2), World.add_jobs, do(World.wipe, *EAST), do(World.connect_to, 1)])
    yield Procedure("restore", "lost-cluster", [
        do(configure, 1, "--listen 10.0.0.1:7400"), client(with_config(find, restore)),
        serve(find("serve"), 1, 2), up(1), client(find("queue list")), do(add_nodes, [2])],
        may_lose=True)


def _recoveries(shard: Section, majority: Section) -> Iterator[Procedure]:
    """The clusters have two shards, so shard 1 stands for the page's shard 7."""
    yield Procedure("lost-shard", "placed", [
        up(*EAST, 4), do(add_nodes, [5]), do(World.run, "holdfast cluster place 0 1,2,4 --wait"),
        do(World.run, "holdfast cluster place 1 3,4,5 --wait"), do(World.stop, 4), World.add_jobs,
        do(World.lose, 3, 5), do(World.connect_to, 1, 2)])
    yield Procedure("recover-shard", "lost-shard", [
        do(await_down, 4), client(shard("placement"), range(11)),
        *(recover(shard(words).replace("shard 7", "shard 1"), 4, 2)
          for words in ("dry-run", "unsafe")),
        serve("holdfast serve --node-id 4 --listen 10.0.0.4:7400", 4, 5), up(4)], may_lose=True)
    yield Procedure("lost-majority", "add", [
        up(*EAST, 4), do(World.stop, 2), World.add_jobs, do(World.lose, 3, 4), do(World.stop, 1),
        do(World.connect_to, 1)])
    yield Procedure("recover", "lost-majority", [
        *(recover(with_config(majority, majority(words)), 1, 2) for words in ("dry-run", "unsafe")),
        serve("holdfast serve --node-id 1 --listen 10.0.0.1:7400", 1, 2), up(1),
        client(majority("queue list")), do(World.wipe, 2), do(add_nodes, [2])], may_lose=True)
    # The operator has not made sure that the lost nodes stay stopped.
    yield Procedure("power-cut", "start", [
        up(*EAST), do(World.kill, 2, 3), do(World.stop, 1), do(World.connect_to, 1)])
    yield Procedure("majority-returns", "power-cut", [
        recover(with_config(majority, majority("unsafe")), 1, 2),
        serve("holdfast serve --node-id 1 --listen 10.0.0.1:7400", 1, 2), up(1), World.add_jobs],
        [2, 3], may_split=True)


def _returns() -> Iterator[Procedure]:
    """Old members come back with their disks, after the cluster has accepted more jobs."""
    for after, nodes in (("replace", [3]), ("remove", [4]), ("recover-shard", [3, 5]),
                         ("recover", [3, 4])):
        yield Procedure(f"return-after-{after}", after, [World.add_jobs], nodes)


def _regions(page: Page) -> Iterator[Procedure]:
    find = page["Use three regions as zones"]
    yield Procedure("zones", "", [
        *(do(launch, node, f"--zone {zone} --initial-cluster {_ZONES}")
          for node, zone in enumerate(("east", "west", "north"), 1)),
        World.log_in, up(*EAST), World.add_jobs])
    yield Procedure("grow", "zones", [
        up(*EAST), client(find("cluster set")), *(client(find(f"add {n}")) for n in (4, 5, 6)),
        *(serve(find(f"serve --node-id {node}"), node, 5) for node in (4, 5, 6)),
        client(find("placement"))])
    find = page["Add a standby"]
    yield Procedure("add-standby", "start", [
        up(*EAST), client(find("cluster add")), serve(find("serve"), 10, 11), up(10),
        client(find("status"), (0, 6))])
    yield Procedure("standbys", "add-standby", [up(*EAST), do(add_nodes, [11, 12], "--standby")])
    yield Procedure("switch-over", "standbys", [
        up(*EAST, *WEST), Command(page["Switch over"]("switchover"), 1, 10),
        do(World.connect_to, *WEST), World.add_jobs])
    find = page["Run a drill"]
    drill = functools.partial(Command, on=ISOLATED, wrong=10)
    backup = f"holdfast backup create offsite.hfb --backup-key-file {_KEY}"
    yield Procedure("copied", "add-standby", [
        up(*EAST, 10), do(World.run, backup, 10), do(World.copy, _KEY, 10, 10, "offsite.key"),
        do(World.stop, 10)])
    yield Procedure("drill", "copied", [
        do(World.run, find("cp -a"), 10), do(World.start, 10), do(World.copy, ".", 10, ISOLATED),
        up(*EAST),
        *map(drill, map(find, ("recover", "serve.*copy", "health", "queue list"))),
        do(World.stop, ISOLATED),
        *map(drill, map(find, ("restore ", "serve.*restored", "health")))])


def _failovers(page: Page) -> Iterator[Procedure]:
    find = page["Fail over"]
    as_before = serve(page["Add a standby"]("serve"), 10, 13)
    west = functools.partial(Command, on=10, wrong=11)
    # Standby 10 lacks some jobs, and standby 13 lacks more.
    yield Procedure("lost-region", "add-standby", [
        up(*EAST), do(add_nodes, [13], "--standby"), do(World.stop, 13), World.add_jobs, up(10),
        do(World.stop, 10), World.add_jobs, do(World.kill, *EAST), do(World.connect_to, 10)])
    yield Procedure("fail-over", "lost-region", [
        recover(find("dry-run"), 10, 13), recover(find("unsafe"), 10, 13), as_before,
        west(find("health")), west(find("queue list")), World.add_jobs,
        west(find("add 11")), west(find("add 12")),
        *(serve(find(f"serve --node-id {node}"), node, 13) for node in (11, 12)),
        west(find("placement")), west(find("backup create"))], [*EAST, 13], may_lose=True)
    # The region only seems lost, so the failover must be refused.
    yield Procedure("false-alarm", "copied", [
        up(*EAST), World.add_jobs, recover(find("unsafe"), 10, 1, (1,))], [10])
    find = page["Go back"]
    yield Procedure("go-back", "fail-over", [
        do(World.wipe, *EAST), up(*WEST), *(west(find(f"add {node}")) for node in EAST),
        *(serve(find(f"serve --node-id {node}"), node, 2) for node in EAST), up(*EAST),
        west(find("status"), codes=(0, 6)), Command(find("switchover"), 10, 1)])


def _bad_ends() -> Iterator[Procedure]:
    """Explicit commands cause each forbidden end, and the judge must find it."""
    for name, flag in (("token", "--auth optional"), ("tls", "--grpc-tls-mode prefer")):
        yield Procedure(f"judge-{name}", "start", [do(World.kill, 3), do(launch, 3, flag), up(3)],
                        must_end="open")
    yield Procedure("judge-twins", "start", [
        up(*EAST), do(World.run, "holdfast backup create all", 4),
        do(World.run, f"holdfast backup restore all --data-dir {DATA_DIR} --node-id 4", 4),
        do(launch, 4, "--listen 10.0.0.4:7400")], must_end="twins")
    yield Procedure("judge-loss", "start", [up(*EAST), do(World.run, "holdfast purge mail --yes")],
                    may_lose=True, must_end="loss")


def read_procedures(docs: pathlib.Path) -> dict[str, Procedure]:
    """Raises LookupError if a page lacks a command, or has one that no procedure runs."""
    members, backups, disasters, trouble = (
        read_page(docs / f"{name}.md")
        for name in ("operations", "backup", "disasters", "troubleshooting"))
    majority = trouble["After the loss of a majority"]
    found = [*_members(members), *_backups(backups), *_regions(disasters), *_failovers(disasters),
             *_recoveries(backups["Recover a shard"], majority), *_returns(), *_bad_ends()]
    for heading in _LEFT_OUT:
        del backups[heading]
    # It needs iptables and systemd, so tests/docs/production_test.py follows it.
    del members["Change all addresses at once"]
    for section in [*members.values(), *backups.values(), *disasters.values(), majority]:
        if section.unused:
            raise LookupError(f"no procedure runs {sorted(section.unused)} of {section.title}")
    return {procedure.name: procedure for procedure in found}
