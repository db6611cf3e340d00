"""Three nodes on loopback that can be killed, silenced and started again."""

import os
import signal

from tests.harness import cluster
from tests.harness.ports import reserve_port
from tests.harness.wait import PATIENCE_S


def free_ports(count):
    return [reserve_port() for _ in range(count)]


class Cluster(cluster.Cluster):
    """Runs while the context lasts. Nodes have the numbers 0 to 2.

    tls, auth: the nodes require TLS or tokens. `environment` has an admin's variables.
    """

    def __init__(self, binary, nodes=3, tls=False, auth=False):
        super().__init__(binary, nodes, tls=tls, auth="required" if auth else None)
        self._auth = auth
        self.environment = {**os.environ, **self[0].client_env, "HOLDFAST_ENDPOINT": self.endpoints}

    def wait_ready(self, timeout_s=PATIENCE_S):
        super().wait_ready(timeout_s)
        if self._auth and not self[0].client_env.get("HOLDFAST_TOKEN"):
            token = self.create_token("root", "admin", "--data-dir", self[0].data)
            for variables in (self.environment, *(node.client_env for node in self)):
                variables["HOLDFAST_TOKEN"] = token
        self.ask("health", "--cluster", "--wait", f"{timeout_s}s")
        return self

    def start(self, node):
        """Starts a node that does not run, with the data that it had."""
        self[node].start()

    def kill(self, node):
        self[node].kill()

    def stop(self, node):
        """As an operator does: the node drains first."""
        self[node].stop()

    def silence(self, node):
        self[node].signal(signal.SIGSTOP)

    def wake(self, node):
        self[node].signal(signal.SIGCONT)

    def ask(self, *arguments):
        """Runs a command of `holdfast` and returns what it answers as JSON."""
        answer = self[0].ask(*arguments, env=self.environment)
        return {} if answer is None else answer

    def create_token(self, name, allow, *flags):
        command = ("token", "create", name, "--allow", allow, *flags)
        return self[0].cli(*command, env=self.environment).stdout.strip()

    def await_serving(self, node):
        """Waits until a node has caught up with the others."""
        self[node].wait_ready()
