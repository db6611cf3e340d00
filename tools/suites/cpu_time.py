"""Measures the CPU time of a command, including the processes that it starts."""

import os
import pathlib
import subprocess


def wait(child: subprocess.Popen[bytes], *, blocks: bool) -> float | None:
    """Returns the seconds of a child and of all that it has waited for. None: it still runs."""
    pid, status, usage = os.wait4(child.pid, 0 if blocks else os.WNOHANG)
    if not pid:
        return None
    child.returncode = os.waitstatus_to_exitcode(status)
    return usage.ru_utime + usage.ru_stime


class BazelServer:
    """Bazel's server runs the compilers and the tests, but is no child of the command."""

    def __init__(self) -> None:
        self._pid = ""

    def seconds(self) -> float:
        """Its CPU time so far, with that of its finished actions. Starts it if necessary."""
        if not self._stat().exists():
            self._pid = subprocess.run(["bazel", "info", "server_pid"], stdin=subprocess.DEVNULL,
                                       capture_output=True, text=True, check=False).stdout.strip()
        try:
            # proc(5): utime, stime, cutime and cstime are the fields 14 to 17.
            ticks = self._stat().read_text().rpartition(")")[2].split()[11:15]
        except OSError:  # Bazel cannot start, which its next command reports.
            return 0
        return sum(map(int, ticks)) / os.sysconf("SC_CLK_TCK")

    def _stat(self) -> pathlib.Path:
        return pathlib.Path(f"/proc/{self._pid or 'none'}/stat")
