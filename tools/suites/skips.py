"""Finds the skipped tests in the output of a run."""

import pathlib
import re
import urllib.parse
from collections.abc import Iterator

from tools.build.count_results import read_events

# One pattern for each test framework. Its group names the test, and the reason if there is one.
_SKIP = re.compile("|".join((
    r"^SKIPPED: (.+)",  # tools/build/python_main.py, and our own runners
    r"^\[  SKIPPED \] (\S+) \(",  # GoogleTest
    r"^(.+ \.\.\. skipped .+)",  # unittest with --verbose
    r"^ *--- SKIP: (\S+)",  # Go
    r"^ *(?:ok \d+ -|﹣) (.+ # .+)",  # Node.js
    r"Tests run: .*(Skipped: [1-9].* in \S+)$",  # Maven
)), re.MULTILINE)


def _logs(results: pathlib.Path) -> Iterator[tuple[str, pathlib.Path]]:
    """Yields the log of each command and of each Bazel test, with its name."""
    for log in sorted(results.glob("*.log")):
        events = log.with_suffix(".json")
        if not events.exists():
            yield log.stem, log
        for event in read_events(events):
            for output in event.get("testResult", {}).get("testActionOutput", ()):
                if output["name"] == "test.log":
                    path = urllib.parse.unquote(urllib.parse.urlsplit(output["uri"]).path)
                    yield event["id"]["testResult"]["label"], pathlib.Path(path)


def find(results: pathlib.Path) -> list[str]:
    """One line for each skipped test. `results` is the folder that the Runner has written."""
    return sorted({f"{name}: {match[match.lastindex or 0]}"
                   for name, log in _logs(results) if log.exists()
                   for match in _SKIP.finditer(log.read_text("utf-8", errors="replace"))})
