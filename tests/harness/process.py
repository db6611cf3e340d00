"""Child processes: servers that run until they are stopped, and commands that run to their end."""

import contextlib
import os
import pathlib
import signal
import subprocess
import tempfile
from collections.abc import Callable, Container, Iterable, Mapping
from typing import Any, Self, TypeVar, cast

from tests.harness.wait import PATIENCE_S, Failed, WaitTimeout, place_of, wait_until

_LOG_CHARS_SHOWN = 4000

T = TypeVar("T")
StrPath = str | os.PathLike[str]


class ProcessFailed(Failed):
    """A process ended when it should run, or with the wrong exit code."""


def run(*command: object, codes: Container[int] = (0,), env: Mapping[str, str] | None = None,
        stdin: str = "", timeout_s: float = 2 * PATIENCE_S) -> subprocess.CompletedProcess[str]:
    """Runs a command to its end. Raises ProcessFailed unless its exit code is in `codes`.

    `env` is added to this process's environment.
    """
    words = [str(word) for word in command]
    done = subprocess.run(words, input=stdin, capture_output=True, text=True, timeout=timeout_s,
                          check=False, env={**os.environ, **(env or {})})
    if done.returncode not in codes:
        raise ProcessFailed(
            f"{' '.join(words)}: exit code {done.returncode}: {done.stdout}{done.stderr}")
    return done


class Process:
    """A server. It starts at once, and is killed by close() or at the end of a `with` block.

    `folder` holds the file `log`, with the output of all starts. Without one, the process gets a
    temporary folder that close() removes. `env` is added to this process's environment. `popen`
    goes to subprocess.Popen; with start_new_session=True, kill() also ends the server's children.
    """

    def __init__(self, command: Iterable[object], *, folder: StrPath | None = None,
                 env: Mapping[str, str] | None = None, **popen: Any) -> None:
        self._cleanup = contextlib.ExitStack()
        if folder is None:
            folder = self._cleanup.enter_context(temporary_folder())
        self.folder = pathlib.Path(folder)
        self.folder.mkdir(parents=True, exist_ok=True)
        self.log = self.folder / "log"
        self.command = list(command)
        self.env = dict(env or {})
        self._popen_options = {"stdin": subprocess.DEVNULL, **popen}
        self._child: subprocess.Popen[bytes] | None = None
        try:
            self.start()
        except BaseException:
            self._cleanup.close()
            raise

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def start(self) -> Self:
        """Starts `command` again. Requires that the previous start has ended."""
        if self._child and self.running():
            raise ProcessFailed(f"{self._name()} is already running")
        with self.log.open("ab") as log:
            self._child = subprocess.Popen(
                [str(word) for word in self.command], stdout=log, stderr=log,
                env={**os.environ, **self.env}, **self._popen_options)
        return self

    @property
    def pid(self) -> int:
        return self._started().pid

    def running(self) -> bool:
        return self._started().poll() is None

    def signal(self, number: int) -> None:
        """Does nothing if the process has ended. With SIGSTOP, it waits for the effect."""
        self._started().send_signal(number)
        if number == signal.SIGSTOP and self.running():
            wait_until(self._is_frozen, f"{self._name()} to freeze", ignore=OSError)

    def wait(self, timeout_s: float = PATIENCE_S) -> int:
        """Waits for the end. Returns the exit code, or minus the number of the signal."""
        try:
            return self._started().wait(timeout_s)
        except subprocess.TimeoutExpired:
            raise WaitTimeout(
                f"{self._name()} still runs after {timeout_s} s:\n{self.log_tail()}") from None

    def stop(self, timeout_s: float = PATIENCE_S) -> None:
        """Sends SIGTERM and waits. Raises ProcessFailed unless the exit code is 0."""
        self.signal(signal.SIGTERM)
        if self.wait(timeout_s) != 0:
            raise self._ended()

    def kill(self) -> None:
        """Sends SIGKILL and waits."""
        if self._popen_options.get("start_new_session") and self._started().returncode is None:
            with contextlib.suppress(ProcessLookupError):
                os.killpg(self.pid, signal.SIGKILL)
        self._started().kill()
        self._started().wait()

    def close(self) -> None:
        self.kill()
        self._cleanup.close()

    def wait_until(self, condition: Callable[[], T | None], what: str = "", **options: Any) -> T:
        """Like wait.wait_until(), but fails as soon as the process ends, and shows its log."""
        ended = object()
        what = what or place_of(condition)
        try:
            result: Any = wait_until(lambda: condition() if self.running() else ended, what,
                                     **options)
        except WaitTimeout as error:
            raise WaitTimeout(f"{error}\n{self._name()}:\n{self.log_tail()}") from None
        if result is ended:
            raise self._ended()
        return cast(T, result)

    def log_tail(self) -> str:
        return self.log.read_text(encoding="utf-8", errors="replace")[-_LOG_CHARS_SHOWN:]

    def _is_frozen(self) -> bool:
        """On a busy machine, the other threads serve calls until one has taken the signal."""
        threads = pathlib.Path(f"/proc/{self.pid}/task").glob("*/stat")
        return all(stat.read_bytes().rpartition(b") ")[2][:1] in b"TtZX" for stat in threads)

    def _started(self) -> "subprocess.Popen[bytes]":
        assert self._child is not None
        return self._child

    def _name(self) -> str:
        return " ".join(map(str, self.command))

    def _ended(self) -> ProcessFailed:
        code = self._started().returncode
        return ProcessFailed(f"{self._name()} ended with exit code {code}:\n{self.log_tail()}")


def temporary_folder(parent: StrPath | None = None) -> "tempfile.TemporaryDirectory[str]":
    """Creates a folder in `parent`, or else in the test's own temporary folder."""
    return tempfile.TemporaryDirectory(prefix="holdfast-",
                                       dir=parent or os.environ.get("TEST_TMPDIR"))
