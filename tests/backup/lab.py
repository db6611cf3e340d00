"""Nodes, commands and backups in one temporary folder."""

import contextlib
import json
import pathlib
import subprocess
from collections.abc import Iterator
from typing import Any

from tests.api.contract.nodes import Node
from tests.api.contract.stubs import v1
from tests.harness.cluster import member_settings
from tests.harness.process import temporary_folder
from tests.harness.wait import PATIENCE_S

COMMAND_S_MAX = 1800


def require(condition: object, message: str) -> None:
    if not condition:
        raise AssertionError(message)


class Server(Node):
    def crash(self) -> "Server":
        """Kills the node and starts it again."""
        self.kill()
        return self.start().wait_ready()

    def last_backup(self) -> int:
        """The metric of the last backup. Requires an HTTP port."""
        page = self.request("GET", "/metrics")[1]
        return int(page.partition("\nholdfast_last_backup_timestamp_seconds ")[2].split()[0])

    def call(self, method: str, **fields: Any) -> Any:
        request = getattr(v1, method + "Request")(**fields)
        return getattr(self.stubs[0], method)(request, timeout=PATIENCE_S)

    def enqueue(self, queue: str, *jobs: dict[str, Any]) -> list[int]:
        ids = [result.job_id for result in self.call("Enqueue", queue=queue, jobs=jobs).results]
        require(all(ids), "a job was refused")
        return ids

    def reserve(self, queue: str, count: int) -> list[Any]:
        return list(self.call("Reserve", queues=[queue], max_jobs=count).jobs)

    def pages(self, method: str, **fields: Any) -> Iterator[Any]:
        token = ""
        while True:
            page = self.call(method, page_size=1000, page_token=token, **fields)
            yield page
            if not (token := page.next_page_token):
                return

    def jobs(self, queue: str, state: int = v1.JOB_STATE_READY) -> list[Any]:
        pages = self.pages("ListJobs", queue=queue, state=state, view=v1.JOB_VIEW_FULL)
        return [job for page in pages for job in page.jobs]

    def contents(self, prefix: str = "", stale: bool = False) -> Iterator[bytes]:
        """All that the API shows of the queues and of their unleased jobs, in order."""
        for queues in self.pages("ListQueues", prefix=prefix, stale=stale):
            for queue in queues.queues:
                yield queue.SerializeToString(deterministic=True)
                for state in (v1.JOB_STATE_READY, v1.JOB_STATE_DELAYED, v1.JOB_STATE_BURIED):
                    for page in self.pages("ListJobs", queue=queue.name, state=state,
                                           view=v1.JOB_VIEW_FULL, stale=stale):
                        yield from (job.SerializeToString(deterministic=True) for job in page.jobs)


class Lab(contextlib.ExitStack):
    """Ends its processes and removes its folder when the context ends."""

    def __init__(self, binary: str, parent: str | None = None) -> None:
        super().__init__()
        self.binary = binary
        self.folder = pathlib.Path(self.enter_context(temporary_folder(parent)))

    def start(self, name: str, *flags: str, **options: Any) -> Server:
        """Starts a node whose data directory is `name` in the folder."""
        server = Server(self.binary, *flags, data_dir=self.folder / name, **options)
        self.callback(server.close)
        return server

    def cluster(self, count: int, *flags: str) -> list[Server]:
        servers = [self.start(f"node{number}", *flags, **settings)
                   for number, settings in enumerate(member_settings(count), 1)]
        return [server.wait_ready() for server in servers]

    def spawn(self, *words: object) -> "subprocess.Popen[bytes]":
        """Starts a command of `holdfast` in the folder."""
        process = self.enter_context(subprocess.Popen(
            [self.binary, *map(str, words)], cwd=self.folder, stdin=subprocess.PIPE,
            stdout=subprocess.PIPE, stderr=subprocess.PIPE))
        self.callback(process.kill)
        return process

    def run(self, *words: object, code: int = 0, stdin: bytes = b"") -> tuple[bytes, str]:
        """Runs a command, which must end with `code`. Returns its standard output and error."""
        process = self.spawn(*words)
        output, errors = process.communicate(stdin, COMMAND_S_MAX)
        require(process.returncode == code, f"{words}: exit {process.returncode}: {errors!r}")
        return output, errors.decode()

    def ask(self, *words: object, stdin: bytes = b"") -> Any:
        return json.loads(self.run(*words, "--format", "json", stdin=stdin)[0])

    def new_key(self, name: str) -> tuple[str, str]:
        """Writes a key file into the folder. Returns the flag that names it."""
        (self.folder / name).write_bytes(self.run("backup", "key")[0])
        return "--backup-key-file", name

    def back_up(self, server: Server, name: str, *flags: str) -> Any:
        return self.ask("backup", "create", name, "--endpoint", server.address,
                        "--timeout", PATIENCE_S, *flags)

    def stream_of(self, server: Server, *flags: object) -> bytes:
        """Returns a backup as one stream."""
        return self.run("backup", "create", "-", "--endpoint", server.address,
                        "--timeout", PATIENCE_S, *flags)[0]

    def restore(self, backup: object, name: str, *flags: str) -> Server:
        self.run("backup", "restore", backup, "--data-dir", name, *flags)
        return self.start(name).wait_ready()


def add_samples(server: Server, queue: str) -> None:
    """A queue with options, and six jobs: four ready, one delayed and one buried."""
    server.call("UpdateQueue", queue={"name": queue, "max_reserved": 7,
                                      "default_lease": {"seconds": 3600},
                                      "retry_policy": {"max_attempts": 3, "backoff_min": {}}})
    server.enqueue(queue,
                   {"body": b"first", "attributes": {"to": "Zoë"}, "dedup_key": "once"},
                   {"body": b"\x00\xff"}, {"body": b""},
                   {"body": b"urgent", "priority": 0, "ttl": {"seconds": 3000 * 86400}},
                   {"body": b"later", "delay": {"seconds": 3000 * 86400}},
                   {"body": b"broken", "buried": True})
