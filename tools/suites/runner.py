"""Builds what suites need, runs them, and leaves their results for count_results.py."""

import concurrent.futures
import enum
import os
import pathlib
import shlex
import subprocess
import sys
import threading
import time
from collections.abc import Mapping, Sequence

from tools.releasing.checkout import RELEASED
from tools.suites import cpu_time
from tools.suites.table import Suite

_BAZEL_FLAGS = ("--keep_going", "--color=no", "--curses=no", "--show_progress",
                "--show_progress_rate_limit=30", "--progress_report_interval=30")
# The commands that print an input.
_PRINTERS = {
    "arm64": ("tools/build/release_binary", "--arch", "arm64"),
    "parsers": ("bazel", "query", "attr(generator_function, holdfast_fuzz_test, //...)"),
    "tuned": ("tools/build/tuned_binary", "--for-tests"),
}
_OUTPUT_PERIOD_S = 0.05


class _Output(enum.Enum):
    """When a command's output is printed. A suite that runs beside others holds it back."""

    AT_ONCE = enum.auto()
    AT_THE_END = enum.auto()


class Runner:
    """One run of tools/test. Each suite gets a thread, and writes only its own result files."""

    def __init__(self, results: pathlib.Path, test_flags: Sequence[str],
                 binary: str | None) -> None:
        self._results = results
        self._test_flags = test_flags
        self._inputs: dict[str, object] = {"jobs": 2 * len(os.sched_getaffinity(0)),
                                           "scratch": results}
        if binary:
            self._inputs["holdfast"] = self._inputs["tested"] = binary
        self._bazel = cpu_time.BazelServer()
        self._stopped = threading.Event()
        self._printing = threading.Lock()

    def run(self, suites: Sequence[Suite]) -> int:
        """Returns how many passed. If one of their inputs cannot be built, none of them runs."""
        if not suites or not self._prepare({name for each in suites for name in each.inputs()}):
            return 0
        runs: dict[str, concurrent.futures.Future[bool]] = {}
        with concurrent.futures.ThreadPoolExecutor(len(suites)) as pool:
            try:
                for suite in suites:
                    earlier = [run for name, run in runs.items() if name not in suite.beside]
                    output = _Output.AT_ONCE if len(earlier) == len(runs) else _Output.AT_THE_END
                    runs[suite.name] = pool.submit(self._suite, suite, earlier, output)
                return sum(run.result() for run in runs.values())
            except BaseException:
                self._stopped.set()
                raise

    def _prepare(self, wanted: set[str]) -> bool:
        wanted -= self._inputs.keys()
        if wanted & {"holdfast", "static", "amd64"}:
            if not (folder := self._build("release", ["--config=opt"], "holdfast_static")):
                return False
            self._inputs.setdefault("holdfast", f"{folder}/holdfast")
            self._inputs["static"] = self._inputs["amd64"] = f"{folder}/holdfast_static"
        if "tested" in wanted:
            # With the suites' flags, Bazel keeps its analysis. The target `release` only joins the
            # release's sources, which finds clashes of their names.
            flags = ["--config=given_server", "--config=clang"]
            if not (folder := self._build("server", flags, "release")):
                return False
            self._inputs["tested"] = f"{folder}/holdfast"
        for name in sorted(wanted & _PRINTERS.keys()):
            if not (lines := self._lines(name, _PRINTERS[name])):
                return False
            self._inputs[name] = lines if len(lines) > 1 else lines[0]
        return True

    def _build(self, name: str, flags: Sequence[str], *others: str) -> str:
        """Builds the server and other targets of its package. Returns their folder, or nothing."""
        targets = [f"//server:{target}" for target in ("holdfast", *others)]
        built = (self._part(name, ["bazel", "build", *flags, *targets], {})
                 and self._lines(name, ["bazel", "info", *flags, "bazel-bin"]))
        return f"{built[-1]}/server" if built else ""

    def _lines(self, name: str, command: Sequence[str]) -> list[str]:
        """What the command prints. If it fails or prints nothing, that counts as a failure."""
        done = subprocess.run(command, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, text=True,
                              check=False)
        if done.returncode == 0 and done.stdout:
            return done.stdout.splitlines()
        (self._results / f"{name}.status").write_text("1")
        return []

    def _suite(self, suite: Suite, earlier: Sequence[concurrent.futures.Future[bool]],
               output: _Output) -> bool:
        concurrent.futures.wait(earlier)
        binary = self._inputs.get("tested" if "tested" in suite.inputs() else "holdfast")
        shared = {"HOLDFAST_BIN": str(binary)} if binary else {}
        passed = True
        calls = suite.calls(self._inputs, list(RELEASED)[-1])
        for number, (words, variables) in enumerate(calls, 1):
            # The main thread needs a moment to notice a Ctrl-C that ended the previous command.
            if self._stopped.wait(0.02):
                return False
            name = suite.name if number == 1 else f"{suite.name}-{number}"
            passed &= self._part(name, words, shared | variables, output)
        return passed

    def _part(self, name: str, words: list[str], variables: Mapping[str, str],
              output: _Output = _Output.AT_ONCE) -> bool:
        """Runs one command, and records its output, its exit status and its times."""
        if words[:2] == ["bazel", "test"]:
            words = [*words[:2], *self._test_flags, "--test_summary=terse",
                     f"--build_event_json_file={self._results}/{name}.json", *words[2:]]
        is_bazel = words[0] == "bazel"
        if is_bazel:
            words = [*words[:2], *_BAZEL_FLAGS, *words[2:]]
        self._say(name, shlex.join(words))
        begin, server_before = time.monotonic(), self._bazel.seconds() if is_bazel else 0
        try:
            status, cpu_seconds = self._call(name, words, variables, output)
        except OSError as error:
            self._say(name, str(error))
            status, cpu_seconds = 1, 0
        if is_bazel:
            cpu_seconds += max(self._bazel.seconds() - server_before, 0)
        else:
            # Only Bazel's exit status tells a failed test from a failed build.
            status = int(status != 0)
        seconds = round(time.monotonic() - begin)
        (self._results / f"{name}.status").write_text(str(status))
        (self._results / f"{name}.seconds").write_text(f"{seconds} {cpu_seconds:.0f}")
        self._say(name, f"{seconds} s, {cpu_seconds:.0f} s of CPU" + (", failed" if status else ""))
        return status == 0

    def _call(self, name: str, words: list[str], variables: Mapping[str, str],
              output: _Output) -> tuple[int, float]:
        """Returns the exit status and the CPU time."""
        # A file, because processes that a failed test leaves behind would keep a pipe open.
        path = self._results / f"{name}.log"
        with (path.open("ab") as writer, path.open("rb") as reader,
              subprocess.Popen(words, env={**os.environ, **variables}, stdin=subprocess.DEVNULL,
                               stdout=writer, stderr=writer) as child):
            while (seconds := cpu_time.wait(child, blocks=output is _Output.AT_THE_END)) is None:
                self._print(reader.read())
                time.sleep(_OUTPUT_PERIOD_S)
            if (rest := reader.read()) and output is _Output.AT_THE_END:
                rest = f"=== {name}: its output follows\n".encode() + rest
            self._print(rest)
        return child.returncode, seconds

    def _say(self, name: str, text: str) -> None:
        self._print(f"=== {name}: {text}\n".encode())

    def _print(self, text: bytes) -> None:
        with self._printing:
            sys.stdout.buffer.write(text)
            sys.stdout.buffer.flush()
