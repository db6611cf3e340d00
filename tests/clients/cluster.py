"""Three nodes on loopback that can be killed, silenced and started again."""

import json
import os
import pathlib
import signal
import socket
import subprocess
import tempfile

START_S = 60


def free_ports(count):
    probes = [socket.socket() for _ in range(count)]
    for probe in probes:
        probe.bind(("127.0.0.1", 0))
    ports = [probe.getsockname()[1] for probe in probes]
    for probe in probes:
        probe.close()
    return ports


class Cluster:
    """Runs while the context lasts. Nodes have the numbers 0 to 2.

    tls, auth: a single node requires TLS or tokens. `environment` has an admin's variables.
    """

    def __init__(self, binary, nodes=3, tls=False, auth=False):
        self._binary = os.path.abspath(binary)
        self._folder = tempfile.TemporaryDirectory(prefix="holdfast-clients-",
                                                   dir=os.environ.get("TEST_TMPDIR"))
        self._ports = free_ports(nodes)
        self._processes = [None] * nodes
        self.endpoints = ",".join(f"127.0.0.1:{port}" for port in self._ports)
        self.environment = {**os.environ, "HOLDFAST_ENDPOINT": self.endpoints}
        self._auth = auth
        self._flags = ["--auth", "required"] if auth else []
        if tls:
            certificates = os.path.join(self._folder.name, "tls")
            self._holdfast(self.endpoints, "cert", "create", "--dir", certificates)
            self._flags += ["--tls-dir", certificates]
            self.environment["HOLDFAST_CA"] = os.path.join(certificates, "ca.pem")

    def __enter__(self):
        try:
            for node in range(len(self._ports)):
                self.start(node)
            for node in range(len(self._ports)):
                self.await_serving(node)
            if self._auth:
                data = os.path.join(self._folder.name, "1")
                token = self.create_token("root", "admin", "--data-dir", data)
                self.environment["HOLDFAST_TOKEN"] = token
            self._holdfast(self.endpoints, "health", "--cluster", "--wait", f"{START_S}s")
        except BaseException:
            self.__exit__()
            raise
        return self

    def __exit__(self, *_):
        for process in self._processes:
            if process is not None:
                process.kill()  # a stopped process, too
                process.wait()
        self._folder.cleanup()

    def start(self, node):
        """Starts a node that does not run, with the data that it had."""
        members = ",".join(f"{i}=127.0.0.1:{port}" for i, port in enumerate(self._ports, 1))
        folder = pathlib.Path(self._folder.name, str(node + 1))
        command = [self._binary, "serve", "--data-dir", str(folder), "--node-id", str(node + 1),
                   "--listen", f"127.0.0.1:{self._ports[node]}", "--listen-beanstalk", "none"]
        if len(self._ports) > 1:
            command += ["--initial-cluster", members]
        with folder.with_suffix(".log").open("ab") as log:
            self._processes[node] = subprocess.Popen(command + self._flags, stdout=log, stderr=log)

    def kill(self, node):
        self._processes[node].kill()
        self._processes[node].wait()

    def stop(self, node):
        """As an operator does: the node drains first."""
        self._processes[node].terminate()
        self._processes[node].wait(START_S)

    def silence(self, node):
        self._processes[node].send_signal(signal.SIGSTOP)

    def wake(self, node):
        self._processes[node].send_signal(signal.SIGCONT)

    def ask(self, *arguments):
        """Runs a command of `holdfast` and returns what it answers as JSON."""
        answer = self._holdfast(self.endpoints, "--format", "json", *arguments)
        return json.loads(answer) if answer.strip() else {}

    def create_token(self, name, allow, *flags):
        command = ("token", "create", name, "--allow", allow, *flags)
        return self._holdfast(self.endpoints, *command).strip()

    def _holdfast(self, endpoint, *arguments):
        answer = subprocess.run([self._binary, "--endpoint", endpoint, *arguments],
                                stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True,
                                timeout=2 * START_S, check=False, env=self.environment)
        if answer.returncode:
            raise RuntimeError(f"holdfast {' '.join(arguments)}: {answer.stdout}{answer.stderr}")
        return answer.stdout

    def await_serving(self, node):
        """Waits until a node has caught up with the others."""
        self._holdfast(f"127.0.0.1:{self._ports[node]}", "health", "--wait", f"{START_S}s")
