"""Three nodes of each system. Each setting that is not a default is here, or in go/."""

import contextlib
import json
import os
import pathlib
import secrets
import signal
import urllib.request
from typing import NamedTuple

from tests.bench.replicated_load.sync_delay import die_with_parent
from tests.harness.ports import accepts
from tests.harness.process import Process, run
from tests.harness.wait import Failed, wait_until

_NODES = range(3)
# The run has its own network, so these ports are free.
ADDRESSES, _PEERS, _MONITORS = ([f"127.0.0.1:{first + n}" for n in _NODES]
                                for first in (21000, 22000, 23000))


class Site(NamedTuple):
    holdfast: pathlib.Path
    cache: pathlib.Path
    certificates: pathlib.Path | None  # from `holdfast cert create`; None: no TLS


class Cluster:
    """Keeps its data in `folder`. `stack` stops its processes."""

    server: str  # its name in install.py
    client: str  # its name in the load program
    warm_up_s = 4.0
    plays: tuple[str, ...] = ()  # its only scenarios; empty: all

    def __init__(self, site: Site, folder: pathlib.Path, stack: contextlib.ExitStack) -> None:
        self.site, self.folder, self._stack = site, folder, stack
        self.home = site.cache / self.server
        self.nodes: list[Process] = []

    def start(self) -> None:
        for n in _NODES:
            self.nodes.append(self._start_node(n))
        self._await_health()

    def heal(self, node: Process) -> None:
        """Thaws or restarts the node, and waits until the cluster can bear the next fault."""
        if node.running():
            node.signal(signal.SIGCONT)
        else:
            node.start()
        self._await_health()

    def _start_node(self, n: int) -> Process:
        raise NotImplementedError

    def _is_healthy(self) -> bool:
        return True

    def _await_health(self) -> None:
        wait_until(lambda: (not all(node.running() for node in self.nodes)
                            or (all(map(accepts, ADDRESSES)) and self._is_healthy())),
                   "a healthy cluster", ignore=(Failed, OSError), pause_s=0.2)
        check_running(self.nodes)

    def _spawn(self, name: object, *command: object, env: dict[str, str] | None = None) -> Process:
        return self._stack.enter_context(Process(
            command, folder=self.folder / f"log-{name}", env=env, cwd=self.folder,
            start_new_session=True, preexec_fn=die_with_parent))

    def _write(self, name: str, *lines: str) -> pathlib.Path:
        (path := self.folder / name).write_text("".join(f"{line}\n" for line in lines))
        return path

    def _tls_files(self, n: int) -> list[str]:
        """The CA, and the node's certificate and key."""
        return [f"{self.site.certificates}/{name}"
                for name in ("ca.pem", f"node-{n + 1}.pem", f"node-{n + 1}.key")]


def check_running(nodes: list[Process]) -> None:
    for node in nodes:
        if not node.running():
            raise Failed(f"a node ended with exit code {node.wait()}:\n{node.log_tail()}")


class Holdfast(Cluster):
    server = client = "holdfast"

    def _start_node(self, n: int) -> Process:
        members = ",".join(f"{m + 1}={ADDRESSES[m]}" for m in _NODES)
        tls = ["--tls-dir", self.site.certificates] if self.site.certificates else []
        return self._spawn(
            n, self.site.holdfast, "serve", "--data-dir", f"data{n}", "--node-id", n + 1,
            "--initial-cluster", members, "--listen", ADDRESSES[n], "--advertise-client",
            ADDRESSES[n], "--listen-http", _MONITORS[n], "--listen-beanstalk", "none", *tls)

    def _is_healthy(self) -> bool:
        """Once the nodes lead the shards in turn, no leader moves."""
        env = {"HOLDFAST_CA": self._tls_files(0)[0]} if self.site.certificates else {}
        view = json.loads(run(self.site.holdfast, "cluster", "status", "--format", "json",
                              "--endpoint", ADDRESSES[0], env=env).stdout)
        return all(int(leader) == shard % 3 + 1 for shard, leader in enumerate(view["leaders"]))


class HoldfastBasic(Holdfast):
    client, plays = "basic", ("paced", "sustained", "backlog")


class Nats(Cluster):
    server = client = "nats"
    sync = "sync_interval: always"

    def _start_node(self, n: int) -> Process:
        routes = json.dumps([f"nats://{peer}" for peer in _PEERS])
        tls = ""
        if self.site.certificates:
            ca, certificate, key = self._tls_files(n)
            tls = f'tls {{ ca_file: "{ca}", cert_file: "{certificate}", key_file: "{key}" }}'
        return self._spawn(n, self.home / "nats-server", "-c", self._write(
            f"{n}.conf", f"server_name: node{n}", f'listen: "{ADDRESSES[n]}"',
            f'http: "{_MONITORS[n]}"', tls, f'jetstream {{ store_dir: "data{n}"', self.sync, "}",
            f'cluster {{ name: bench, listen: "{_PEERS[n]}", routes: {routes}', tls, "}"))

    def _is_healthy(self) -> bool:
        for monitor in _MONITORS:
            urllib.request.urlopen(f"http://{monitor}/healthz", timeout=5).close()
        return True


class NatsBatched(Nats):
    client, plays = "nats-batched", ("sustained", "backlog")


class NatsUnsynced(Nats):
    sync, plays = "", ("paced", "sustained")


class RabbitMq(Cluster):
    server = client = "rabbitmq"
    _NAMES = [f"node{n}@localhost" for n in _NODES]

    def start(self) -> None:
        self._write(".erlang.cookie", secrets.token_hex()).chmod(0o400)
        tls = ""
        if self.site.certificates:
            ca, certificate, key = self._tls_files(0)
            files = (f'[{{cacertfile, "{ca}"}}, {{certfile, "{certificate}"}}, '
                     f'{{keyfile, "{key}"}}, {{verify, verify_peer}}]')
            options = self._write("peers.conf", f"[{{server, {files}}}, {{client, {files}}}].")
            tls = f"-proto_dist inet_tls -ssl_dist_optfile {options}"
        self._env = {
            "PATH": f"{self.home}/bin:{os.environ['PATH']}", "HOME": str(self.folder),
            "LANG": "C.UTF-8", "ERL_EPMD_ADDRESS": "127.0.0.1",
            "ERL_FLAGS": "-start_epmd false -kernel inet_dist_use_interface {127,0,0,1}",
            "RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS": tls, "RABBITMQ_CTL_ERL_ARGS": tls,
            # The script then becomes the server, instead of staying as its parent.
            "RUNNING_UNDER_SYSTEMD": "true",
            "RABBITMQ_MNESIA_BASE": str(self.folder), "RABBITMQ_LOG_BASE": str(self.folder),
            "RABBITMQ_ENABLED_PLUGINS_FILE": str(self._write("plugins", "[]."))}
        self._spawn("epmd", self.home / "bin/epmd", env=self._env).wait_until(
            lambda: accepts("127.0.0.1:4369"))
        super().start()

    def _start_node(self, n: int) -> Process:
        listeners = [f"listeners.tcp.1 = {ADDRESSES[n]}"]
        if self.site.certificates:
            ca, certificate, key = self._tls_files(n)
            listeners = ["listeners.tcp = none", f"listeners.ssl.1 = {ADDRESSES[n]}",
                         f"ssl_options.cacertfile = {ca}", f"ssl_options.certfile = {certificate}",
                         f"ssl_options.keyfile = {key}", "ssl_options.verify = verify_none"]
        settings = self._write(
            f"{n}.conf", *listeners, "distribution.listener.interface = 127.0.0.1",
            "log.file = false", "log.console = true", "log.console.level = warning",
            "quorum_queue.commands_soft_limit = 512",
            "cluster_formation.peer_discovery_backend = classic_config",
            *(f"cluster_formation.classic_config.nodes.{m} = {self._NAMES[m]}" for m in _NODES))
        return self._spawn(n, self.home / "lib/rabbitmq/sbin/rabbitmq-server", env=self._env | {
            "RABBITMQ_NODENAME": self._NAMES[n], "RABBITMQ_CONFIG_FILE": str(settings),
            "RABBITMQ_DIST_PORT": _PEERS[n].partition(":")[2]})

    def _is_healthy(self) -> bool:
        run(self.home / "lib/rabbitmq/sbin/rabbitmqctl", "-n", self._NAMES[0],
            "await_online_nodes", len(_NODES), env=self._env)
        return True


class Kafka(Cluster):
    """The load program waits until all replicas are in sync."""

    server = client = "kafka"
    warm_up_s = 120  # The JVMs must compile first.
    # As in kafka-server-start.sh.
    _JVM = ("-Xms1G", "-Xmx1G", "-XX:+UseG1GC", "-XX:MaxGCPauseMillis=20",
            "-XX:InitiatingHeapOccupancyPercent=35", "-XX:+ExplicitGCInvokesConcurrent",
            "-XX:MaxInlineLevel=15")

    def start(self) -> None:
        self._java = ("java", "-cp", self.home / "libs/*", "-XX:-UsePerfData",
                      "-Djava.net.preferIPv4Stack=true", f"-Djava.io.tmpdir={self.folder}")
        for tool in [self._spawn(f"format{n}", *self._java, "-XX:TieredStopAtLevel=1",
                                 "kafka.tools.StorageTool", "format", "-t", "A" * 20 + "bw",
                                 "-c", self._configure(n)) for n in _NODES]:
            if tool.wait():
                raise Failed(f"could not format Kafka's storage:\n{tool.log_tail()}")
        super().start()

    def _configure(self, n: int) -> pathlib.Path:
        protocol, tls = "PLAINTEXT", []
        if self.site.certificates:
            ca, certificate, key = self._tls_files(n)
            store = self._write(f"{n}.pem", *(pathlib.Path(path).read_text()
                                              for path in (key, certificate)))
            protocol, tls = "SSL", ["ssl.keystore.type=PEM", f"ssl.keystore.location={store}",
                                    "ssl.truststore.type=PEM", f"ssl.truststore.location={ca}"]
        return self._write(
            f"{n}.conf", f"node.id={n}", "process.roles=broker,controller",
            f"log.dirs={self.folder}/data{n}", "min.insync.replicas=2", *tls,
            f"listeners=BROKER://{ADDRESSES[n]},CONTROLLER://{_PEERS[n]}",
            f"listener.security.protocol.map=BROKER:{protocol},CONTROLLER:{protocol}",
            "inter.broker.listener.name=BROKER", "controller.listener.names=CONTROLLER",
            "controller.quorum.voters=" + ",".join(f"{m}@{_PEERS[m]}" for m in _NODES))

    def _start_node(self, n: int) -> Process:
        return self._spawn(n, *self._java, *self._JVM, "kafka.Kafka", f"{n}.conf")


SYSTEMS: dict[str, type[Cluster]] = {
    "holdfast": Holdfast, "holdfast-basic": HoldfastBasic, "nats": Nats,
    "nats-batched": NatsBatched, "rabbitmq": RabbitMq, "nats-unsynced": NatsUnsynced,
    "kafka-unsynced": Kafka}
