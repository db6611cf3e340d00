"""Reads code and commands from the documentation, and runs its first programs."""

import pathlib
import re
import subprocess
import textwrap
import threading
from collections.abc import Mapping, Sequence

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


def shell(script: str, folder: pathlib.Path, environment: Mapping[str, str] | None = None) -> None:
    """Runs a block of commands, and shows their output only if one fails."""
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


def check_quotes(blocks: Sequence[str], *files: pathlib.Path) -> None:
    """Each block must be part of a file, apart from whitespace."""
    sources = ["".join(file.read_text(encoding="utf-8").split()) for file in files]
    assert blocks, f"the page does not quote {files}"
    for block in blocks:
        assert any("".join(block.split()) in code for code in sources), f"not in {files}:\n{block}"


def expect_mail(
    command: Sequence[str | pathlib.Path],
    environment: Mapping[str, str] | None = None,
    folder: pathlib.Path | None = None,
) -> int:
    """Runs a worker until it has handled the example's job. Returns its exit code after SIGTERM."""
    with subprocess.Popen(command, env=environment, cwd=folder, stdout=subprocess.PIPE) as worker:
        watchdog = threading.Timer(PATIENCE_S, worker.kill)
        watchdog.start()
        assert worker.stdout is not None
        line = worker.stdout.readline()
        worker.terminate()
        worker.wait()
        watchdog.cancel()
    assert line == b"to anna\n", f"{command} printed {line!r}"
    return worker.returncode
