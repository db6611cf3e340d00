"""Runs this checkout's libraries with the last release's server, and without their streams.

The run `new-level` uses a program in new_level/, which resumes the queue "q" with only_holds. It
prints "done", or the error's reason and message. The other runs are the conformance suite.
"""

import concurrent.futures
import os
import pathlib
import shutil
import tempfile
import traceback
from collections.abc import Sequence
from typing import NamedTuple

from tests.clients import library
from tests.clients.released import builds
from tests.harness import process
from tests.harness.node import Node

RUNS = ("streams", "calls", "old-streams", "old-calls", "new-level")
RUNS_AT_ONCE = 2  # They mostly wait.
NEW_LEVEL = pathlib.Path(__file__).resolve().with_name("new_level")
# The variables that choose each path.
PATHS = {
    "python": {"streams": ["ENQUEUE_FORM=async"], "calls": ["WITHOUT_H2=1"]},
    "node": {"streams": []},
    "go": {"streams": []},
    "java": {"streams": []},
    "cpp": {"streams": [], "calls": ["HOLDFAST_WARNINGS=error"]},
}
# These parts may provoke warnings, so a library that rejects those skips them.
WITH_WARNINGS = ("features", "abilities", "handler_endings", "endings", "warnings")
# These need a feature level that the last release lacks.
WITH_NEW_LEVEL = ("warnings", "late_work")


class Programs(NamedTuple):
    conformance: Sequence[object]
    new_level: Sequence[object] = ()


def build(language: str, folder: pathlib.Path) -> Programs:
    if language == "python":
        python = builds.python(builds.ROOT, folder)
        return Programs([python, "client/python/tests/conformance.py"],
                        [python, NEW_LEVEL / "resume.py"])
    if language == "node":
        package = builds.node(builds.ROOT, folder)
        return Programs(["node", package / "test/conformance.mjs"],
                        ["node", shutil.copy(NEW_LEVEL / "resume.mjs", package)])
    if language == "go":
        for source in "./internal/conformance", shutil.copy(NEW_LEVEL / "resume.go", folder):
            builds.go("build", "-o", folder, source, cwd=builds.ROOT / "client/go")
        return Programs([folder / "conformance"], [folder / "resume"])
    if language == "java":
        target = builds.java(builds.ROOT, folder)
        path = f"{folder}:{target}/classes:{(target / 'classpath').read_text()}"
        builds.run("javac", "-cp", path, "-d", folder, "-sourcepath", "client/java/src/test/java",
                   "client/java/src/test/java/io/holdfast/Conformance.java",
                   NEW_LEVEL / "Resume.java")
        java = ["java", *builds.QUICK_JVM.split(), "-cp", path]
        return Programs([*java, "io.holdfast.Conformance"], [*java, "Resume"])
    builds.run("bazel", "build", "--config=clang", "//client/examples/cpp:conformance")
    built = builds.run("bazel", "info", "--config=clang", "bazel-bin").strip()
    return Programs([shutil.copy(f"{built}/client/examples/cpp/conformance", folder)])


def check_new_level(old: str, holdfast: str, language: str, program: Sequence[object]) -> None:
    """The last release's server would ignore only_holds, and end the pause."""
    with Node(old, shards=1) as node:
        def resume() -> str:
            output = process.run(*program, env={"HOLDFAST_ENDPOINT": node.address}).stdout
            assert node.ask("queue", "get", "q")["paused"], f"the pause has ended: {output}"
            return output.strip()

        node.cli("enqueue", "q", "job")
        node.cli("pause", "q")
        with_old_server = resume()
        node.binary = holdfast
        node.restart().wait_ready()
        for refusal in with_old_server, resume():
            assert refusal.startswith("SERVER_TOO_OLD") and "level 10" in refusal, refusal
        node.cli("cluster", "upgrade")
        assert (output := resume()) == "done", output
    print(f"{language}: new-level passed: {with_old_server}", flush=True)


def check_run(old: str, holdfast: str, language: str, run: str, programs: Programs) -> None:
    if run == "new-level" and programs.new_level:
        check_new_level(old, holdfast, language, programs.new_level)
    if (variables := PATHS[language].get(run.removeprefix("old-"))) is None:
        return
    left_out = set(WITH_WARNINGS if "HOLDFAST_WARNINGS=error" in variables else ())
    left_out.update(WITH_NEW_LEVEL if run.startswith("old-") else ())
    print(f"=== {language}: {run}", flush=True)
    library.check(old if run.startswith("old-") else holdfast, language,
                  ["env", *variables, *map(str, programs.conformance)], long=True,
                  parts=[part for part in library.PARTS if part not in left_out])


def check(holdfast: str, commit: str, languages: Sequence[str], runs: Sequence[str]) -> None:
    """Builds the server of `commit` if it needs one, unless HOLDFAST_RELEASED names it."""
    os.chdir(builds.ROOT)
    with tempfile.TemporaryDirectory(prefix="holdfast-fallbacks-") as folder:
        needs_old = not set(runs) <= {"streams", "calls"}
        old = builds.server(commit, pathlib.Path(folder)) if needs_old else ""
        programs = {language: build(language, pathlib.Path(tempfile.mkdtemp(dir=folder)))
                    for language in languages}
        with concurrent.futures.ProcessPoolExecutor(RUNS_AT_ONCE) as pool:
            results = {f"{language}: {run}":
                       pool.submit(check_run, old, holdfast, language, run, built)
                       for language, built in programs.items() for run in runs}
    errors = {name: error for name, result in results.items() if (error := result.exception())}
    for error in errors.values():
        traceback.print_exception(error)
    if errors:
        raise SystemExit(f"these runs failed: {', '.join(errors)}")
