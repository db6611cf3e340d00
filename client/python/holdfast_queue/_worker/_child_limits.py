"""When a worker replaces a child process."""

from __future__ import annotations

import mmap
import sys
from dataclasses import dataclass

from .._model import _checks

# No child is smaller, so a lower limit was meant in another unit.
_MEMORY_BYTES_MIN = 16 << 20


def _resident_bytes() -> int:
    """Of this process. Without /proc, it is the peak."""
    try:
        with open("/proc/self/statm", "rb") as sizes:
            return int(sizes.read().split()[1]) * mmap.PAGESIZE
    except OSError:
        import resource  # noqa: PLC0415  Windows lacks it.

        peak = resource.getrusage(resource.RUSAGE_SELF).ru_maxrss
        return peak if sys.platform == "darwin" else peak << 10


@dataclass(frozen=True)
class ChildLimits:
    """None: no limit."""

    jobs: int | None = None
    memory_bytes: int | None = None

    def reached(self, jobs: int) -> str:
        """Call it in a child that has run so many jobs. Returns why it must go, or ""."""
        if self.jobs is not None and jobs >= self.jobs:
            return f"it has reached max_jobs_per_child={self.jobs}"
        if self.memory_bytes is not None and (size := _resident_bytes()) > self.memory_bytes:
            return f"its {size} bytes exceed max_memory_per_child={self.memory_bytes}"
        return ""


def child_limits(jobs: int | None, memory: int | None, *, processes: bool) -> ChildLimits:
    """Checks the worker's arguments."""
    if not processes and (jobs is not None or memory is not None):
        name = "max_memory_per_child" if jobs is None else "max_jobs_per_child"
        raise ValueError(f"{name} needs processes=True: only a child process can be replaced")
    if jobs is not None:
        jobs = _checks.whole(jobs, "max_jobs_per_child", 1)
    if memory is not None:
        memory = _checks.whole(memory, "max_memory_per_child", 0, sys.maxsize)
        if memory < _MEMORY_BYTES_MIN:
            raise ValueError(
                f"max_memory_per_child is in bytes, and must be at least {_MEMORY_BYTES_MIN} "
                f"(16 MiB), not {memory}. Multiply a value in KiB, such as Celery's, by 1024"
            )
    return ChildLimits(jobs, memory)
