"""Warns if a worker runs other programs, and systemd would signal them when it stops the service.

A program cannot be attributed to a job, so this watches the whole process.
"""

from __future__ import annotations

import contextlib
import glob
import os
import re
import subprocess
import threading
from typing import Callable

from .._model._warnings import Warnings

_SERVICE = r"(?m)^(?:0:|\d+:name=systemd):(.*)/(.+\.service)$"
_LOOK_S = 1.0
_SYSTEMCTL_S = 2.0


def _read(path: str) -> str:
    with contextlib.suppress(OSError), open(path, encoding="latin-1") as file:
        return file.read()
    return ""


def _ended_children() -> list[str]:
    """The field cminflt, which changes whenever the process has waited for a child."""
    return _read("/proc/self/stat").rpartition(")")[2].split()[8:9]


def _running_children() -> set[str]:
    return {pid for path in glob.glob("/proc/self/task/*/children") for pid in _read(path).split()}


def _spares_programs(parents: str, unit: str) -> bool:
    manager = "--user" if "/user@" in parents else "--system"
    command = ["systemctl", manager, "show", "--property=KillMode", "--", unit]
    try:
        mode = subprocess.check_output(command, stderr=subprocess.DEVNULL, timeout=_SYSTEMCTL_S)
    except (OSError, subprocess.SubprocessError):
        return False
    return mode.startswith(b"KillMode=") and b"control-group" not in mode


def watch_programs(warnings: Warnings, is_busy: Callable[[], bool]) -> Callable[[], None]:
    """Looks once a second. The returned function looks a last time, and may wait for systemctl."""
    service = "INVOCATION_ID" in os.environ and re.search(_SERVICE, _read("/proc/self/cgroup"))
    if not service:
        return lambda: None
    parents, unit = service.groups()
    ended, running, stopped = _ended_children(), _running_children(), threading.Event()

    def watch() -> None:
        is_last = False
        while not is_last:
            is_last = stopped.wait(_LOOK_S)
            if _ended_children() != ended or (is_busy() and _running_children() != running):
                if not _spares_programs(parents, unit):
                    warnings.warn("stop_signals_programs", "", f"The service is {unit}.")
                return

    def stop() -> None:
        stopped.set()
        thread.join(2 * _SYSTEMCTL_S)

    thread = threading.Thread(target=watch, name="holdfast-programs", daemon=True)
    thread.start()
    return stop
