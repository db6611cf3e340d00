"""A cluster of RabbitMQ to measure beside ours."""

import json
import os
import pathlib
import shutil
import tempfile

from tests.bench.measured import Failed, Process, output
from tests.harness.ports import accepts, reserve_port

# Not from the PATH, where Debian has wrappers that change the user.
SCRIPTS = pathlib.Path(os.environ.get("RABBITMQ_SCRIPTS_DIR", "/usr/lib/rabbitmq/bin"))
SERVER = SCRIPTS / "rabbitmq-server"
CONTROL = SCRIPTS / "rabbitmqctl"
WARM_UP_JOBS = 2000


class RabbitMq:
    """Nodes on loopback with a name service of their own, until the context ends."""

    def __init__(self, load, folder, nodes=3):
        if not SERVER.exists():
            raise Failed("RabbitMQ is not there: as root, apt-get install rabbitmq-server")
        self._load = load
        self._folder = pathlib.Path(tempfile.mkdtemp(prefix="rabbitmq", dir=folder))
        self._names = [f"holdfast-bench-{node}@localhost" for node in range(1, nodes + 1)]
        self._ports = [reserve_port() for _ in self._names]
        self._processes = []
        (self._folder / "plugins").write_text("[].\n")
        # A new node joins the nodes of this list that are running.
        (self._folder / "joining.conf").write_text(
            "cluster_formation.peer_discovery_backend = classic_config\n" + "".join(
                f"cluster_formation.classic_config.nodes.{number} = {name}\n"
                for number, name in enumerate(self._names, start=1)))
        self._environment = {
            "HOME": str(self._folder), "ERL_EPMD_PORT": str(reserve_port()),
            "ERL_EPMD_ADDRESS": "127.0.0.1", "RABBITMQ_NODE_IP_ADDRESS": "127.0.0.1",
            "RABBITMQ_SERVER_START_ARGS": "-start_epmd false",
            "RABBITMQ_MNESIA_BASE": str(self._folder / "data"),
            "RABBITMQ_LOG_BASE": str(self._folder / "log"),
            "RABBITMQ_ENABLED_PLUGINS_FILE": str(self._folder / "plugins")}

    def __enter__(self):
        try:
            self._start("names", ["epmd"], {})
            first, *others = zip(self._names, self._ports)
            self._start_nodes([first], {})
            if others:
                self._start_nodes(others, {"RABBITMQ_CONFIG_FILE": f"{self._folder}/joining.conf"})
                self._control(self._names[0], "await_online_nodes", len(self._names))
            # Erlang loads and compiles each module at its first use.
            for measurement in ("publish", "drain"):
                self.measure(measurement, "--jobs", WARM_UP_JOBS, "--seconds", 0)
        except BaseException:
            self.__exit__()
            raise
        return self

    def __exit__(self, *_):
        for process in reversed(self._processes):
            process.kill()
        shutil.rmtree(self._folder, ignore_errors=True)

    def measure(self, measurement, *arguments):
        """What amqp_load prints, of the node that leads the queue."""
        return json.loads(output(self._load, measurement, "--port", self._ports[0], *arguments))

    def _start_nodes(self, nodes, environment):
        """Starts each (name, port), and waits until all accept clients."""
        started = {port: self._start(name, [SERVER], {
            "RABBITMQ_NODENAME": name, "RABBITMQ_NODE_PORT": str(port),
            "RABBITMQ_DIST_PORT": str(reserve_port()), **environment}) for name, port in nodes}
        for port, process in started.items():
            process.wait_until(lambda port=port: accepts(f"127.0.0.1:{port}"), pause_s=0.1)

    def _start(self, name, command, environment):
        process = Process(command, self._folder / f"output-{name}",
                          {**self._environment, **environment})
        self._processes.append(process)
        return process

    def _control(self, name, *command):
        return output(CONTROL, "-n", name, *command, environment=self._environment)
