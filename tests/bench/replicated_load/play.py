"""Runs the load program through one scenario, and reads the meters around each of its steps."""

import json
import os
import select
import shutil
import signal
import statistics
import subprocess
import time
from collections.abc import Iterator, Sequence
from typing import Any

from tests.bench.replicated_load import meters
from tests.bench.replicated_load.clusters import ADDRESSES, Cluster, check_running
from tests.bench.replicated_load.report import FAULTS, Figures
from tests.bench.replicated_load.sync_delay import die_with_parent
from tests.harness.process import Process
from tests.harness.wait import Failed

_BODY_BYTES = 1024
_SAMPLE_SECONDS = 0.25
_FREE_BYTES_MIN = 4 << 30


def _memory(samples: Sequence[float]) -> Figures:
    """The start, the middle and the end are medians of a tenth of the samples."""
    tenth = max(1, len(samples) // 10)
    firsts = {"start": 0, "middle": (len(samples) - tenth) // 2, "end": len(samples) - tenth}
    return {"peak MiB": max(samples)} | {
        f"MiB at the {name}": statistics.median(samples[first:first + tenth])
        for name, first in firsts.items()}


def _costs(before: Figures, after: Figures, jobs: float) -> Figures:
    used = {name: after[name] - before[name] for name in before}
    figures = {"seconds": used["seconds"], "% of a core": 100 * used["server"] / used["seconds"],
               "cores busy": (used["server"] + used["client"]) / used["seconds"],
               "disk growth MiB": used["disk"], "load average": os.getloadavg()[0]}
    if used["compiler"] > 0:
        figures["% of it JIT"] = 100 * used["compiler"] / used["server"]
    if jobs:
        figures |= {f"{side} µs/job": 1e6 * used[side] / jobs for side in ("server", "client")}
    if jobs and used["written"]:
        figures["written/body"] = used["written"] / jobs / _BODY_BYTES
    return figures


class Play:
    """One run of the load program, which prints events and waits for a line after each."""

    def __init__(self, cluster: Cluster, scenario: str, step_seconds_max: float) -> None:
        self.victim: Process | None = None  # the node that a fault has hit
        self._cluster, self._scenario, self._step_seconds_max = cluster, scenario, step_seconds_max
        self._log = cluster.folder / "load.log"
        self._samples: list[float] = []

    def steps(self, *flags: object) -> Iterator[tuple[str, Figures]]:
        """Yields each step's name and figures. A lost job raises Failed after the last step."""
        cluster, certificates = self._cluster, self._cluster.site.certificates
        command = [cluster.site.cache / "load", "-system", cluster.client, "-scenario",
                   self._scenario, "-nodes", ",".join(ADDRESSES), *flags,
                   *(["-ca", certificates / "ca.pem"] if certificates else [])]
        with self._log.open("w") as log, subprocess.Popen(
                list(map(str, command)), stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=log,
                bufsize=0, preexec_fn=die_with_parent) as load:
            try:
                yield from self._follow(load)
            except Failed as error:
                raise Failed(f"{error}\n{self._log.read_text(errors='replace')[-1500:]}") from None
            finally:
                load.kill()

    def _follow(self, load: "subprocess.Popen[bytes]") -> Iterator[tuple[str, Figures]]:
        assert load.stdin
        step, problems = "warm-up", []
        before: Figures = {}
        while event := self._next_event(load):
            match event:
                case {"begin": step}:
                    before = self._disk() | self._cpu(load.pid)  # The flush is not timed.
                    self._samples.clear()
                case {"end": figures}:
                    after = self._cpu(load.pid) | self._disk()
                    if self._scenario not in FAULTS:  # A dead node has no meters.
                        figures |= _costs(before, after, figures.get("jobs", 0))
                    yield step, figures | _memory(self._samples)
                case {"fault": leader}:
                    self.victim = self._cluster.nodes[leader]
                    if self._scenario == "kill":
                        self.victim.kill()
                    else:
                        self.victim.signal(signal.SIGSTOP)
                case {"failure": text}:
                    problems.append(text)
            load.stdin.write(b"\n")
        if load.wait(10) or problems:
            raise Failed(f"{step}: {'; '.join(problems) or 'the load program failed'}")

    def _next_event(self, load: "subprocess.Popen[bytes]") -> Any:
        """Samples the memory while it waits. Returns None when the program has ended."""
        assert load.stdout
        nodes, deadline = self._cluster.nodes, time.monotonic() + self._step_seconds_max
        while time.monotonic() < deadline:
            self._samples.append(sum(meters.resident_mib(node.pid) for node in nodes))
            check_running([node for node in nodes if node is not self.victim])
            if shutil.disk_usage(self._cluster.folder).free < _FREE_BYTES_MIN:
                raise Failed("the disk is almost full: lower --scale, or choose another --cache")
            if select.select([load.stdout], [], [], _SAMPLE_SECONDS)[0]:
                return json.loads(load.stdout.readline() or "null")
        raise Failed(f"a step took more than {self._step_seconds_max:.0f} s")

    def _cpu(self, client: int) -> Figures:
        pids = [node.pid for node in self._cluster.nodes]
        return {"compiler": sum(map(meters.compiler_seconds, pids)), "seconds": time.monotonic(),
                "server": sum(map(meters.cpu_seconds, pids)), "client": meters.cpu_seconds(client)}

    def _disk(self) -> Figures:
        return {"written": meters.written_bytes(self._cluster.folder),
                "disk": meters.allocated_mib(self._cluster.folder)}
