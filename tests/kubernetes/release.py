"""The release "holdfast", and the steps that docs/kubernetes.md gives its operator."""

import base64
import json
import re
import sys
from typing import Any

from holdfast_queue import Client

from tests.harness.process import run
from tests.harness.wait import Failed, wait_until
from tests.kubernetes.chart import CHART, Object
from tests.kubernetes.control_plane import CORE, NAMESPACE, ControlPlane
from tests.kubernetes.kubelet import Kubelet
from tests.kubernetes.pod import Pod

NODES = "app.kubernetes.io/name=holdfast"
WAIT = ("--wait", "--wait-for-jobs")
_PATIENCE_S = 300


def operate(*command: object, **options: Any) -> str:
    """Shows and runs a command of helm or kubectl. Returns all its output."""
    print("$", *command, file=sys.stderr, flush=True)
    done = run(*command, timeout_s=_PATIENCE_S + 30, **options)
    return done.stdout + done.stderr


class Release:
    def __init__(self, plane: ControlPlane, kubelet: Kubelet) -> None:
        self._plane, self._kubelet = plane, kubelet

    def install(self, *values: str, chart: str = CHART, **options: Any) -> str:
        return operate("helm", "install", "holdfast", chart, *WAIT, "--set",
                       ",".join(["auth.tokens.app={enqueue:*,work:*}", *values]), **options)

    def upgrade(self, value: str, wait: tuple[str, ...] = WAIT, **options: Any) -> str:
        return operate("helm", "upgrade", "holdfast", CHART, "--reuse-values", "--set", value,
                       *wait, **options)

    def destroy(self) -> None:
        """Leaves only the backups and the Secrets."""
        operate("helm", "uninstall", "holdfast", "--ignore-not-found")
        operate("kubectl", "delete", "jobs", "--all")
        operate("kubectl", "delete", "pvc", "-l", NODES)

    def back_up(self) -> str:
        """Runs the CronJob now, and returns the name of its file."""
        operate("kubectl", "delete", "job/now", "--ignore-not-found")
        operate("kubectl", "create", "job", "now", "--from=cronjob/holdfast-backup")
        operate("kubectl", "wait", "--for=condition=Complete", "job/now", "--timeout=5m")
        return str(re.findall(r"holdfast-\w+\.hfb", self._kubelet.pods("now")[-1].log())[0])

    def pod(self, node: int) -> Pod:
        return [pod for pod in self._kubelet.pods() if pod.name == f"holdfast-{node}"][-1]

    def cli(self, *arguments: str) -> str:
        return run(*self.pod(1).command(*arguments)).stdout

    def await_ready(self, count: int) -> None:
        """Waits until exactly `count` pods are ready."""
        operate("kubectl", "wait", "statefulset/holdfast", f"--timeout={_PATIENCE_S}s",
                f"--for=jsonpath={{.status.readyReplicas}}={count}")

    def await_rollout(self) -> None:
        operate("kubectl", "rollout", "status", "statefulset/holdfast", f"--timeout={_PATIENCE_S}s")

    def settled(self, count: int) -> list[Object]:
        """Waits until exactly `count` nodes share the shards in three replicas. Returns them."""
        def nodes() -> list[Object]:
            view = json.loads(self.cli("cluster", "placement", "--format=json"))
            working = [node["up"] and node["replicas"] > 0 for node in view["nodes"]]
            if view["settled"] and working == [True] * count and view["settings"]["replicas"] == 3:
                return list(view["nodes"])
            raise Failed(view["nodes"])

        return wait_until(nodes, ignore=Failed, pause_s=3, timeout_s=_PATIENCE_S)

    def secret(self, name: str, key: str) -> str:
        data = self._plane.call("GET", f"{CORE}/secrets/{name}")["data"]
        return base64.b64decode(data[key]).decode()

    def client(self, ca: str) -> Client:
        """An application's client, which knows only the Service."""
        return Client(f"holdfast.{NAMESPACE}.svc:7400", tls={"ca": ca.encode()},
                      token=self.secret("holdfast-tokens", "app.token"))
