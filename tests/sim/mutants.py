"""Runs the rows of mutants.txt and prints what caught each mutant.

Needs binaries that were built with --define=mutants=on; tools/mutants builds them. The table must
name every mutant of base/mutant.h.
"""

import argparse
import concurrent.futures
import os
import pathlib
import re
import subprocess
import sys
import tempfile
import time

# Not resolved: a test sees the files through links.
_HERE = pathlib.Path(__file__).absolute().parent


class Row:
    """One line of the table."""

    def __init__(self, mutant, row, caught_by, seeds, in_ci):
        self.mutant = mutant
        self.row = row
        self.kind, _, self.what = caught_by.partition(":")
        self.seeds = int(seeds)
        self.in_ci = in_ci == "ci"


class Result:
    """What became of a row."""

    def __init__(self, row, caught, how, seconds):
        self.row = row
        self.caught = caught
        self.how = how
        self.seconds = seconds


def read_table(path=_HERE / "mutants.txt"):
    """The rows, in order."""
    lines = [line.partition("#")[0].split() for line in path.read_text().splitlines()]
    return [Row(*line) for line in lines if line]


def mutants_in_code(path):
    """The names of the mutants of base/mutant.h, without their k."""
    body = re.search(r"enum class Mutant[^{]*\{(.*?)\};", path.read_text(), re.DOTALL).group(1)
    names = re.findall(r"^\s*k(\w+)", body, re.MULTILINE)
    return [name for name in names if name not in ("None", "Count")]


def _run_sim(row, binaries):
    """(caught, how) of a row whose mutant the simulator must catch."""
    run = subprocess.run(
        [binaries / "tests/sim/sim", "--mutant", row.mutant, "--profile", row.what, "--seeds",
         f"1..{row.seeds}", "--jobs", "1"],
        capture_output=True, text=True, check=False)
    found = re.search(r'VIOLATION profile=\S+ seed=(\d+) rule="([^"]*)"', run.stdout)
    if found:
        return True, f"{row.what} seed {found.group(1)}: {found.group(2)}"
    if run.returncode != 0:
        return False, f"could not run: {run.stderr.strip()[:100]}"
    return False, f"{row.what}: not within {row.seeds} seeds"


def _run_script(row, binaries):
    """(caught, how) of a row whose mutant a script must show."""
    script = _HERE.parent.parent / "replication/raft/testdata" / row.what
    runner = binaries / "replication/raft/testing/script_runner"
    run = subprocess.run(
        [runner, "--check", "--ignore-log", "--mutant", row.mutant, script],
        capture_output=True, text=True, check=False)
    differs = run.returncode != 0
    return differs, f"script {row.what}" + ("" if differs else ": the output is the same")


def _run_chaos(row: Row, binaries: pathlib.Path) -> tuple[bool, str]:
    """(caught, how) of a row whose mutant real servers must show, with one attempt per job."""
    for seed in range(1, row.seeds + 1):
        with tempfile.TemporaryDirectory() as directory:
            run = subprocess.run(
                [binaries / "tests/cluster/chaos/chaos", "--binary",
                 binaries.absolute() / "server/holdfast", "--one-attempt", "--profile", row.what,
                 "--minutes", "0.3", "--seed", str(seed), "--directory", directory],
                env={**os.environ, "HOLDFAST_MUTANT": row.mutant},
                capture_output=True, text=True, check=False)
        rules = re.findall(r'^VIOLATION rule="([^"]*)"', run.stdout, re.MULTILINE)
        if rules:
            return True, f"chaos {row.what} seed {seed}: {'; '.join(rules)}"
        if run.returncode != 0:
            return False, f"could not run: {(run.stderr or run.stdout).strip()[-100:]}"
    return False, f"chaos {row.what}: not within {row.seeds} seeds"


def _first_failure(tests: str, run: subprocess.CompletedProcess[str],
                   pattern: str) -> tuple[bool, str]:
    """(caught, how) of a run of tests. The pattern's group is the name of a failed test."""
    output = f"{run.stdout}\n{run.stderr}"
    if failed := re.search(pattern, output, re.MULTILINE):
        return True, f"{tests}: {failed.group(1)}"
    if run.returncode != 0:
        return False, f"could not run: {output.strip()[-100:]}"
    return False, f"{tests}: no test fails"


def _run_test(row: Row, binaries: pathlib.Path) -> tuple[bool, str]:
    """(caught, how) of a row whose mutant must fail a Python test of tests/cluster."""
    module, _, pattern = row.what.partition("/")
    has_faults = "faulty_nodes" in (_HERE.parent / f"cluster/{module}.py").read_text()
    library = [binaries.absolute() / "tests/support/powercut/libfaults.so"] if has_faults else []
    run = subprocess.run(
        [sys.executable, "-m", f"tests.cluster.{module}", binaries.absolute() / "server/holdfast",
         *library, "-k", pattern],
        cwd=_HERE.parent.parent, env={**os.environ, "HOLDFAST_MUTANT": row.mutant},
        capture_output=True, text=True, check=False)
    return _first_failure(module, run, r"^(?:FAIL|ERROR): (test\w+)")


def _run_unit(row: Row, binaries: pathlib.Path) -> tuple[bool, str]:
    """(caught, how) of a row whose mutant must fail a unit test."""
    run = subprocess.run(
        [binaries.absolute() / row.what / "tests", "--gtest_fail_fast"],
        cwd=_HERE.parent.parent, env={**os.environ, "HOLDFAST_MUTANT": row.mutant},
        capture_output=True, text=True, check=False)
    return _first_failure(row.what, run, r"^\[  FAILED  \] ([\w/]+\.\w+)")


RUNNERS = {"sim": _run_sim, "script": _run_script, "chaos": _run_chaos, "test": _run_test,
           "unit": _run_unit}


def run_row(row, binaries):
    """Runs one row."""
    begin = time.monotonic()
    caught, how = RUNNERS[row.kind](row, binaries)
    return Result(row, caught, how, time.monotonic() - begin)


def print_table(results):
    """The table, and the number of mutants that nothing has caught."""
    for result in results:
        mark = "caught" if result.caught else "NOT CAUGHT"
        print(f"{result.row.row}  {result.row.mutant:<28} {mark:<10} {result.seconds:7.1f} s  "
              f"{result.how}")
    missed = sum(not result.caught for result in results)
    print(f"{len(results)} mutants, {len(results) - missed} caught, {missed} not")
    return missed


def main():
    """Runs the chosen rows."""
    parser = argparse.ArgumentParser(description=__doc__.partition("\n")[0])
    parser.add_argument("--bin", type=pathlib.Path, required=True, help="the folder bazel-bin")
    parser.add_argument("--subset", choices=["all", "ci"], default="all")
    parser.add_argument("--mutant", action="append", default=[])
    parser.add_argument("--jobs", type=int, default=os.cpu_count())
    arguments = parser.parse_args()
    rows = [row for row in read_table()
            if (arguments.subset == "all" or row.in_ci)
            and (not arguments.mutant or row.mutant in arguments.mutant)]
    with concurrent.futures.ThreadPoolExecutor(arguments.jobs) as pool:
        results = list(pool.map(lambda row: run_row(row, arguments.bin), rows))
    return 1 if print_table(results) or not rows else 0


if __name__ == "__main__":
    sys.exit(main())
