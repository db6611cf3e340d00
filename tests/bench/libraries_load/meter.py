"""Reads the CPU time and memory of processes and their descendants from outside."""

import contextlib
import glob
import os
import pathlib
import re
import statistics
import time
from collections.abc import Sequence

from tests.bench.libraries_load.plan import Figures


def _read(path: str) -> str:
    with contextlib.suppress(OSError):  # The process may have ended.
        return pathlib.Path(path).read_text(errors="replace")
    return ""


def _field(path: str, name: str) -> int:
    return sum(map(int, re.findall(rf"^{name}:\s+(\d+)", _read(path), re.MULTILINE)))


def _stat(pid: int) -> list[str]:
    return _read(f"/proc/{pid}/stat").rpartition(")")[2].split()


def _family(roots: Sequence[int]) -> list[int]:
    parents = {int(name): _stat(int(name))[1:2] for name in os.listdir("/proc") if name.isdigit()}
    pids = list(roots)
    for pid in pids:
        pids += [child for child, parent in parents.items() if parent == [str(pid)]]
    return pids


def cpu_us(*roots: int) -> float:
    """Includes the children that have ended."""
    seconds = 0.0
    for pid in _family(roots):
        with contextlib.suppress(OSError):
            seconds += time.clock_gettime((~pid << 3) | 2)  # Linux's id for a process's CPU clock.
            seconds += sum(map(int, _stat(pid)[13:15])) / os.sysconf("SC_CLK_TCK")
    return seconds * 1e6


def resident_mib(root: int) -> float:
    """Pages that the processes share count once."""
    pids = _family([root])
    own = sum(_field(f"/proc/{pid}/smaps_rollup", "Pss_(?:Anon|Shmem)") for pid in pids)
    return (own + max(_field(f"/proc/{pid}/status", "RssFile") for pid in pids)) / 1024


def percentiles(ms: Sequence[float]) -> Figures:
    """Returns only those for which there are enough samples."""
    figures = {"p50_ms": statistics.median(ms)} if ms else {}
    if len(ms) >= 100:
        figures["p99_ms"] = sorted(ms)[len(ms) * 99 // 100]
    return figures


class Meter:
    """Counts from its creation. It misses the sleeps of threads that end meanwhile."""

    def __init__(self, client: int, servers: Sequence[int]) -> None:
        self._client, self._servers = client, servers
        self._sleeps_before, self._cpu_before = self._sleeps(), self._cpu()

    def per(self, jobs: int) -> Figures:
        used = {name: value - self._cpu_before[name] for name, value in self._cpu().items()}
        used["sleeps"] = sum(max(0, count - self._sleeps_before.get(thread, 0))
                             for thread, count in self._sleeps().items())
        return {name: value / jobs for name, value in used.items()}

    def _cpu(self) -> Figures:
        return {"client_us": cpu_us(self._client), "server_us": cpu_us(*self._servers)}

    def _sleeps(self) -> dict[str, int]:
        return {path: _field(path, "voluntary_ctxt_switches") for pid in _family([self._client])
                for path in glob.glob(f"/proc/{pid}/task/*/status")}
