"""Counts the test results of Bazel commands: `count_results.py FOLDER [SUITES]`.

For each command NAME the folder has NAME.json, Bazel's build events, and NAME.status, its exit
status. It may also have NAME.seconds. Prints those times, the slowest tests, what failed, and then
"N passed, N failed". The exit status is 1 if anything failed.
A command that did not build all it should is one failure more. If no Bazel test passed, SUITES,
the number of suites that passed, takes their place.
"""

import collections
import json
import pathlib
import sys

# Exit statuses of Bazel that the results of the tests tell all about: all well, a test failed,
# no test was found. Any other says that something was not built.
_TOLD_BY_RESULTS = (0, 3, 4)


def read_events(path):
    """Yields the build events of one command; a command that died may leave a half line."""
    if not path.exists():
        return
    for line in path.read_text(encoding="utf-8").splitlines():
        try:
            yield json.loads(line)
        except json.JSONDecodeError:
            return


def count(name, events, status):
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


def print_times(folder):
    """Prints the time of each command in their order, and the ten slowest tests that really ran."""
    tests = collections.Counter()
    parts = sorted(pathlib.Path(folder).glob("*.seconds"), key=lambda path: path.stat().st_mtime_ns)
    for part in parts:
        print(f"{int(part.read_text()):6} s  {part.stem}")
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


def main(folder, suites_passed=0):
    print_times(folder)
    passed = 0
    failures = []
    for status_file in sorted(pathlib.Path(folder).glob("*.status")):
        name = status_file.stem
        events = read_events(status_file.with_suffix(".json"))
        one_passed, one_failures = count(name, events, int(status_file.read_text()))
        passed += one_passed
        failures += one_failures
    passed = passed or int(suites_passed)
    if passed == 0 and not failures:
        failures.append("no test was run")
    for failure in failures:
        print(failure)
    print(f"{passed} passed, {len(failures)} failed")
    return 1 if failures else 0


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
