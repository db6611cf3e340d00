"""Runs the conformance suite on the libraries' streams and on the calls that replace them.

Each run uses this checkout's library, with this server or with that of the last release.
"""

import concurrent.futures
import os
import pathlib
import shutil
import tempfile
import traceback
from collections.abc import Sequence

from tests.clients import library
from tests.clients.released import builds

RUNS = ("streams", "calls", "old-streams", "old-calls")
RUNS_AT_ONCE = 2  # They mostly wait.
# The variables that choose each path. Node.js falls back only if its server is old or fails.
PATHS = {
    "python": {"streams": ["ENQUEUE_FORM=async"], "calls": ["WITHOUT_H2=1"]},
    "node": {"streams": []},
    "cpp": {"streams": [], "calls": ["HOLDFAST_WARNINGS=error"]},
}
# These parts may provoke warnings, so a library that rejects those skips them.
WITH_WARNINGS = ("features", "abilities", "handler_endings", "endings", "warnings")
# These need a feature level that the last release lacks.
WITH_NEW_LEVEL = ("warnings", "late_work")


def build(language: str, folder: pathlib.Path) -> list[object]:
    """Returns the command of the conformance program."""
    if language == "python":
        return [builds.python(builds.ROOT, folder), "client/python/tests/conformance.py"]
    if language == "node":
        return ["node", builds.node(builds.ROOT, folder) / "test/conformance.mjs"]
    builds.run("bazel", "build", "--config=clang", "//client/examples/cpp:conformance")
    built = builds.run("bazel", "info", "--config=clang", "bazel-bin").strip()
    return [shutil.copy(f"{built}/client/examples/cpp/conformance", folder)]


def check_run(server: str, language: str, run: str, program: Sequence[object]) -> None:
    if (variables := PATHS[language].get(run.removeprefix("old-"))) is None:
        return
    left_out = set(WITH_WARNINGS if "HOLDFAST_WARNINGS=error" in variables else ())
    left_out.update(WITH_NEW_LEVEL if run.startswith("old-") else ())
    print(f"=== {language}: {run}", flush=True)
    library.check(server, language, ["env", *variables, *map(str, program)], long=True,
                  parts=[part for part in library.PARTS if part not in left_out])


def check(holdfast: str, commit: str, languages: Sequence[str], runs: Sequence[str]) -> None:
    """Builds the server of `commit` if it needs one, unless HOLDFAST_RELEASED names it."""
    os.chdir(builds.ROOT)
    with tempfile.TemporaryDirectory(prefix="holdfast-fallbacks-") as folder:
        needs_old = any(run.startswith("old-") for run in runs)
        old = builds.server(commit, pathlib.Path(folder)) if needs_old else ""
        programs = {language: build(language, pathlib.Path(tempfile.mkdtemp(dir=folder)))
                    for language in languages}
        with concurrent.futures.ProcessPoolExecutor(RUNS_AT_ONCE) as pool:
            results = {f"{language}: {run}": pool.submit(
                check_run, old if run.startswith("old-") else holdfast, language, run, program)
                for language, program in programs.items() for run in runs}
    errors = {name: error for name, result in results.items() if (error := result.exception())}
    for error in errors.values():
        traceback.print_exception(error)
    if errors:
        raise SystemExit(f"these runs failed: {', '.join(errors)}")
