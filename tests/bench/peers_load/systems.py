"""Starts each system on loopback, and returns a function that measures it."""

import contextlib
import dataclasses
import functools
import json
import os
import pathlib
import re
import shutil
import socket
import statistics
import time
from collections.abc import Callable
from typing import Any
from unittest import mock

from tests.bench import rabbitmq
from tests.bench.cluster_nodes import Cluster
from tests.bench.measured import Failed, Process, light_bench, output
from tests.harness.ports import reserve_port

BATCH = 100


class Missing(Exception):
    """The system is not installed, or lacks this mode."""


@dataclasses.dataclass(frozen=True)
class Load:
    scenario: str  # as in `holdfast bench`: cycle, enqueue or enqueue-stream
    connections: int
    in_flight: int  # jobs, over all connections
    rate: float = 0  # jobs that are planned for each second; 0: as many as the system takes


@dataclasses.dataclass(frozen=True)
class Result:
    rate: float
    p50_ms: float = 0  # of a load with a rate
    p99_ms: float = 0

    @staticmethod
    def of(report: dict[str, Any]) -> "Result":
        """From what `holdfast bench --format json` prints."""
        latency = report["latency_micros"]
        return Result(report["jobs_per_second"], latency["p50"] / 1e3, latency["p99"] / 1e3)


@dataclasses.dataclass
class Run:
    """One system's turn. Its processes end with `stack`."""

    stack: contextlib.ExitStack
    folder: pathlib.Path
    nodes: int
    seconds: int
    program: Callable[[str], pathlib.Path]  # the binary of a Bazel target

    def start(self, *command: object) -> Process:
        process = Process(command, self.folder)
        self.stack.callback(process.kill)
        return process


# None: the system has no such load.
Measure = Callable[[Load], Result | None]


def _require(program: str | pathlib.Path) -> None:
    if shutil.which(program) is None:
        raise Missing(f"{program} is not installed")


def _peers_load(run: Run, protocol: str, port: int, load: Load) -> Result:
    return Result.of(json.loads(output(
        run.program("//tests/bench/peers_load:peers_load"), protocol,
        load.scenario.removesuffix("-stream"), port, load.connections, load.in_flight, run.seconds,
        environment={"LOAD_RATE": str(load.rate)})))


def holdfast(server: str, run: Run, client: str = "grpc") -> Measure:
    binary = run.program("old" if server == "old" else "//server:holdfast")
    with mock.patch.dict(os.environ, {} if server == "old" else {"HOLDFAST_GRPC_SERVER": server}):
        cluster = run.stack.enter_context(Cluster(binary, run.folder, run.nodes))

    def measure(load: Load) -> Result | None:
        flags = ["--connections", load.connections, "--in-flight", load.in_flight]
        if client == "library":
            if load.scenario == "enqueue-stream":
                return None
            flags = ["--client", client, "--in-flight", load.in_flight]
        elif load.scenario == "enqueue-stream":
            flags = ["--streams", load.connections, "--batch", BATCH,
                     "--window", load.in_flight // load.connections // BATCH]
        return Result.of(cluster.bench(cluster.leader(), load.scenario, "--seconds", run.seconds,
                                       "--rate", load.rate, *flags))

    return measure


def holdfast_light(run: Run) -> Measure:
    program = run.program("//tests/bench:light_client")
    cluster = run.stack.enter_context(
        Cluster(run.program("//server:holdfast"), run.folder, run.nodes))

    def measure(load: Load) -> Result | None:
        if load.scenario == "enqueue-stream":
            return None
        return Result.of(light_bench(
            program, cluster.addresses[cluster.leader()], load.scenario, load.connections,
            load.in_flight, run.seconds, {"LOAD_RATE": str(load.rate)}))

    return measure


def echo(run: Run) -> Measure:
    if run.nodes > 1:
        raise Missing("the echo server has no replicas")
    port = reserve_port()
    server = run.start(run.program("//tests/bench/peers_load:echo_server"), port,
                       run.folder / "echo.log")
    server.await_start(lambda: socket.create_connection(("127.0.0.1", port), 3)).close()
    return functools.partial(_peers_load, run, "redis", port)


def redis(run: Run) -> Measure:
    _require("redis-server")
    if run.nodes > 1:
        raise Missing("Redis has no quorum writes")
    port = reserve_port()
    run.start("redis-server", "--bind", "127.0.0.1", "--port", port, "--dir", run.folder,
              "--save", "", "--appendonly", "yes", "--appendfsync", "always").await_start(
        lambda: "OK" in output("redis-cli", "-p", port, "XGROUP", "CREATE", "bench", "workers", 0,
                               "MKSTREAM"))
    return functools.partial(_peers_load, run, "redis", port)


def _ask_jetstream(port: int, subject: str, request: object) -> Any:
    time.sleep(0.2)  # it is polled during elections
    text = json.dumps(request)
    with socket.create_connection(("127.0.0.1", port), 3) as link, link.makefile() as lines:
        link.sendall(('CONNECT {"verbose":false}\r\nSUB setup 1\r\n'
                      f"PUB $JS.API.{subject} setup {len(text)}\r\n{text}\r\n").encode())
        answer = json.loads(next((line for line in lines if line.startswith("{")), ""))
    if "error" in answer:
        raise Failed(answer["error"])
    return answer


def nats(sync: str, run: Run) -> Measure:
    _require("nats-server")
    if sync and "v2.9." in output("nats-server", "--version"):
        raise Missing("syncing each write requires NATS 2.10")
    ports = [reserve_port() for _ in range(run.nodes)]
    routes = [f"127.0.0.1:{reserve_port()}" for _ in ports]
    for port, route in zip(ports, routes, strict=True):
        text = (f'listen: "127.0.0.1:{port}"\nserver_name: n{port}\n'
                f'jetstream {{\nstore_dir: "{run.folder}/{port}"\n{sync}\n}}\n')
        if run.nodes > 1:
            urls = json.dumps([f"nats://{other}" for other in routes])
            text += f'cluster {{ name: bench, listen: "{route}", routes: {urls} }}\n'
        (config := run.folder / f"{port}.conf").write_text(text)
        node = run.start("nats-server", "-c", config)
    stream = node.await_start(lambda: _ask_jetstream(ports[0], "STREAM.CREATE.bench", {
        "name": "bench", "retention": "workqueue", "storage": "file", "num_replicas": run.nodes}))
    node.await_start(lambda: _ask_jetstream(ports[0], "CONSUMER.DURABLE.CREATE.bench.workers", {
        "stream_name": "bench", "config": {"durable_name": "workers", "ack_policy": "explicit"}}))
    leader = int(stream["cluster"]["leader"][1:]) if run.nodes > 1 else ports[0]
    return functools.partial(_peers_load, run, "nats", leader)


def rabbit(run: Run) -> Measure:
    _require(rabbitmq.SERVER)
    peer = run.stack.enter_context(
        rabbitmq.RabbitMq(run.program("//tests/bench:amqp_load"), run.folder, run.nodes))
    return lambda load: None if load.rate else Result(peer.measure(
        "work" if load.scenario == "cycle" else "publish", "--connections", load.connections,
        "--outstanding", load.in_flight, "--seconds", run.seconds)["jobs_per_second"])


_SCHEMA = """CREATE TABLE jobs (id bigserial PRIMARY KEY, body text, taken bool DEFAULT false);
CREATE INDEX ON jobs (id) WHERE NOT taken"""
_INSERT = "INSERT INTO jobs (body) SELECT repeat('x', 100)"
_SCRIPTS = {
    "enqueue": f"{_INSERT};",
    "enqueue-stream": f"{_INSERT} FROM generate_series(1, {BATCH});",
    "cycle": f"""{_INSERT};
WITH job AS (UPDATE jobs SET taken = true WHERE id = (SELECT id FROM jobs WHERE NOT taken
  ORDER BY id LIMIT 1 FOR UPDATE SKIP LOCKED) RETURNING id, body)
  SELECT coalesce(max(id), 0) AS id, max(body) AS body FROM job \\gset
DELETE FROM jobs WHERE id = :id;""",
}


def postgres(run: Run) -> Measure:
    programs = max(pathlib.Path("/usr/lib/postgresql").glob("*/bin"), default=pathlib.Path("/bin"))
    _require(programs / "postgres")
    if run.nodes > 1:
        raise Missing("PostgreSQL is measured on one node only")
    user = []
    if os.geteuid() == 0:  # PostgreSQL does not run as root
        user = ["setpriv", "--reuid=postgres", "--regid=postgres", "--clear-groups"]
        shutil.chown(run.folder, "postgres")
    port, data = reserve_port(), run.folder / "data"
    target = ["-h", "127.0.0.1", "-p", port, "-U", "postgres"]
    output(*user, programs / "initdb", "-A", "trust", "-U", "postgres", data)
    server = run.start(*user, programs / "postgres", "-D", data, "-h", "127.0.0.1", "-p", port,
                       "-k", "")
    server.await_start(lambda: output(programs / "psql", *target, "-c", _SCHEMA))
    run.stack.callback(output, *user, programs / "pg_ctl", "-D", data, "-m", "immediate", "stop")

    def measure(load: Load) -> Result | None:
        batches = load.scenario == "enqueue-stream"
        if load.connections != load.in_flight and not batches:
            return None
        (script := run.folder / "script.sql").write_text(_SCRIPTS[load.scenario] + "\n")
        log = run.folder / f"{load.scenario}-times"
        pace = ["-R", load.rate, "-l", "--log-prefix", log] if load.rate else []
        text = output(programs / "pgbench", *target, "-n", "-M", "prepared", "-f", script,
                      "-c", load.connections, "-T", run.seconds, *pace, "postgres")
        rate = float(re.findall(r"tps = ([\d.]+)", text)[0]) * (BATCH if batches else 1)
        if not load.rate:
            return Result(rate)
        lines = next(run.folder.glob(f"{log.name}.*")).read_text().splitlines()
        cuts = statistics.quantiles([int(line.split()[2]) / 1e3 for line in lines], n=100)
        return Result(rate, cuts[49], cuts[98])

    return measure


_QUORUM = "fsync on a majority before each reply"
# By column: how to start it, and its durability.
SYSTEMS: dict[str, tuple[Callable[[Run], Measure], str]] = {
    "library": (functools.partial(holdfast, "builtin", client="library"),
                f"Holdfast, {_QUORUM}; its C++ library, always on one connection"),
    "light": (holdfast_light, "the same with a client as light as those of Redis and NATS"),
    "stubs": (functools.partial(holdfast, "builtin"), "the same with gRPC's generated C++ stubs"),
    "fallback": (functools.partial(holdfast, "library"), "as stubs, with --grpc-server=library"),
    "old": (functools.partial(holdfast, "old"), "as stubs, with the binary of --old"),
    "echo": (echo, "the limit for one thread: it only syncs each batch of requests, and answers"),
    "Redis": (redis, "a stream, fsync before each reply (appendfsync always)"),
    "NATS": (functools.partial(nats, ""), "JetStream, fsync every two minutes"),
    "NATS-sync": (functools.partial(nats, "sync_interval: always"), "JetStream, fsync per message"),
    "RabbitMQ": (rabbit, f"a quorum queue, {_QUORUM}; pushes jobs, and does not confirm acks"),
    "PostgreSQL": (postgres, "SKIP LOCKED, fsync before each reply; streams are 100-row inserts"),
}
