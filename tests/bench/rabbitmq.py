"""One node of RabbitMQ to measure beside ours."""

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
WARM_UP_JOBS = 2000


class RabbitMq:
    """A node on loopback with its own name service, until the context ends."""

    def __init__(self, load, folder):
        if not SERVER.exists():
            raise Failed("RabbitMQ is not there: as root, apt-get install rabbitmq-server")
        self._load = load
        self._folder = pathlib.Path(tempfile.mkdtemp(prefix="rabbitmq", dir=folder))
        self._port = reserve_port()
        self._processes = []
        (self._folder / "plugins").write_text("[].\n")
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
            node = self._start("node", [SERVER], {
                "RABBITMQ_NODENAME": "holdfast-bench@localhost",
                "RABBITMQ_NODE_PORT": str(self._port), "RABBITMQ_DIST_PORT": str(reserve_port())})
            node.wait_until(lambda: accepts(f"127.0.0.1:{self._port}"), pause_s=0.1)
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
        """Returns what amqp_load prints."""
        return json.loads(output(self._load, measurement, "--port", self._port, *arguments))

    def _start(self, name, command, environment):
        process = Process(command, self._folder / f"output-{name}",
                          {**self._environment, **environment})
        self._processes.append(process)
        return process
