"""Describes the binary and the hardware behind a table."""

import os
import pathlib
import platform
import re
import statistics
import tempfile
import time

from tests.bench.libraries_load.report import shown
from tests.harness.process import run


def _sync_ms(folder: pathlib.Path) -> float:
    times = []
    with tempfile.TemporaryFile(dir=folder, buffering=0) as file:
        for _ in range(200):
            begin = time.monotonic()
            file.write(bytes(4096))
            os.fdatasync(file.fileno())
            times.append(time.monotonic() - begin)
    return 1000 * statistics.median(times)


def describe(holdfast: pathlib.Path, folder: pathlib.Path) -> str:
    """`folder` is on the disk that the servers use."""
    version = re.findall(r"\d+\.\d+\.\d+\S*", run(holdfast, "--version").stdout)[0]
    models = re.findall(r"model name\s*: (.+)", pathlib.Path("/proc/cpuinfo").read_text())
    gib = os.sysconf("SC_PHYS_PAGES") * os.sysconf("SC_PAGE_SIZE") / (1 << 30)
    file_system = run("findmnt", "-n", "-o", "FSTYPE", "-T", folder).stdout.split()[-1]
    return (f"Holdfast {version} on {len(os.sched_getaffinity(0))} cores "
            f"({models[0] if models else platform.machine()}) with {gib:.0f} GiB, and "
            f"{file_system} that syncs in {shown(_sync_ms(folder), 2)} ms")
