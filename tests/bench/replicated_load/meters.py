"""Reads what processes and the disk have done, from outside."""

import contextlib
import ctypes
import os
import pathlib
import time

MIB = 1 << 20
_SECTOR_BYTES = 512


def cpu_seconds(pid: int) -> float:
    """Sums all threads. Returns 0 for a process that has ended."""
    with contextlib.suppress(OSError):
        return time.clock_gettime((~pid << 3) | 2)  # This is what clock_getcpuclockid returns.
    return 0


def compiler_seconds(pid: int) -> float:
    """The CPU time of a JVM's JIT compilers."""
    ticks = 0
    for path in pathlib.Path(f"/proc/{pid}/task").glob("*/stat"):
        with contextlib.suppress(OSError):
            name, _, rest = path.read_text().rpartition(")")
            ticks += sum(map(int, rest.split()[11:13])) if "CompilerThre" in name else 0
    return ticks / os.sysconf("SC_CLK_TCK")


def resident_mib(pid: int) -> float:
    with contextlib.suppress(OSError):
        pages = int(pathlib.Path(f"/proc/{pid}/statm").read_text().split()[1])
        return pages * os.sysconf("SC_PAGE_SIZE") / MIB
    return 0


def allocated_mib(folder: pathlib.Path) -> float:
    sectors = 0
    for parent, _, names in os.walk(folder):
        for name in names:
            with contextlib.suppress(OSError):
                sectors += os.lstat(f"{parent}/{name}").st_blocks
    return sectors * _SECTOR_BYTES / MIB


def written_bytes(folder: pathlib.Path) -> int:
    """What all programs have written to the folder's device, or 0 if it has no block device.

    It flushes the file system first, so that a system that does not sync pays for its writes too.
    """
    handle = os.open(folder, os.O_RDONLY)
    ctypes.CDLL(None).syncfs(handle)
    os.close(handle)
    device = folder.stat().st_dev
    counters = pathlib.Path(f"/sys/dev/block/{os.major(device)}:{os.minor(device)}/stat")
    return int(counters.read_text().split()[6]) * _SECTOR_BYTES if counters.exists() else 0
