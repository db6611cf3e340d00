"""Writes figures between the markers `<!-- NAME: begin -->` and `<!-- NAME: end -->`."""

import functools
import pathlib
import shutil
import time
import traceback
from collections.abc import Callable, Mapping
from typing import TypeVar

README = "README.md"
MANUAL = "docs/performance.md"
RATES = "tests/bench/libraries.md"
CHART = "docs/images/peers.svg"

# New text, by a file's path and a marker's name. None stands for the whole file.
Blocks = dict[tuple[str, str | None], str]
T = TypeVar("T")


def replaced(page: str, name: str, text: str) -> str:
    """Markers on one line enclose a phrase, and others enclose paragraphs. Raises ValueError."""
    begin, end = f"<!-- {name}: begin -->", f"<!-- {name}: end -->"
    before, _, rest = page.partition(begin)
    old, found, after = rest.partition(end)
    if not found or page.count(begin) != 1 or page.count(end) != 1:
        raise ValueError(f"the page needs one {begin}, followed by one {end}")
    gap = "\n\n" if "\n" in old else ""
    return f"{before}{begin}{gap}{text}{gap}{end}{after}"


def write(root: pathlib.Path, blocks: Blocks) -> None:
    """Changes no file unless all markers exist."""
    files: dict[str, str] = {}
    for (path, name), text in blocks.items():
        files[path] = text if name is None else replaced(
            files.get(path) or (root / path).read_text(encoding="utf-8"), name, text)
    for path, text in files.items():
        (root / path).write_text(text, encoding="utf-8")


def copy(root: pathlib.Path, target: pathlib.Path) -> None:
    """Copies those files with figures that `target` does not have yet."""
    for path in (README, MANUAL, RATES, CHART):
        if not (target / path).exists():
            (target / path).parent.mkdir(parents=True, exist_ok=True)
            shutil.copyfile(root / path, target / path)


def attempt(action: str, steps: Mapping[str, Callable[[], T]]) -> dict[str, T]:
    """Returns the results of the steps that succeed, and prints the errors of the others."""
    results = {}
    for name, step in steps.items():
        print(f"{name}: {action}", flush=True)
        begin = time.monotonic()
        try:
            results[name] = step()
        except Exception:  # No error in one part may cost the other parts their run.
            traceback.print_exc(limit=-1)
        outcome = "done" if name in results else "FAILED"
        print(f"{name}: {outcome} after {time.monotonic() - begin:.0f} s", flush=True)
    return results


def publish(root: pathlib.Path, parts: Mapping[str, Callable[[], Blocks]]) -> list[str]:
    """Writes each part before it measures the next. Returns the names of those that it wrote."""
    def step(name: str) -> None:
        write(root, parts[name]())

    return list(attempt("measuring", {name: functools.partial(step, name) for name in parts}))
