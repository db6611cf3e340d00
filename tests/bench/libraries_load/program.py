"""A producer or worker in any language."""

import contextlib
import json
import os
import pathlib
import re
import select
import signal
import subprocess
import tempfile
import time
from collections.abc import Callable, Mapping, Sequence
from typing import Any

from tests.harness.wait import PATIENCE_S, Failed, wait_until

# A library may print other lines.
_RESPONSE = re.compile(rb'^\{.*"seconds".*\n', re.MULTILINE)


class Program:
    """Starts at once, and runs until close(). Only a program that `responds` can be asked."""

    def __init__(self, command: Sequence[object], folder: pathlib.Path, env: Mapping[str, str], *,
                 responds: bool = True) -> None:
        self._words = [str(word) for word in command]
        self._log = tempfile.TemporaryFile("a+", errors="replace")
        self._child = subprocess.Popen(
            self._words, cwd=folder, env={**os.environ, **env}, stdin=subprocess.PIPE,
            stdout=subprocess.PIPE if responds else self._log, stderr=self._log, process_group=0)
        self.pid = self._child.pid

    def ask(self, **request: object) -> Any:
        """Sends a line of JSON, and returns the response."""
        assert self._child.stdin and self._child.stdout
        self._check()
        os.write(self._child.stdin.fileno(), json.dumps(request).encode() + b"\n")
        text, deadline = b"", time.monotonic() + PATIENCE_S
        while not (response := _RESPONSE.search(text)):
            seconds = deadline - time.monotonic()
            if seconds <= 0 or not select.select([self._child.stdout], [], [], seconds)[0]:
                raise self._failure(f"did not respond to {request}")
            if not (more := os.read(self._child.stdout.fileno(), 1 << 20)):
                raise self._failure(f"ended during {request}")
            text += more
        return json.loads(response[0])

    def wait_until(self, condition: Callable[[], bool], what: str, pause_s: float = 0.03) -> None:
        """Fails as soon as the program ends."""
        def holds() -> bool:
            self._check()
            return condition()

        wait_until(holds, what, pause_s=pause_s)

    def signal(self, number: int) -> None:
        """Its children receive the signal too."""
        with contextlib.suppress(ProcessLookupError):
            os.killpg(self.pid, number)

    def close(self) -> None:
        self.signal(signal.SIGKILL)
        self._child.communicate()
        self._log.close()

    def _check(self) -> None:
        # Only close() reaps the child, so no other process can get its id before that.
        if os.waitid(os.P_PID, self.pid, os.WEXITED | os.WNOHANG | os.WNOWAIT):
            raise self._failure("ended")

    def _failure(self, what: str) -> Failed:
        self._log.seek(0)
        return Failed(f"{' '.join(self._words)} {what}:\n{self._log.read()[-3000:]}")
