"""The command line of tools/test, which has the help. It runs in the root of the repository."""

import argparse
import os
import pathlib
import subprocess
import sys
import tempfile
from typing import NoReturn

from tools.build import changed, count_results
from tools.suites import needs, skips, table
from tools.suites.runner import Runner
from tools.suites.table import Suite

# These flags are short for --only.
_SHORTHANDS = {"--gcc": "gcc", "--static": "empty-root,static-end-to-end", "--tuned": "tuned",
               "--sanitizers": "sanitizers"}
_FAST = Suite("fast", "long", "every Bazel test once", ("bazel test --config=clang //...",))


def _refuse(message: str) -> NoReturn:
    print(f"tools/test: {message}", file=sys.stderr)
    sys.exit(2)


def _options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="tools/test", usage="see tools/test --help")
    scope = parser.add_mutually_exclusive_group()
    scope.add_argument("--changed", nargs="?", const="HEAD")
    scope.add_argument("--only", action="append")
    for flag, names in _SHORTHANDS.items():
        scope.add_argument(flag, dest="only", action="append_const", const=names)
    for tier in ("more", "long"):
        scope.add_argument(f"--{tier}", dest="tier", action="store_const", const=tier)
    scope.add_argument("--fast", action="store_true")
    for flag in ("--list", "--rerun", "--short"):
        parser.add_argument(flag, action="store_true")
    parser.add_argument("--binary", type=os.path.abspath)
    parser.add_argument("revision", nargs="?")  # It may follow another flag.
    options = parser.parse_args()
    if options.revision and options.changed != "HEAD":
        parser.error(f"unexpected argument '{options.revision}'")
    if options.changed is not None:
        options.changed = options.revision or options.changed or "HEAD"
    elif options.short:
        parser.error("--short needs --changed")
    if options.binary and not (os.path.isfile(options.binary)
                               and os.access(options.binary, os.X_OK)):
        parser.error(f"--binary {options.binary} is not a program")
    return options


def _select(options: argparse.Namespace) -> list[Suite]:
    suites = table.read()
    if options.only:
        names = set(",".join(options.only).split(","))
        if unknown := names - {suite.name for suite in suites}:
            _refuse(f"there is no suite '{min(unknown)}'; see tools/test --list")
        return [suite for suite in suites if suite.name in names]
    if options.changed:
        try:
            files = changed.changed_files(options.changed)
        except SystemExit as error:
            _refuse(str(error))
        return [suite for suite in suites if suite.covers_any(files)]
    if options.fast:
        return [_FAST]
    if options.list and not options.tier:
        return suites
    if (options.tier != "long" and not options.list
            and subprocess.check_output(["tools/build/system"], text=True).strip() != "debian-12"):
        print("The linters and tsan need Debian 12, so this runs tools/test --fast.")
        return [_FAST]
    return [suite for suite in suites if suite.tier == (options.tier or "main")]


def _obstacle(suite: Suite, options: argparse.Namespace) -> str:
    """Why a selected suite does not run. Empty: it runs."""
    if "packages" in suite.inputs():
        return "it needs the packages, so run tools/release --quick"
    if options.changed and (options.short or suite.tier == "release"):
        return f"it covers the change, so consider tools/test --only {suite.name}"
    missing = needs.missing(suite.needs)
    return f"it needs {' and '.join(missing)}" if missing else ""


def _changed_tests(revision: str) -> list[Suite]:
    files = changed.changed_files(revision)
    targets = changed.changed_tests(files) if files else []
    command = " ".join(["bazel test --config=clang --local_test_jobs={jobs}", *targets])
    return [Suite("changed", "main", "the tests of the change", (command,))] if targets else []


def _left_out() -> list[str]:
    return ["This run left out the following. CI also runs them, with tools/test --more:",
            *(f"  {suite.subject}" for suite in table.read() if suite.tier == "more"),
            "tools/test --list shows the long suites, which CI does not run."]


def _test(selected: list[Suite], options: argparse.Namespace, results: str) -> int:
    skipped = {suite.name: why for suite in selected if (why := _obstacle(suite, options))}
    if options.only and skipped:
        _refuse("; ".join(f"cannot run {name}: {why}" for name, why in skipped.items()))
    suites = [suite for suite in selected if suite.name not in skipped]
    # The query for changed tests loads every package, and so needs every library.
    is_ci = not options.changed and all(suite.tier in ("main", "more") for suite in suites)
    subprocess.run(["tools/setup", *(["ci"] if is_ci else [])], check=True)
    # These come before the release build, so that their failures show early.
    first = _changed_tests(options.changed) if options.changed else []
    if first or suites:
        print("=== suites:", ", ".join(suite.name for suite in first + suites))
    runner = Runner(pathlib.Path(results), ["--nocache_test_results"] if options.rerun else [],
                    options.binary)
    passed = runner.run(first) + runner.run(suites)
    for name, why in skipped.items():
        print(f"=== {name}: skipped: {why}")
    if options.changed and not first and not suites:
        print(f"No test ran for what differs from {options.changed}.\n0 passed, 0 failed")
        return 0
    notes = [f"Skipped: {test}" for test in skips.find(pathlib.Path(results))]
    if selected == [suite for suite in table.read() if suite.tier == "main"]:
        notes += _left_out()
    return count_results.main(results, passed, notes)


def main() -> int:
    options = _options()
    suites = _select(options)
    if options.list:
        for suite in suites:
            needed = f" (needs {', '.join(suite.needs)})" if suite.needs else ""
            print(f"{suite.name:18} {suite.tier:8} {suite.subject}{needed}")
        return 0
    with tempfile.TemporaryDirectory() as results:
        return _test(suites, options, results)


if __name__ == "__main__":
    try:
        sys.exit(main())
    except table.TableError as mistake:
        _refuse(str(mistake))
    except (subprocess.CalledProcessError, BrokenPipeError):
        sys.exit(1)  # A failed command has already said why.
    except KeyboardInterrupt:
        sys.exit(130)
