"""Checks the warning stop_signals_programs.

Each worker sees a made-up control group, in its own mount namespace, and a stand-in for systemctl.
"""

import concurrent.futures
import os
import pathlib
from collections.abc import Sequence
from typing import NamedTuple

from tests.clients import stage
from tests.clients.programs import Program
from tests.harness.wait import PATIENCE_S, wait_until

CODE = "stop_signals_programs"
USER = "/user.slice/user-7.slice/user@7.service"
# java.util.logging closes its handlers at SIGTERM. Without it, warnings go to standard error.
JAVA_LOG = "JDK_JAVA_OPTIONS=-Dslf4j.provider=org.slf4j.helpers.NOP_FallbackServiceProvider"


class Case(NamedTuple):
    """asks: the manager that the worker must ask. lasts: the program runs until the warning."""

    warns: bool
    asks: str = "--system"
    cgroup: str = "0::/system.slice/mail.service"
    systemctl: str = "echo KillMode=control-group"
    kind: str = "program"
    lasts: bool = False
    stops_at_once: bool = False


CASES = {
    "running_program": Case(True, lasts=True),
    "ended_program": Case(True, cgroup="1:name=systemd:/system.slice/mail.service\n0::/"),
    "stop_after_program": Case(True, stops_at_once=True),
    "mixed": Case(False, "--user", f"0::{USER}/app.slice/mail.service", "echo KillMode=mixed"),
    "systemctl_fails": Case(True, systemctl="exit 1"),
    "systemctl_hangs": Case(True, systemctl="exec sleep 600"),
    "no_program": Case(False, asks="", kind="ok"),
    "terminal": Case(False, asks="", cgroup=f"4:memory:{USER}\n0::{USER}/terminal.scope"),
}


def as_service(folder: pathlib.Path, case: Case) -> list[str]:
    """Returns the start of a command. A child, `mount`, has ended before the worker begins."""
    folder.mkdir()
    (folder / "cgroup").write_text(case.cgroup + "\n")
    (folder / "asked").touch()
    if case.lasts:
        (folder / "hold").touch()
    scripts = {"systemctl": f'echo "$*" >> "{folder}/asked"; {case.systemctl}',
               "conformance-program": f'while [ -e "{folder}/hold" ]; do sleep 0.1; done'}
    for name, script in scripts.items():
        (folder / name).write_text(f"#!/bin/sh\n{script}\n")
        (folder / name).chmod(0o755)
    return ["env", "INVOCATION_ID=1", JAVA_LOG, f"PATH={folder}:{os.environ['PATH']}",
            "unshare", "--map-root-user", "--mount",
            "sh", "-c", 'mount --bind "$0" /proc/$$/cgroup && exec "$@"', f"{folder}/cgroup"]


def check_case(running: stage.Stage, command: Sequence[str], name: str) -> None:
    case, folder = CASES[name], running.folder / name
    log = folder / "log"
    with log.open("a") as output:
        worker = Program(command, "hoard", running.leader().address, name, output)
    running.programs.append(worker)
    stage.await_events(worker, "held", 1)
    if case.warns and not case.stops_at_once:
        wait_until(lambda: CODE in log.read_text(), f"the warning in {name}")
        (folder / "hold").unlink(missing_ok=True)
    wait_until(lambda: running.count(name, "total_deleted"), f"the end of the job in {name}")
    worker.ask_to_stop()
    assert worker.end(PATIENCE_S) == 0, (name, log.read_text())
    lines = [line for line in log.read_text().splitlines() if CODE in line]
    assert ["mail.service" in line for line in lines] == [True] * case.warns, (name, lines)
    asked = (folder / "asked").read_text()
    expected = case.asks and f"{case.asks} show --property=KillMode -- mail.service\n"
    assert asked == expected, (name, asked)


def check(holdfast: str, command: Sequence[str]) -> None:
    with (stage.running(holdfast, command, nodes=1) as running,
          concurrent.futures.ThreadPoolExecutor(2) as pool):
        # A script cannot start while a process that another thread has forked has it open.
        starts = {name: as_service(running.folder / name, case) for name, case in CASES.items()}
        for name, case in CASES.items():
            running.add(name, [running.task(case.kind)])
        list(pool.map(lambda name: check_case(running, [*starts[name], *command], name), CASES))
