"""Starts each system on loopback, and returns a function that measures it."""

import contextlib
import dataclasses
import functools
import json
import os
import pathlib
import shutil
import socket
import statistics
from collections.abc import Callable
from typing import Any

from tests.bench import rabbitmq
from tests.bench.cluster_nodes import Cluster
from tests.bench.measured import Failed, Process, light_bench, output
from tests.harness.ports import reserve_port

BATCH = 100
BODY = "x" * 100


class Missing(Exception):
    """The system is not installed, or cannot take the whole load."""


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


def holdfast(program: str, run: Run, client: str = "grpc") -> Measure:
    cluster = run.stack.enter_context(Cluster(run.program(program), run.folder, 1))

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


def holdfast_light(run: Run, request_ids: bool = False) -> Measure:
    program = run.program("//tests/bench:light_client")
    cluster = run.stack.enter_context(Cluster(run.program("//server:holdfast"), run.folder, 1))

    def measure(load: Load) -> Result | None:
        if load.scenario == "enqueue-stream":
            return None
        settings = {"LOAD_RATE": str(load.rate), "LOAD_REQUEST_IDS": str(int(request_ids))}
        try:
            return Result.of(light_bench(
                program, cluster.addresses[cluster.leader()], load.scenario, load.connections,
                load.in_flight, run.seconds, settings))
        except Failed as error:
            if "no room to remember another request id" not in str(error):
                raise
            raise Missing("the shard refused more request ids: lower --seconds") from error

    return measure


def echo(run: Run) -> Measure:
    port = reserve_port()
    server = run.start(run.program("//tests/bench/peers_load:echo_server"), port,
                       run.folder / "echo.log")
    server.await_start(lambda: socket.create_connection(("127.0.0.1", port), 3)).close()
    return functools.partial(_peers_load, run, "redis", port)


def redis(run: Run) -> Measure:
    _require("redis-server")
    port = reserve_port()
    run.start("redis-server", "--bind", "127.0.0.1", "--port", port, "--dir", run.folder,
              "--save", "", "--appendonly", "yes", "--appendfsync", "always").await_start(
        lambda: "OK" in output("redis-cli", "-p", port, "XGROUP", "CREATE", "bench", "workers", 0,
                               "MKSTREAM"))
    return functools.partial(_peers_load, run, "redis", port)


def _ask_jetstream(port: int, subject: str, request: object) -> Any:
    text = json.dumps(request)
    with socket.create_connection(("127.0.0.1", port), 1) as link, link.makefile() as lines:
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
    port, config = reserve_port(), run.folder / "nats.conf"
    config.write_text(f'listen: "127.0.0.1:{port}"\n'
                      f'jetstream {{\nstore_dir: "{run.folder}/data"\n{sync}\n}}\n')
    node = run.start("nats-server", "-c", config)
    node.await_start(lambda: _ask_jetstream(port, "STREAM.CREATE.bench", {
        "name": "bench", "retention": "workqueue", "storage": "file"}))
    node.await_start(lambda: _ask_jetstream(port, "CONSUMER.DURABLE.CREATE.bench.workers", {
        "stream_name": "bench", "config": {"durable_name": "workers", "ack_policy": "explicit"}}))
    return functools.partial(_peers_load, run, "nats", port)


def rabbit(run: Run) -> Measure:
    _require(rabbitmq.SERVER)
    peer = run.stack.enter_context(
        rabbitmq.RabbitMq(run.program("//tests/bench:amqp_load"), run.folder))
    return lambda load: None if load.rate else Result(peer.measure(
        "work" if load.scenario == "cycle" else "publish", "--connections", load.connections,
        "--outstanding", load.in_flight, "--seconds", run.seconds)["jobs_per_second"])


_SCHEMA = """CREATE TABLE jobs (id bigserial PRIMARY KEY, body text, taken bool DEFAULT false);
CREATE INDEX ON jobs (id) WHERE NOT taken"""
# pgbench prepares each statement, and sends :body, :bodies and :id as parameters.
_INSERT = "INSERT INTO jobs (body) VALUES (:body)"
_SCRIPTS = {
    "enqueue": f"{_INSERT};",
    "enqueue-stream": "INSERT INTO jobs (body) SELECT unnest(CAST(:bodies AS text[]));",
    "cycle": f"""{_INSERT};
WITH job AS (UPDATE jobs SET taken = true WHERE id = (SELECT id FROM jobs WHERE NOT taken
  ORDER BY id LIMIT 1 FOR UPDATE SKIP LOCKED) RETURNING id, body)
  SELECT coalesce(max(id), 0) AS id, max(body) AS taken FROM job \\gset
DELETE FROM jobs WHERE id = :id;""",
}
# A new connection is a new process with empty caches, and real clients keep their connections.
_WARM_UP_SECONDS = 1


def _last_latencies_ms(log: pathlib.Path, seconds: int) -> list[float]:
    """Of the transactions that ended in the last seconds of pgbench's log. Removes the log."""
    lines = [line.split() for line in log.read_text().splitlines()]
    log.unlink()
    ends = [int(line[4]) + int(line[5]) / 1e6 for line in lines]
    begin = max(ends) - seconds
    return [int(line[2]) / 1e3 for line, end in zip(lines, ends, strict=True) if end > begin]


def postgres(run: Run) -> Measure:
    programs = max(pathlib.Path("/usr/lib/postgresql").glob("*/bin"), default=pathlib.Path("/bin"))
    if found := shutil.which("postgres"):
        programs = pathlib.Path(found).resolve().parent
    _require(programs / "postgres")
    user = []
    if os.geteuid() == 0:  # PostgreSQL does not run as root
        user = ["setpriv", "--reuid=nobody", "--regid=nogroup", "--clear-groups"]
        shutil.chown(run.folder, "nobody")
    port, data = reserve_port(), run.folder / "data"
    target = ["-h", "127.0.0.1", "-p", port, "-U", "postgres"]
    output(*user, programs / "initdb", "-A", "trust", "-U", "postgres", data)
    server = run.start(*user, programs / "postgres", "-D", data, "-h", "127.0.0.1", "-p", port,
                       "-k", "")
    server.await_start(lambda: output(programs / "psql", *target, "-c", _SCHEMA))
    run.stack.callback(output, *user, programs / "pg_ctl", "-D", data, "-m", "immediate", "stop")

    def measure(load: Load) -> Result | None:
        rows = load.in_flight // load.connections
        if rows > 1 and load.scenario != "enqueue-stream":
            return None
        bodies = ",".join([BODY] * rows)
        (script := run.folder / "script.sql").write_text(_SCRIPTS[load.scenario] + "\n")
        pace = ["-R", load.rate] if load.rate else []
        output(programs / "pgbench", *target, "-n", "-M", "prepared", "-f", script,
               "-D", f"body={BODY}", "-D", f"bodies={{{bodies}}}", "-c", load.connections,
               "-T", _WARM_UP_SECONDS + run.seconds, *pace,
               "-l", "--log-prefix", run.folder / "times", "postgres")
        times = _last_latencies_ms(next(run.folder.glob("times.*")), run.seconds)
        cuts = statistics.quantiles(times, n=100)
        return Result(len(times) * rows / run.seconds, cuts[49], cuts[98])

    return measure


_SYNCED = "fsync before each reply"
# By column: how to start it, and its durability.
SYSTEMS: dict[str, tuple[Callable[[Run], Measure], str]] = {
    "library": (functools.partial(holdfast, "//server:holdfast", client="library"),
                f"Holdfast, {_SYNCED}; its C++ library, always on one connection"),
    "light": (holdfast_light, "the same with a client as light as those of Redis and NATS"),
    "light-ids": (functools.partial(holdfast_light, request_ids=True),
                  "as light, with a request id in each call, as the libraries send"),
    "stubs": (functools.partial(holdfast, "//server:holdfast"),
              "the same with gRPC's generated C++ stubs"),
    "old": (functools.partial(holdfast, "old"), "as stubs, with the binary of --old"),
    "echo": (echo, "the limit for one thread: it only syncs each batch of requests, and answers"),
    "Redis": (redis, "a stream, fsync before each reply (appendfsync always)"),
    "NATS": (functools.partial(nats, ""), "JetStream, fsync every two minutes"),
    "NATS-sync": (functools.partial(nats, "sync_interval: always"), "JetStream, fsync per message"),
    "RabbitMQ": (rabbit, f"a quorum queue, {_SYNCED}; pushes jobs, and does not confirm acks"),
    "PostgreSQL": (postgres, "SKIP LOCKED, fsync before each reply; a stream inserts 1,000 rows"),
}
