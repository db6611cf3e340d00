"""Building what is measured, asking it, and processes whose cost is read from /proc."""

import json
import os
import pathlib
import subprocess
from collections.abc import Callable, Container, Iterable, Mapping
from typing import Any

from tests.harness import node, process
from tests.harness.wait import Failed

ROOT = pathlib.Path(__file__).resolve().parent.parent.parent
STEP_SECONDS_MAX = 900
MIB = 1 << 20
# Implies `--client grpc`, which older builds do not know.
OWN_CALLS = ("--connections", 4)
Environment = Mapping[str, str] | None


def build(*targets: str) -> list[pathlib.Path]:
    """Builds optimised programs; their paths, in order."""
    subprocess.run(["bazel", "build", "--config=opt", *targets], cwd=ROOT, check=True)
    folder = subprocess.run(["bazel", "info", "--config=opt", "bazel-bin"], cwd=ROOT, check=True,
                            capture_output=True, text=True).stdout.strip()
    return [pathlib.Path(folder, target.lstrip("/").replace(":", "/")) for target in targets]


def output(*command: object, environment: Environment = None, codes: Container[int] = (0,)) -> str:
    """What a program prints. It must exit with one of the codes."""
    return process.run(*command, env=environment, codes=codes, timeout_s=STEP_SECONDS_MAX).stdout


def client(binary: process.StrPath, endpoint: str, *arguments: object,
           codes: Container[int] = (0,)) -> Any:
    """What a command of the client prints, as JSON."""
    return json.loads(
        output(binary, *arguments, "--format", "json", "--endpoint", endpoint, codes=codes))


def bench(binary: process.StrPath, endpoint: str, scenario: str, *arguments: object) -> Any:
    """What `holdfast bench` measured; Failed if anything went wrong in it.

    Each job has its own calls, unless `arguments` choose a client.
    """
    if not {"--client", "--connections"} & set(arguments):
        arguments = (*arguments, *OWN_CALLS)
    result = client(binary, endpoint, "bench", scenario, *arguments, "--yes")
    if result["failures"]:
        raise Failed(f"bench {scenario}: {result['first_failure']}")
    return result


def light_bench(program: process.StrPath, endpoint: str, scenario: str, connections: int,
                in_flight: int, seconds: float, environment: Environment = None) -> Any:
    """What light_client measured."""
    return json.loads(output(program, scenario, endpoint.rpartition(":")[2], connections, in_flight,
                             seconds, environment=environment))


class Measured(process.Process):
    """A server whose cost can be read."""

    def await_start(self, ready: Callable[[], object]) -> Any:
        """What `ready` returns once that is something; it may raise Failed, OSError, ValueError."""
        return self.wait_until(ready, ignore=(Failed, OSError, ValueError), pause_s=0.002)

    def cpu_seconds(self) -> float:
        fields = self._proc("stat").rpartition(")")[2].split()
        return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")

    def written_bytes(self) -> int:
        return self._field("io", "write_bytes")

    def rss_bytes(self) -> int:
        return self._field("status", "VmRSS") * 1024

    def rss_peak_bytes(self) -> int:
        """Since forget_peak()."""
        return self._field("status", "VmHWM") * 1024

    def thread(self, name: str) -> int:
        """The id of its thread with this name."""
        for task in pathlib.Path(f"/proc/{self.pid}/task").iterdir():
            if (task / "comm").read_text().strip() == name:
                return int(task.name)
        raise Failed(f"there is no thread {name}")

    def forget_peak(self) -> None:
        pathlib.Path(f"/proc/{self.pid}/clear_refs").write_text("5")

    def _proc(self, name: str) -> str:
        return pathlib.Path(f"/proc/{self.pid}/{name}").read_text()

    def _field(self, name: str, field: str) -> int:
        for line in self._proc(name).splitlines():
            if line.startswith(field + ":"):
                return int(line.split()[1])
        raise Failed(f"/proc has no {field}")


class Process(Measured):
    """Any server. kill() also ends what it has started."""

    def __init__(self, command: Iterable[object], folder: process.StrPath,
                 environment: Environment = None) -> None:
        super().__init__(command, folder=folder, env=environment, start_new_session=True)


class Node(Measured, node.Node):
    """A `holdfast serve`."""
