"""A terminal: a shell that runs one command after the other, as a reader types them."""

import contextlib
import os
import pathlib
import re
import signal
import subprocess
import threading
from types import TracebackType
from typing import Self

from tests.harness.no_warnings import STRICT, check_no_warnings

COMMAND_S = 60
_END = "=== end of the command, exit code "


class Terminal:
    """Variables and the current folder last from one command to the next.

    Everything that the commands start ends with the terminal. A warning fails its command, unless
    the page's output, `shown`, has its code.
    """

    def __init__(self, folder: pathlib.Path, environment: dict[str, str]) -> None:
        self._shell = subprocess.Popen(
            # A test that runs in the background ignores Ctrl-C, and a JVM would inherit that.
            ["/usr/bin/env", "--default-signal=INT", "/bin/bash"],
            cwd=folder,
            env=environment | STRICT,
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
            start_new_session=True,
        )

    def __enter__(self) -> Self:
        return self

    def __exit__(
        self,
        kind: type[BaseException] | None,
        error: BaseException | None,
        trace: TracebackType | None,
    ) -> None:
        self._signal(signal.SIGKILL)
        self._shell.communicate()

    def start(self, command: str) -> None:
        """Runs a command that does not end by itself."""
        assert self._shell.stdin is not None
        print(f"$ {command.strip()}", flush=True)
        # Standard input is the next commands, which no program may read.
        self._shell.stdin.write(f'{{ {command}\n}} </dev/null\necho "{_END}$?"\n')
        self._shell.stdin.flush()

    def read_until(self, pattern: str, shown: str = "") -> re.Match[str]:
        """Reads lines up to one that has the pattern. Everything read is in `string`."""
        assert self._shell.stdout is not None
        watchdog = threading.Timer(COMMAND_S, self._signal, [signal.SIGKILL])
        watchdog.start()
        text = ""
        try:
            for line in self._shell.stdout:
                print(line, end="", flush=True)
                check_no_warnings(line, shown)
                text += line
                if match := re.search(pattern, text):
                    return match
        finally:
            watchdog.cancel()
        raise RuntimeError(f"the shell ended, or {COMMAND_S} s passed, without '{pattern}'")

    def run(self, command: str, exit_codes: tuple[int, ...] = (0,), shown: str = "") -> str:
        """Runs a command to its end and returns what it printed."""
        self.start(command)
        end = self.read_until(re.escape(_END) + r"(\d+)", shown)
        if int(end[1]) not in exit_codes:
            raise RuntimeError(f"exit code {end[1]}")
        return end.string[: end.start()]

    def interrupt(self) -> None:
        """Ctrl-C."""
        self._signal(signal.SIGINT)

    def _signal(self, number: signal.Signals) -> None:
        with contextlib.suppress(ProcessLookupError):
            os.killpg(self._shell.pid, number)
