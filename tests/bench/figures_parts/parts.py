"""Each part installs what its benchmark needs, and returns a function that runs the benchmark."""

import contextlib
import dataclasses
import functools
import json
import os
import pathlib
import signal
import sys
from collections.abc import Callable, Sequence
from typing import Any

from tests.bench import measured
from tests.bench.figures_parts import machine, tables
from tests.bench.figures_parts.pages import Blocks
from tests.bench.libraries_load import plan, servers
from tests.bench.libraries_load.cache import Cache
from tests.harness.process import Process
from tests.harness.wait import Failed

_SECONDS_PER_ROUND_MAX = 900
Measure = Callable[[], Blocks]


@dataclasses.dataclass(frozen=True)
class Run:
    holdfast: pathlib.Path
    cache: pathlib.Path
    programs: pathlib.Path | None  # a bazel-bin that has the load generators
    rounds: int
    is_smoke: bool

    def origin(self) -> tables.Origin:
        return tables.Origin(machine.describe(self.holdfast, self.cache), self.rounds)

    def build(self, *targets: str) -> list[pathlib.Path]:
        if self.programs is None:
            return measured.build(*targets)
        return [(self.programs / target.lstrip("/").replace(":", "/")).resolve(strict=True)
                for target in targets]

    def results(self, name: str, *command: object, **how: Any) -> Any:
        """Runs a benchmark, and returns what it writes to `--json`. `how` goes to Process."""
        Cache(self.cache).close()  # Fails if the folder belongs to another user.
        folder = self.cache / "figures" / name
        path = folder / "results.json"
        for stale in (path, folder / "log"):
            stale.unlink(missing_ok=True)
        with Process([*command, "--json", path], folder=folder, start_new_session=True,
                     **how) as benchmark:
            try:
                if benchmark.wait(_SECONDS_PER_ROUND_MAX * self.rounds):
                    raise Failed(f"{benchmark.log} ends with:\n{benchmark.log_tail()}")
            finally:
                benchmark.signal(signal.SIGINT)  # Lets it stop its servers.
                benchmark.wait()
        return json.loads(path.read_text())


def _script(name: str) -> list[object]:
    # A shell's background jobs inherit an ignored SIGINT.
    return ["env", "--default-signal=INT", sys.executable, "-B",
            measured.ROOT / "tests/bench" / name]


def _libraries(only: Sequence[str], render: Callable[[Any, tables.Origin], Blocks],
               run: Run) -> Measure:
    with contextlib.closing(Cache(run.cache)) as cache:
        for system in plan.choose(only):
            cache.install(system, measured.ROOT)
    return lambda: render(run.results(
        render.__name__, *_script("libraries"), run.holdfast, "--only", *only, "--cache", run.cache,
        "--rounds", run.rounds, "--scale", 0.02 if run.is_smoke else 1), run.origin())


def _servers(run: Run) -> Measure:
    with contextlib.closing(Cache(run.cache)) as cache:
        env = cache.install_servers()
    light, peers, amqp = run.build(
        "//tests/bench:light_client", "//tests/bench/peers_load:peers_load",
        "//tests/bench:amqp_load")
    return lambda: tables.servers(run.results(
        "peers", *_script("peers"), "--binary", run.holdfast, "--only", *tables.SERVERS,
        "--rows", *tables.SERVER_ROWS, "--rounds", run.rounds, "--seconds", 1,
        "--latency-rounds", 0, "--parent", run.cache, "--light-client", light,
        "--peers-load", peers, "--amqp-load", amqp, env=env, preexec_fn=servers.isolate),
        run.origin())


def _failover(run: Run) -> Measure:
    if os.geteuid():
        raise Failed("failover needs root for its network namespaces")
    [program] = run.build("//tests/bench:failover_measurement")
    # Elections have random timeouts, so pauses vary more than rates.
    tries = 1 if run.is_smoke else max(5, run.rounds)
    return lambda: tables.failover(run.results(
        "failover", program, "--binary", run.holdfast, "--only", ",".join(tables.FAULTS),
        "--tries", tries, env={"TEST_TMPDIR": str(run.cache)}), run.origin())


def _backlog(run: Run) -> Measure:
    return lambda: tables.backlog({
        jobs: run.results(f"backlog-{jobs}", *_script("backlog"), "--binary", run.holdfast,
                          "--jobs", jobs, "--passes", 1, "--parent", run.cache)
        for jobs in ((100_000,) if run.is_smoke else (1_000_000, 10_000_000))}, run.origin())


def _neighbours(run: Run) -> Measure:
    return lambda: tables.neighbours(run.results(
        "neighbours", *_script("neighbours"), "--binary", run.holdfast, "--nodes", 3,
        "--only", ",".join(tables.NEIGHBOURS), "--rounds", run.rounds, "--seconds", 1, "--rest", 0,
        "--serial", "--scale", 0.1 if run.is_smoke else 1, "--parent", run.cache), run.origin())


PARTS: dict[str, Callable[[Run], Measure]] = {
    "libraries": functools.partial(_libraries, tables.JOBS, tables.libraries),
    "workflows": functools.partial(_libraries, tables.FLOWS, tables.workflows),
    "failover": _failover,
    "one-node": _servers,
    "backlog": _backlog,
    "neighbours": _neighbours,
}
