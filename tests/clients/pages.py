"""Reads code and commands from the documentation, and runs its first programs."""

import contextlib
import os
import pathlib
import re
import subprocess
import sys
import tempfile
import textwrap
import threading
from collections.abc import Iterator, Mapping, Sequence
from typing import IO

from tests.harness.no_warnings import STRICT, check_no_warnings

PATIENCE_S = 60


def section(page: str, heading: str = "") -> str:
    """The text below a second-level heading of docs/PAGE.md, or the whole page."""
    text = pathlib.Path("docs", page + ".md").read_text(encoding="utf-8")
    return text.split(f"\n## {heading}\n")[1].split("\n## ")[0] if heading else text


def fenced(text: str, language: str) -> list[str]:
    return re.findall(rf"^```{language}\n(.*?)^```", text, re.MULTILINE | re.DOTALL)


def commands(text: str) -> list[str]:
    """The indented blocks outside fenced code."""
    prose = re.sub(r"(?ms)^```.*?^```", "", text)
    return [textwrap.dedent(block) for block in re.findall(r"\n\n((?: {4}.*\n)+)", prose)]


def starter_steps(printed: str) -> list[str]:
    """The commands that `holdfast init` prints for a clone: the install, and then the run."""
    _, from_clone, run = re.findall(r"(?m)(?:^  .+\n?)+", printed)
    return textwrap.dedent(from_clone + run).splitlines()


def shell(script: str, folder: pathlib.Path, environment: Mapping[str, str] | None = None) -> str:
    """Runs a block of commands, and returns their output. Shows it only if one fails."""
    done = subprocess.run(
        ["bash", "-exc", script],
        cwd=folder,
        env=environment,
        text=True,
        stdin=subprocess.DEVNULL,
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        timeout=1800,
    )
    if done.returncode:
        raise SystemExit(f"{done.stdout[-6000:]}\nexit code {done.returncode} in {folder}")
    return done.stdout


def check_quotes(blocks: Sequence[str], *files: pathlib.Path) -> None:
    """Each block must be part of a file, apart from whitespace."""
    sources = ["".join(file.read_text(encoding="utf-8").split()) for file in files]
    assert blocks, f"the page does not quote {files}"
    for block in blocks:
        assert any("".join(block.split()) in code for code in sources), f"not in {files}:\n{block}"


@contextlib.contextmanager
def quiet_log() -> Iterator[IO[bytes]]:
    """A file for a program's standard error. At the end it is printed, and must have no warning."""
    with tempfile.TemporaryFile() as log:
        try:
            yield log
        finally:
            log.seek(0)
            sys.stderr.write(printed := log.read().decode(errors="replace"))
    check_no_warnings(printed)


def expect_mail(
    command: Sequence[str | pathlib.Path],
    environment: Mapping[str, str] | None = None,
    folder: pathlib.Path | None = None,
) -> int:
    """Runs a worker until it has handled the example's job. Returns its exit code after SIGTERM."""
    strict = {**(environment or os.environ), **STRICT}
    with quiet_log() as log, subprocess.Popen(command, env=strict, cwd=folder,
                                              stdout=subprocess.PIPE, stderr=log) as worker:
        watchdog = threading.Timer(PATIENCE_S, worker.kill)
        watchdog.start()
        assert worker.stdout is not None
        line = worker.stdout.readline()
        worker.terminate()
        worker.wait()
        watchdog.cancel()
    assert line == b"to anna\n", f"{command} printed {line!r}"
    return worker.returncode
