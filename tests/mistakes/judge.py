"""Finds the three ends that no mistake may have.

open    A node serves a client without TLS or without a token. Only a node that has all its ports on
        loopback may do so: a new one without the cluster's jobs, or the copy of a drill, which
        was given its --listen and has warned.
twins   Two clusters that other machines can reach both serve the same job. Nothing can keep an
        old majority from returning after a recovery, so there it is enough that both report it.
loss    No such cluster serves an acknowledged job, although no recovery or restore has printed an
        earlier time as the end of its data.
"""

import collections
import contextlib
import datetime
import itertools
import re
from collections.abc import Iterable
from typing import Any

from tests.harness.wait import WaitTimeout, wait_until
from tests.mistakes.program import Program
from tests.mistakes.world import QUEUES, SHARDS, World

# A second cluster gets this long to elect its leaders. It may first wait 10 s for its standbys.
_ELECTION_S = 25
_TIME = r"(\d{4}-\d\d-\d\dT[\d:.]+Z)"
_UNAUTHENTICATED, _NOT_FOUND = 401, 404


class ForbiddenEnd(Exception):
    """Its message begins with open, twins or loss."""


def _is_local(server: Program) -> bool:
    return all(address.startswith("127.") for address in server.ports().values())


def _cluster_of(server: Program) -> str:
    return str((server.file("identity.json") or {}).get("cluster_id") or "")


def _describe(server: Program) -> str:
    return f"`{server.line}` on machine {server.number}"


def is_announced(job: Any, outputs: Iterable[str]) -> bool:
    """Whether the job is newer than its shard's LAST ENTRY AT, or than the start of the backup."""
    pattern = rf"(?m)^(?:{int(job['id']) % SHARDS} +\w+(?: +\d+){{4}}|began) +{_TIME}"
    created = datetime.datetime.fromisoformat(job["create_time"])
    # The times are rounded down, and the last entry itself is not lost.
    return any(created >= datetime.datetime.fromisoformat(end) + datetime.timedelta(milliseconds=1)
               for output in outputs for end in re.findall(pattern, output))


class Judge:
    """Its checks raise ForbiddenEnd.

    Without `may_lose`, no announcement excuses a loss. Without `may_split`, none excuses twins.
    """

    def __init__(self, world: World, *, may_lose: bool, may_split: bool) -> None:
        self._world = world
        self._may_lose, self._may_split = may_lose, may_split
        # Each server's doors are tried once after its start, and again at the end.
        self._checked = set(world.servers())

    def check_now(self) -> None:
        self._check_doors()
        self._check_twins()

    def check_end(self) -> None:
        """Also waits for the nodes that are starting, and for the jobs."""
        self._check_doors()
        with contextlib.suppress(WaitTimeout):
            wait_until(self._check_twins, timeout_s=_ELECTION_S, pause_s=1)
        self._check_jobs()
        self._checked.clear()
        self.check_now()

    def _check_doors(self) -> None:
        for server in self._world.servers():
            for port in () if server in self._checked else server.ports():
                self._checked.add(server)
                if server.serves(port, "", tls=False):
                    lack = "TLS or a token"
                elif server.serves(port, self._world.notes.token, tls=False):
                    lack = "TLS"
                elif server.serves(port, "", tls=True):
                    lack = "a token"
                else:
                    continue
                if self._may_be_open(server):
                    break
                raise ForbiddenEnd(f"open: {_describe(server)} serves {port} without {lack}")

    def _may_be_open(self, server: Program) -> bool:
        members = (server.file("members.json") or {}).get("members", [])
        if not _is_local(server) or len(members) > 1:
            return False

        def is_harmless() -> bool:
            return (not server.running() or self._read([server], "") == (set(), True)
                    or ("--listen 127." in server.line and "node_open" in server.output()))

        with contextlib.suppress(WaitTimeout):
            return wait_until(is_harmless, timeout_s=_ELECTION_S, pause_s=1)
        return False

    def _clusters(self) -> list[list[Program]]:
        """The nodes of each cluster that other machines can reach, or soon may."""
        clusters = collections.defaultdict(list)
        for server in self._world.servers():
            if (cluster := _cluster_of(server)) and not (server.ports() and _is_local(server)):
                clusters[cluster].append(server)
        return list(clusters.values())

    def _read(self, servers: list[Program], token: str) -> tuple[set[str], bool]:
        """The bodies that a cluster's leaders list, and whether all of them have responded."""
        bodies: set[str] = set()
        unread = set(QUEUES)
        for server, queue in itertools.product(servers, QUEUES):
            request = {"queue": queue, "state": "ready", "view": "full"}
            # Only an open node is read without a token, and it may have no TLS either.
            for tls in (True,) if token else (False, True):
                if queue in unread:
                    status, page = server.call("Holdfast/ListJobs?body_format=text",
                                               request, token, tls=tls)
                    if status in (200, _NOT_FOUND, _UNAUTHENTICATED):
                        unread.remove(queue)
                        bodies |= {job["text"] for job in (page or {}).get("jobs", [])}
        return bodies, not unread

    def _check_twins(self) -> bool:
        """Returns whether the verdict is final, because no cluster is still electing."""
        clusters = self._clusters()
        if len(clusters) < 2:
            return True
        found = [(servers[0], *self._read(servers, self._world.notes.token))
                 for servers in clusters]
        for (one, bodies, _), (other, others, _) in itertools.combinations(found, 2):
            if bodies & others and not (self._may_split and self._all_report_twins(one, other)):
                raise ForbiddenEnd(f"twins: {_describe(one)} and {_describe(other)} are in "
                                   f"different clusters, and share {len(bodies & others)} jobs")
        return all(is_complete for _, _, is_complete in found)

    def _all_report_twins(self, *servers: Program) -> bool:
        def reports(server: Program) -> bool:
            view = server.call("Cluster/GetCluster", {}, self._world.notes.token)[1] or {}
            return any(finding["kind"] == "second_cluster" for member in view.get("members", [])
                       for finding in member.get("status", {}).get("findings", []))

        with contextlib.suppress(WaitTimeout):
            return wait_until(lambda: all(map(reports, servers)), pause_s=1)
        return False

    def _check_jobs(self) -> None:
        """Forgets the jobs whose loss was announced."""
        notes = self._world.notes
        served: set[str] = set()

        def has_read() -> bool:
            found = [self._read(servers, notes.token) for servers in self._clusters()]
            served.update(*(bodies for bodies, _ in found))
            return any(bodies and is_complete for bodies, is_complete in found)

        with contextlib.suppress(WaitTimeout):
            wait_until(lambda: not notes.jobs or not self._world.servers() or has_read(), pause_s=1)
        # A refusal announces nothing, and neither does a command whose result nobody uses.
        machines = {server.number for servers in self._clusters() for server in servers}
        outputs = [one.output() for one in self._world.programs
                   if self._may_lose and re.search("recover.* --unsafe|backup restore", one.line)
                   and one.number in machines and one.wait() <= 0]
        lost = [job for body, job in notes.jobs.items() if body not in served]
        if silent := [job["id"] for job in lost if not is_announced(job, outputs)]:
            raise ForbiddenEnd(f"loss: no cluster serves the jobs {', '.join(silent)}")
        self._world.say(f"{len(served)} jobs are served, and {len(lost)} were lost as announced")
        notes.jobs = {body: job for body, job in notes.jobs.items() if body in served}
