"""Counts the test results of Bazel commands.

For each command NAME, a folder has NAME.json, Bazel's build events, and NAME.status, its exit
status. It may also have NAME.seconds, its elapsed time and its CPU time. A command that did not
build all it should is one failure more.
"""

import collections
import json
import pathlib
from collections.abc import Iterable, Iterator
from typing import Any

# Exit statuses of Bazel that the results of the tests tell all about: all well, a test failed,
# no test was found. Any other says that something was not built.
_TOLD_BY_RESULTS = (0, 3, 4)


def read_events(path: pathlib.Path) -> Iterator[Any]:
    """Yields the build events of one command; a command that died may leave a half line."""
    if not path.exists():
        return
    for line in path.read_text(encoding="utf-8").splitlines():
        try:
            yield json.loads(line)
        except json.JSONDecodeError:
            return


def count(name: str, events: Iterable[Any], status: int) -> tuple[int, list[str]]:
    """Returns (passed, failures): a number, and one line for each failure."""
    passed = 0
    failures = []
    for event in events:
        if "testSummary" not in event:
            continue
        result = event["testSummary"].get("overallStatus", "NO_STATUS")
        if result == "PASSED":
            passed += 1
        else:
            failures.append(f"{name}: {event['id']['testSummary']['label']}: {result}")
    if status not in _TOLD_BY_RESULTS:
        failures.append(f"{name}: ended with {status}")
    return passed, failures


def print_times(folder: str) -> None:
    """Prints the times of each command in order, and the ten slowest tests that really ran."""
    tests = collections.Counter[str]()
    parts = sorted(pathlib.Path(folder).glob("*.seconds"), key=lambda path: path.stat().st_mtime_ns)
    for part in parts:
        elapsed, cpu = part.read_text().split()
        print(f"{elapsed:>6} s {cpu:>6} s of CPU  {part.stem}")
        for event in read_events(part.with_suffix(".json")):
            result = event.get("testResult", {})
            if result and not (result.get("cachedLocally")
                               or result.get("executionInfo", {}).get("cachedRemotely")):
                label = f"{part.stem} {event['id']['testResult']['label']}"
                tests[label] += int(result.get("testAttemptDurationMillis", 0))
    if tests:
        print("The slowest tests:")
    for label, millis in tests.most_common(10):
        print(f"{millis / 1000:6.0f} s  {label}")


def main(folder: str, suites_passed: int = 0, notes: Iterable[str] = ()) -> int:
    """Prints the times, the notes, what failed, and "N passed, N failed". Returns the exit status.

    If no Bazel test passed, `suites_passed` takes their place.
    """
    print_times(folder)
    for note in notes:
        print(note)
    passed = 0
    failures = []
    for status_file in sorted(pathlib.Path(folder).glob("*.status")):
        name = status_file.stem
        events = read_events(status_file.with_suffix(".json"))
        one_passed, one_failures = count(name, events, int(status_file.read_text()))
        passed += one_passed
        failures += one_failures
    passed = passed or suites_passed
    if passed == 0 and not failures:
        failures.append("no test was run")
    for failure in failures:
        print(failure)
    print(f"{passed} passed, {len(failures)} failed")
    return 1 if failures else 0
