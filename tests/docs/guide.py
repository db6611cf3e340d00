"""Follows one guide as a reader of one language would.

Four adjacent blocks, one for each language, are one program. Its first line names its file, and the
`text` block after it is its output. `console` blocks are commands with their output. They all
run with warnings=error, and fail at a warning whose code is not in that output.
"""

import dataclasses
import os
import pathlib
import re
import shlex
import subprocess
import threading
from collections.abc import Iterator, Mapping

from tests.api.readme.page import Example, Page
from tests.api.readme.terminal import Terminal
from tests.clients.pages import PATIENCE_S
from tests.docs.languages import LANGUAGES, Language
from tests.harness.no_warnings import STRICT, check_no_warnings
from tests.harness.node import Node
from tests.harness.ports import reserve_port

_FENCES = [kind.fence for kind in LANGUAGES.values()]


@dataclasses.dataclass(frozen=True)
class Program:
    code: Mapping[str, str]  # by the language of the block
    output: str  # Empty for a test.


def steps(path: pathlib.Path) -> Iterator[Program | Example]:
    """Raises LookupError for code in one of the four languages that is not part of a program."""
    page = Page(str(path))
    while language := page.upcoming():
        if language == "console":
            yield from page.next_examples()
        elif language in _FENCES:
            code = {fence: page.next(fence) for fence in _FENCES}
            yield Program(code, page.next("text").strip() if page.upcoming() == "text" else "")
        else:
            page.next(language)


def _run(command: list[str | pathlib.Path], output: str, folder: pathlib.Path,
         environment: Mapping[str, str]) -> None:
    """Runs a program until it ends or has printed `output`. A worker then gets SIGTERM."""
    expected, printed = Example("", output or "..."), ""
    with (subprocess.Popen(command, cwd=folder, env={**environment, **STRICT}, text=True,
                           stdout=subprocess.PIPE,
                           stderr=(log := (folder / "stderr").open("w"))) as program, log):
        watchdog = threading.Timer(PATIENCE_S, program.kill)
        watchdog.start()
        assert program.stdout is not None
        for line in program.stdout:
            printed += line
            if output and expected.fits(printed):
                try:
                    program.wait(1)
                except subprocess.TimeoutExpired:
                    program.terminate()
        program.wait()
        watchdog.cancel()
    # A JVM exits with 143 after SIGTERM, and a program without a handler dies of it.
    assert program.returncode in (0, 143, -15) and expected.fits(printed), (
        f"exit code {program.returncode}. Expected:\n{output}\nPrinted:\n{printed}\n"
        + (folder / "stderr").read_text()[-3000:])
    check_no_warnings(printed + (folder / "stderr").read_text(), output)


def _wait_for_dead_letters(node: Node, command: str) -> None:
    """A dead letter reaches another shard only after its job has failed, and later under load."""
    if queue := re.search(r"--queue (\S+\.dead)\b", command):
        node.wait_until(lambda: re.search(
            r"(?m)^ready: [1-9]", node.cli("queue", "get", queue[1], codes=[0, 1]).stdout))


def follow(path: pathlib.Path, language: Language, holdfast: str) -> int:
    """Runs the page's programs and commands on a new node. Returns the number of programs."""
    flags = re.findall(r"<!-- test: serve (.*?) -->", path.read_text(encoding="utf-8"))
    receiver, programs = str(reserve_port()), 0
    with Node(holdfast, *shlex.split(" ".join(flags).replace("8080", receiver)),
              listen_http="127.0.0.1:0") as node:
        def local(text: str) -> str:
            text = text.replace("127.0.0.1:7480", node.ports()["http"])
            return re.sub(r"\b8080\b", receiver, text.replace("127.0.0.1:7400", node.address))

        (node.folder / "bin").mkdir()
        (node.folder / "bin/holdfast").symlink_to(holdfast)
        environment = {**os.environ, "HOLDFAST_ENDPOINT": node.address, "HOLDFAST_BIN": holdfast,
                       "PATH": f"{node.folder / 'bin'}:{os.environ['PATH']}"}
        (node.folder / "reader").mkdir()
        with Terminal(node.folder / "reader", environment) as terminal:
            for step in steps(path):
                if isinstance(step, Example):
                    _wait_for_dead_letters(node, step.command)
                    # A command may exit with 1 only if the page shows text to compare.
                    shows_text = step.output.replace("...", "").strip()
                    printed = terminal.run(local(step.command), (0, 1) if shows_text else (0,),
                                           step.output)
                    assert Example("", local(step.output)).fits(printed), (
                        f"$ {step.command}\nExpected:\n{step.output}\nPrinted:\n{printed}")
                    continue
                programs += 1
                code = step.code[language.fence]
                name = re.match(r"(?:#|//) ([\w.-]+)\n", code)
                assert name, f"the first line must name the file:\n{code}"
                file = node.folder / f"program{programs}" / name[1]
                assert step.output or language.is_test(file), f"no output follows {name[1]}"
                file.parent.mkdir()
                file.write_text(local(code), encoding="utf-8")
                _run(language.command(file), local(step.output), file.parent, environment)
    return programs
