"""Follows a page whose commands run on several machines, with loopback ports and folders instead.

An address 10.R.0.N:7400 is that of node N. In an `sh` block, each `holdfast serve` starts a server.
A `console` block has commands and their output, in which `...` matches anything.
"""

import contextlib
import os
import pathlib
import re
import shlex
import textwrap
from collections import defaultdict
from collections.abc import Iterator

from tests.api.readme.page import Example
from tests.harness.no_warnings import STRICT, check_no_warnings
from tests.harness.ports import reserve_address
from tests.harness.process import Process, run
from tests.harness.wait import wait_until

_BLOCK = re.compile(r"^( *)```(\w+)\n(.*?)^\1```$", re.MULTILINE | re.DOTALL)
_ADDRESS = re.compile(r"\b10\.\d\.0\.(\d+):7400|\b127\.0\.0\.1:(7499)")
_PATH = re.compile(r"(?<= )/(?:etc|var)/")
_ASSIGNMENT = re.compile(r"(export )?\w+=")
DATA_DIR = "/var/lib/holdfast"


def sections(path: str) -> dict[str, list[tuple[str, str]]]:
    """The language and code of each block, by heading. Leaves out sections without code."""
    text = pathlib.Path(path).read_text(encoding="utf-8")
    found = {heading: [(block[2], textwrap.dedent(block[3])) for block in _BLOCK.finditer(body)]
             for heading, body in re.findall(r"(?ms)^#+ ([^\n]*)\n(.*?)(?=^#|\Z)", text)}
    return {heading: blocks for heading, blocks in found.items() if blocks}


class Reader(contextlib.ExitStack):
    """An operator with one shell. Closing it kills the servers."""

    def __init__(self, holdfast: str, folder: pathlib.Path) -> None:
        super().__init__()
        self.folder = folder
        self.nodes: dict[int, Process] = {}  # the last server that was started with each id
        self.addresses: dict[int, str] = defaultdict(reserve_address)
        self._assignments: list[str] = []
        self._blocks: list[tuple[str, str]] = []
        for name in ("bin", "etc/holdfast", "var/backups/holdfast", "var/lib"):
            (folder / name).mkdir(parents=True)
        (folder / "bin/holdfast").symlink_to(holdfast)
        # The machines would share the default ports. Nobody listens at this endpoint.
        self.env = {"PATH": f"{folder / 'bin'}:{os.environ['PATH']}",
                    "HOLDFAST_ENDPOINT": reserve_address(), "HOLDFAST_LOOPS": "2",
                    "HOLDFAST_LISTEN_BEANSTALK": "none", "HOLDFAST_LISTEN_HTTP": "none", **STRICT}

    @contextlib.contextmanager
    def section(self, path: str, heading: str) -> Iterator[None]:
        """Within it, step() must run each block of the section."""
        self._blocks = sections(path)[heading]
        yield
        assert not self._blocks, f"not run in '{heading}': {self._blocks}"

    def step(self, *machines: int) -> str:
        """Runs the next block, once on each of `machines`. Returns what it printed."""
        language, code = self._blocks.pop(0)
        if language == "sh":
            for line in code.splitlines():
                self.start(line)
            return ""
        assert language == "console", code
        examples = [Example(command, output.strip()) for command, _, output in (
            part.partition("\n") for part in re.split(r"(?m)^\$ ", code)[1:])]
        return "".join(self._check(example, machine)
                       for machine in machines or [0] for example in examples)

    def start(self, line: str) -> None:
        if _ASSIGNMENT.match(line):
            self._assignments.append(line)
            return
        assert line.startswith("holdfast serve "), line
        named = re.search(r"--node-id (\d+)", line)
        node = int(named[1]) if named else 1
        print(f"$ {line}", flush=True)
        self.nodes[node] = self.enter_context(
            Process(["bash", "-c", self._script(f"exec {line}", node)], env=self.env))

    def run(self, command: str, machine: int = 0, codes: range = range(1)) -> str:
        """Returns both outputs. `machine` is the node whose data directory the command means."""
        assert machine or DATA_DIR not in command, f"on which machine? {command}"
        script = self._script(command, machine)
        printed = run("bash", "-c", script, env=self.env, codes=codes).stdout
        print(f"$ {command}\n{printed}", end="", flush=True)
        return printed

    def local(self, text: str, machine: int = 0) -> str:
        """Replaces the page's addresses and paths."""
        text = _ADDRESS.sub(lambda found: self.addresses[int(found[1] or found[2])], text)
        assert not re.search(r"\b10\.\d+\.\d+\.\d+", text), f"not an address of a node: {text}"
        return _PATH.sub(lambda found: f"{self.folder}{found[0]}",
                         text.replace(DATA_DIR, f"{DATA_DIR}-{machine}"))

    def _script(self, command: str, machine: int) -> str:
        lines = "\n".join([*self._assignments, command])
        return f"exec 2>&1\ncd {shlex.quote(str(self.folder))}\n{self.local(lines, machine)}"

    def _check(self, example: Example, machine: int) -> str:
        if _ASSIGNMENT.match(example.command):
            self._assignments.append(example.command)
            return ""
        # A line with only dots also stands for no line.
        output = re.sub(r"(?m)\n?^\.\.\.$\n?", "...", self.local(example.output, machine))
        expected = Example(example.command, output)
        if example.command == "holdfast cluster status":  # The page says to wait for its output.
            wait_until(lambda: expected.fits(self.run(example.command, codes=range(256))),
                       example.output, pause_s=0.5)
            return ""
        printed = self.run(example.command, machine)
        check_no_warnings(printed, example.output)
        assert expected.fits(printed), f"$ {example.command}\nExpected:\n{example.output}"
        return printed
