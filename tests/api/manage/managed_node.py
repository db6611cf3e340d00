"""A node with shortcuts for the Manage service, the command line and failed jobs."""

import base64
import json
import pathlib
import subprocess
import unittest
from collections.abc import Iterable
from typing import Any

from tests.api.http.http_node import HOLDFAST, JSON, Node
from tests.harness.cluster import member_settings
from tests.harness.node import ACCEPT_OPEN_NODE
from tests.harness.process import temporary_folder
from tests.harness.wait import PATIENCE_S, wait_until

BURIED = "JOB_STATE_BURIED"
READY = "JOB_STATE_READY"
# As a version with feature level 5 wrote it.
_IDENTITY_OF_LEVEL_5 = {
    "checksum": "d35f079ca20d5804", "cluster_id": "dfe14e2afaff904bb6d9af52b790c345",
    "disk_id": "58cef4d0619e2275", "feature_level": 5, "format": 4, "incarnation": 1,
    "initial_feature_level": 5, "node_id": 1, "shards": 4,
    "initial_members": [{"address": "", "disk_id": "58cef4d0619e2275", "node_id": 1}]}


def encode(text: object) -> str:
    return base64.b64encode(str(text).encode()).decode()


def ids_of(jobs: Iterable[Any]) -> list[str]:
    return [job["id"] for job in jobs]


class ManagedNode(Node):
    def post(self, method: str, status: int, **fields: Any) -> Any:
        actual, text = self.request("POST", f"/v1/{method}", json.dumps(fields).encode(), JSON)
        self._test.assertEqual(actual, status, text)
        return json.loads(text)

    def manage(self, method: str, **fields: Any) -> Any:
        return self.post(f"Manage/{method}", 200, **fields)

    def client_line(self, *arguments: str) -> list[str]:
        return [HOLDFAST, "--endpoint", self.ports()["grpc"], *arguments]

    def run(self, line: str, code: int = 0, stdin: int = subprocess.DEVNULL, **env: str) -> str:
        """Runs a client command. Returns its output, or its errors if it is expected to fail."""
        env = ACCEPT_OPEN_NODE | env
        result = subprocess.run(self.client_line(*line.split()), stdin=stdin, env=env, text=True,
                                capture_output=True, timeout=PATIENCE_S, check=False)
        self._test.assertEqual(result.returncode, code, f"{line}: {result.stdout}{result.stderr}")
        return result.stderr if code else result.stdout

    def run_json(self, line: str, **env: Any) -> Any:
        return json.loads(self.run(f"--format json {line}", **env))

    def bury_ready(self, queue: str, message: str = "") -> list[str]:
        jobs = self.call("Reserve", queues=[queue], max_jobs=1000)["jobs"]
        self.call("Bury", leases=[job["lease"] for job in jobs], failure={"message": message})
        return ids_of(jobs)

    def add_failed(self, queue: str, count: int, message: str = "", **job: Any) -> list[str]:
        self.call("Enqueue", queue=queue, jobs=[{"body": encode(i), **job} for i in range(count)])
        return self.bury_ready(queue, message)

    def jobs(self, queue: str, state: str = BURIED, **fields: Any) -> list[Any]:
        """Reads all pages."""
        jobs: list[Any] = []
        for _ in range(1000):
            page = self.call("ListJobs", queue=queue, state=state, **fields)
            jobs += page["jobs"]
            fields["page_token"] = page["next_page_token"]
            if not fields["page_token"]:
                return jobs
        raise AssertionError("the list does not end")

    def start_task(self, action: str, queue: str, **spec: Any) -> str:
        spec = {"action": f"TASK_ACTION_{action}", "queue": queue, "state": BURIED, **spec}
        return str(self.manage("StartTask", spec=spec)["id"])

    def task(self, task: str) -> Any:
        return self.manage("GetTask", id=task)

    def await_task(self, task: str) -> int:
        """Returns how many jobs it changed."""
        wait_until(lambda: "end_time" in self.task(task))
        self._test.assertEqual(self.task(task)["state"], "TASK_STATE_DONE")
        return int(self.task(task)["changed_jobs"])


def start_node(test: unittest.TestCase, **settings: Any) -> ManagedNode:
    return ManagedNode(test, **settings).wait_ready()


def start_level_9(test: unittest.TestCase) -> ManagedNode:
    """An empty node that has not been upgraded. It raises its old data only to level 9."""
    data = pathlib.Path(test.enterContext(temporary_folder()))
    (data / "identity.json").write_text(json.dumps(_IDENTITY_OF_LEVEL_5), encoding="utf-8")
    return start_node(test, data_dir=data, shards=4)


def start_cluster(test: unittest.TestCase) -> list[ManagedNode]:
    nodes = [ManagedNode(test, **settings) for settings in member_settings(3)]
    return [node.wait_ready() for node in nodes]
