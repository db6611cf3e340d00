"""The machines of one run, their servers, and the jobs that the cluster has acknowledged."""

import dataclasses
import itertools
import json
import os
import pathlib
import re
import shutil
import signal
import time
from collections.abc import Callable
from typing import Any

from tests.harness.process import ProcessFailed, run
from tests.harness.wait import PATIENCE_S, wait_until
from tests.mistakes.machine import ISOLATED, Machine, create_network, host_of
from tests.mistakes.program import Program, is_server

SHARDS = 2
QUEUES = ("sms", "mail")  # one in each shard
DATA_DIR = "/var/lib/holdfast"
_LOST_DIR = "/var/lib/lost"
CERTS = "/etc/holdfast/certs"
_CERTIFIED = range(1, 14)
_OTHER_HOSTS = {2: ",10.1.0.2,10.0.0.8", 3: ",10.2.0.3,10.0.0.7"}


@dataclasses.dataclass
class Notes:
    """What a run passes on to those that begin where it ended."""

    token: str = ""
    endpoints: list[int] = dataclasses.field(default_factory=lambda: [1, 2, 3])
    jobs: dict[str, Any] = dataclasses.field(default_factory=dict)  # by their bodies
    starts: dict[str, str] = dataclasses.field(default_factory=dict)  # each machine's usual line
    running: list[int] = dataclasses.field(default_factory=list)


class World:
    """Methods raise the harness's Failed if they cannot do their work within `patience_s`."""

    def __init__(self, binary: str, folder: pathlib.Path, saved: pathlib.Path | None) -> None:
        self.patience_s: float = PATIENCE_S
        self.programs: list[Program] = []
        self.notes = Notes()
        self._folder, self._disks = folder, folder / "disks"
        self._machines: dict[int, Machine] = {}
        self._begin = time.monotonic()
        create_network()
        (folder / "bin").mkdir()
        (folder / "bin/holdfast").symlink_to(binary)
        if saved is None:
            self._create_secrets(binary)
            return
        # With their old times, the directories would count as the copies of a drill.
        run("cp", "-r", "--preserve=mode", "--sparse=always", saved / "disks", self._disks)
        self.notes = Notes(**json.loads((saved / "notes.json").read_text()))
        self.start(*self.notes.running)

    def __getitem__(self, number: int) -> Machine:
        if number not in self._machines:
            self._machines[number] = machine = Machine(number, self._disks / str(number))
            shutil.copytree(self._disks / "secrets", machine.path("/etc/holdfast"),
                            dirs_exist_ok=True)
        return self._machines[number]

    def save(self) -> None:
        self.notes.running = [server.number for server in self.servers()]
        self.kill(*self.notes.running)
        (self._folder / "notes.json").write_text(json.dumps(dataclasses.asdict(self.notes)))

    def say(self, text: str) -> None:
        print(f"{time.monotonic() - self._begin:5.1f} {text.rstrip()}", flush=True)

    def servers(self, *numbers: int) -> list[Program]:
        """Those that run on the machines, or on any."""
        return [one for one in self.programs if is_server(one.line) and one.running()
                and (not numbers or one.number in numbers)]

    def type(self, line: str, number: int, *, endpoint: str = "",
             is_traced: bool = False) -> Program:
        """Starts a line. The shell has the cluster's addresses and credentials, unless isolated."""
        env = {"PATH": f"{self._folder}/bin:{os.environ['PATH']}", "HOLDFAST_LOOPS": "1",
               "HOLDFAST_SHARDS": str(SHARDS), "HOLDFAST_MIN_FREE_BYTES": "64MiB"}
        if number != ISOLATED and not is_server(line):
            usual = ",".join(f"{host_of(node)}:7400" for node in self.notes.endpoints)
            env |= {"HOLDFAST_ENDPOINT": endpoint or usual,
                    "HOLDFAST_CA": f"{CERTS}/ca.pem", "HOLDFAST_TOKEN": self.notes.token}
        self.say(f"machine {number}$ {line}")
        folder = self._folder / f"programs/{len(self.programs)}-on-{number}"
        self.programs.append(Program(line, number, self[number], folder, env, is_traced=is_traced))
        return self.programs[-1]

    def run(self, line: str, number: int = 0) -> str:
        """Runs a line that must succeed, and returns its output."""
        with self.type(line, number or self.notes.endpoints[0]) as program:
            if program.wait(self.patience_s) != 0:
                raise ProcessFailed(f"{line}: {program.output()}")
            return program.output()

    def install(self, line: str, number: int) -> None:
        """Makes a line the machine's usual start, and writes its configuration file."""
        self.notes.starts[str(number)] = line
        if "--config" not in line:
            self[number].path("/etc/holdfast/holdfast.conf").write_text("".join(
                f"{key} = {value}\n" for key, value in re.findall(r"--(\S+) (\S+)", line)))

    def start(self, *numbers: int) -> None:
        """Starts the machines' nodes as usual, unless they run."""
        for number in numbers:
            if not self.servers(number):
                self.type(self.notes.starts[str(number)], number)

    def stop(self, *numbers: int, how: int = signal.SIGTERM) -> None:
        servers = [one for one in self.servers() if one.number in numbers]
        for server in servers:
            self.say(f"machine {server.number}: {signal.Signals(how).name}")
            server.signal(how)
        for server in servers:
            server.wait()

    def kill(self, *numbers: int) -> None:
        self.stop(*numbers, how=signal.SIGKILL)

    def wipe(self, *numbers: int) -> None:
        self.kill(*numbers)
        for number in numbers:
            shutil.rmtree(self[number].path(DATA_DIR), ignore_errors=True)

    def lose(self, *numbers: int) -> None:
        """Like wipe, but bring_back can return the disks."""
        self.kill(*numbers)
        for number in numbers:
            self[number].path(DATA_DIR).rename(self[number].path(_LOST_DIR))

    def bring_back(self, *numbers: int) -> None:
        """Starts the machines as usual, with the disks that they seemed to have lost."""
        for number in numbers:
            if self[number].path(_LOST_DIR).exists() and not self.servers(number):
                self.wipe(number)
                self[number].path(_LOST_DIR).rename(self[number].path(DATA_DIR))
        self.start(*numbers)

    def copy(self, path: str, source: int, target: int, target_path: str = "") -> None:
        run("cp", "-aT", "--sparse=always", self[source].path(path),
            self[target].path(target_path or path))

    def connect_to(self, *numbers: int) -> None:
        self.notes.endpoints = list(numbers)

    def log_in(self) -> None:
        """Creates the first token."""
        if not self.notes.token:
            self.run("holdfast health --wait 5m")
            self.run(f"holdfast token create admin --data-dir {DATA_DIR} > admin.token", 1)
            self.notes.token = self[1].path("admin.token").read_text().strip()

    def ask(self, method: str, request: object, until: Callable[[Any], object] = bool) -> Any:
        """Calls the endpoints in turn, until a response fits."""
        turns = itertools.cycle(self.notes.endpoints)

        def attempt() -> Any:
            responses = [server.call(method, request, self.notes.token)[1]
                         for server in self.servers(next(turns))]
            return next((one for one in responses if one and until(one)), None)

        return wait_until(attempt, method, timeout_s=self.patience_s, pause_s=0.4)

    def add_jobs(self) -> None:
        for queue in QUEUES:
            body = os.urandom(8).hex()
            added = self.ask("Holdfast/Enqueue",
                             {"queue": queue, "jobs": [{"text": body}], "request_id": body})
            self.notes.jobs[body] = self.ask(
                "Holdfast/Peek", {"job_id": added["results"][0]["job_id"]})["job"]
        assert len({int(job["id"]) % SHARDS for job in self.notes.jobs.values()}) == SHARDS

    def await_members(self, *nodes: int) -> None:
        """Waits until the nodes have caught up, and are voters or protected standbys."""
        def is_ready(member: Any) -> bool:
            replicas = member.get("status", {}).get("replicas", [{"lag": 1}])
            return not any(int(replica.get("lag", 0)) for replica in replicas) and bool(
                "voter" in member["state"].lower() or member.get("standby", {}).get("is_protected"))

        self.ask("Cluster/GetCluster", {}, lambda view: all(map(int, view["leaders"])) and {
            int(member["node_id"]) for member in view["members"] if is_ready(member)} >= {*nodes})

    def _create_secrets(self, binary: str) -> None:
        """Every machine gets all certificates, so that a missing one hides no mistake."""
        secrets = self._disks / "secrets"
        secrets.mkdir(parents=True)
        run(binary, "cert", "create", "--dir", secrets / "certs", *(
            f"--node={node}={host_of(node)}{_OTHER_HOSTS.get(node, '')}" for node in _CERTIFIED))
        (secrets / "backup.key").touch(0o600)
        (secrets / "backup.key").write_text(run(binary, "backup", "key").stdout)
