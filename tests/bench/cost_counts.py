"""Reads the counts of callgrind, strace and /proc, and turns them into costs per job."""

import collections
import dataclasses
import re
from collections.abc import Iterable

INSTRUCTIONS = "instructions"
ALLOCATIONS = "allocations"
SYSTEM_CALLS = "system calls"
WAKE_UPS = "wake-ups"
_DECIMALS = {INSTRUCTIONS: 0, ALLOCATIONS: 2, SYSTEM_CALLS: 3, WAKE_UPS: 3}

# A count for each function, system call or thread.
Parts = dict[str, float]
# The parts of each measure.
Counts = dict[str, Parts]

_ALLOCATOR = re.compile(
    r"(__libc_|__GI___libc_)?(malloc|calloc|realloc|memalign|posix_memalign|aligned_alloc)(@.*)?"
    r"|_mid_memalign.*|operator new(\[\])?\(.*|holdfast::TakeBlock\(.*")
_FUNCTION = re.compile(r"(c?fn)=(?:\((\d+)\) ?)?(.*)")
_SYSTEM_CALL = re.compile(r"^\d+ +(\w+)\(", re.MULTILINE)


@dataclasses.dataclass
class Window:
    """What the server did in a span of time."""

    counts: Counts
    seconds: float
    jobs: int


def parse_callgrind(lines: Iterable[str]) -> Counts:
    """Returns each function's own instructions, and its calls to an allocator.

    Reads a complete dump with one position and one event in each line. The format is chapter 3 of
    Valgrind's technical documentation. Raises ValueError unless the parts add up to its total.
    """
    instructions: Parts = collections.defaultdict(int)
    allocations: Parts = collections.defaultdict(int)
    names: dict[str, str] = {}
    current = {"fn": "", "cfn": ""}
    follows_call = False
    total = None
    for line in lines:
        if line.startswith(tuple("0123456789+-*")):
            # The line after a call repeats the callee's instructions.
            if not follows_call:
                instructions[current["fn"]] += sum(map(int, line.split()[1:2]))
            follows_call = False
        elif function := _FUNCTION.match(line):
            role, number, name = function.groups()
            current[role] = names.setdefault(number, name) if number else name
        elif line.startswith("calls="):
            follows_call = True
            # operator new calls malloc, which is still one allocation.
            if _ALLOCATOR.fullmatch(current["cfn"]) and not _ALLOCATOR.fullmatch(current["fn"]):
                allocations[current["fn"]] += int(line.removeprefix("calls=").split()[0])
        elif line.startswith("totals:"):
            total = int(line.split()[1])
    if total != sum(instructions.values()):
        raise ValueError(f"callgrind's dump has {sum(instructions.values())} instructions, "
                         f"but its total is {total}")
    return {INSTRUCTIONS: dict(instructions), ALLOCATIONS: dict(allocations)}


def parse_strace(text: str) -> Counts:
    """Counts the calls that begin in a part of the output of `strace -f -o FILE`."""
    return {SYSTEM_CALLS: dict(collections.Counter(_SYSTEM_CALL.findall(text)))}


def parse_threads(statuses: Iterable[str]) -> Counts:
    """Counts how often threads have slept, from the texts of /proc/PID/task/*/status."""
    sleeps: Parts = collections.defaultdict(int)
    for status in statuses:
        fields = dict(line.split(":", 1) for line in status.splitlines())
        sleeps[fields["Name"].strip()] += int(fields["voluntary_ctxt_switches"])
    return {WAKE_UPS: dict(sleeps)}


def subtract(parts: Parts, other: Parts, times: float = 1) -> Parts:
    return {name: parts.get(name, 0) - times * other.get(name, 0) for name in parts | other}


def per_job(rounds: list[Window], idle: list[Window]) -> Counts:
    """Subtracts what an idle server does in the same time, and divides by the jobs.

    Each measure comes from its lowest round and its lowest idle window, because a disturbance, such
    as a flush or a batch that was split, only adds work.
    """
    def lowest(candidates: list[Parts]) -> Parts:
        return min(candidates, key=lambda parts: sum(parts.values()))

    def divide(parts: Parts, by: float) -> Parts:
        return {name: count / by for name, count in parts.items()}

    costs = {}
    for measure in rounds[0].counts:
        per_second = lowest([divide(window.counts[measure], window.seconds) for window in idle])
        costs[measure] = lowest([
            divide(subtract(window.counts[measure], per_second, window.seconds), window.jobs)
            for window in rounds])
    return costs


def heading(old: str = "old", new: str = "new") -> str:
    measures = "".join(f"{measure:>28}" for measure in _DECIMALS)
    return f"{'per job':20}{measures}\n{'':20}" + f"{old:>10}{new:>9}{'change':>9}" * 4


def row(load: str, old: Counts, new: Counts) -> str:
    cells = []
    for measure, decimals in _DECIMALS.items():
        before, after = (round(sum(side[measure].values()), 6) for side in (old, new))
        change = f"{(after / before - 1) * 100:+z.1f} %" if before > 0 else "-"
        cells.append(f"{before:z10,.{decimals}f}{after:z9,.{decimals}f}{change:>9}")
    return f"{load:20}" + "".join(cells)


def details(load: str, old: Counts, new: Counts, limit: int) -> str:
    """Lists the parts of each measure that differ most."""
    lines = []
    for measure, decimals in _DECIMALS.items():
        lines.append(f"\n{load}: {measure} per job\n{'old':>10}{'new':>10}{'change':>10}")
        changes = subtract(new[measure], old[measure])
        for name, change in sorted(changes.items(), key=lambda item: -abs(item[1]))[:limit]:
            if round(change, decimals):
                figures = (old[measure].get(name, 0), new[measure].get(name, 0), change)
                lines.append("".join(f"{figure:z10,.{decimals}f}" for figure in figures)
                             + f"  {name:.160}")
    return "\n".join(lines)
