"""Checks a library whose only endpoint is a host name with three addresses, two of which hang.

The scenarios mostly wait, so they run at the same time, on one node. CONTRACT.md has the rules.
"""

import argparse
import concurrent.futures
import contextlib
import time
from collections.abc import Iterable, Sequence

from tests.clients import outages, stage
from tests.clients.hanging_name import HangingName
from tests.clients.programs import Program

MOVE_S = 12  # less than the 14 s after which a keepalive ends the connection
SLOWER_MOVES_S = {"cpp": 20}  # It waits for that keepalive.
START_S = 30  # A JVM loads much of gRPC only after its first connection, beside other new JVMs.
PENDING_RENEWAL_S = 15
ENQUEUES = 30  # enough to open an EnqueueStream


class Scene(outages.Scene):
    """Its programs know only the name."""

    def __init__(self, running: stage.Stage, command: Sequence[str], name: str,
                 move_s: int) -> None:
        super().__init__(running, command, name)
        self.move_s = outages.stretched(move_s)
        self.host = HangingName(running.leader().address, running.folder / f"{name}.hosts")
        self.enter_context(contextlib.closing(self.host))

    def start_at_name(self, role: str, lease_s: float = 600) -> Program:
        self.stage.leader().cli("queue", "set", self.name, "--default-lease", f"{lease_s:.0f}s")
        program = Program([*self.host.prefix, *self._command], role, self.host.endpoint, self.name,
                          self._output)
        self.callback(program.end, 0)
        self._programs.append(program)
        return program

    def ask(self, driver: Program, op: str, **fields: object) -> stage.Json:
        """The time limit begins with the first connection."""
        answers = len(driver.events)
        driver.write({"op": op, **fields})
        self.wait(lambda: self.host.hung or len(driver.events) > answers, "the first connection")
        begin = time.monotonic()
        self.wait(lambda: len(driver.events) > answers, f"the answer to {op}",
                  self.move_s + (0 if answers else START_S))
        self.recoveries_s.append(max(0, driver.events[-1]["at"] - begin))
        return stage.accepted(driver.events[-1])

    def freeze(self) -> None:
        self.step = "the freeze of the address in use"
        self.host.hang_busiest()


def producer(scene: Scene) -> None:
    driver = scene.start_at_name("drive")

    def enqueue() -> None:
        scene.ask(driver, "enqueue", data=scene.stage.task("ok"))
        total = len(driver.events) + ENQUEUES - 1
        for _ in range(ENQUEUES - 1):
            driver.write({"op": "enqueue", "data": scene.stage.task("ok")})
        scene.wait(lambda: len(driver.events) == total, "the later enqueues", scene.move_s)

    enqueue()
    scene.freeze()
    enqueue()
    assert scene.stage.count(scene.name, "ready") == 2 * ENQUEUES, "not added exactly once"


def large_request(scene: Scene) -> None:
    """The libraries are more patient with a large request, but not before it has a connection."""
    scene.ask(scene.start_at_name("drive"), "many", items=[{"hex": "00" * 40_000}] * 30)
    assert scene.stage.count(scene.name, "ready") == 30, "not added exactly once"


def worker(scene: Scene) -> None:
    """One job outlasts its lease before the freeze, and again after it."""
    lease_s = 1.5 * scene.move_s  # A renewal begins when two thirds are left.
    program = scene.start_at_name("serve", lease_s)

    def outlast_lease() -> None:
        end, done = time.monotonic() + lease_s + 1, scene.done()
        (held,) = scene.stage.jobs(scene.name, "JOB_STATE_RESERVED")
        scene.add(["ok"])
        scene.wait(lambda: time.monotonic() > end, "the lease to pass", 2 * lease_s)
        assert not scene.stage.job(held["id"])["failures"], "the running job lost its lease"
        scene.expect_no_charge(program)
        assert scene.done() == done + 1, "the worker takes no more jobs"

    scene.wait(lambda: scene.host.hung, "the first connection")
    scene.add(["ok"])
    scene.wait(lambda: scene.done() == 1, "the first job", scene.move_s + START_S)
    release = scene.hold(program, "ok")
    outlast_lease()
    scene.freeze()
    outlast_lease()
    release()
    scene.wait(lambda: scene.done() == 4, "the completion", scene.move_s)
    scene.expect_no_charge(program)


def pending_job(scene: Scene) -> None:
    driver = scene.start_at_name("drive")
    added = scene.ask(driver, "pend", data=scene.stage.task("ok"))
    if added.get("unsupported"):
        raise outages.Skipped("the program has no command `pend`")

    def await_renewal() -> None:
        before = scene.stage.job(added["id"])["pending_until"]
        scene.wait(lambda: scene.stage.job(added["id"])["pending_until"] != before, "a renewal",
                   PENDING_RENEWAL_S + scene.move_s)

    await_renewal()
    scene.freeze()
    await_renewal()
    scene.ask(driver, "commit")
    scene.wait(lambda: scene.stage.count(scene.name, "ready") == 1, "the release", scene.move_s)


SCENARIOS = {scenario.__name__: scenario
             for scenario in (producer, large_request, worker, pending_job)}


def check(holdfast: str, command: Sequence[str], names: Iterable[str] = SCENARIOS,
          move_s: int = MOVE_S) -> None:
    """move_s: how long the library may stay at an address that hangs."""
    with (stage.running(holdfast, command, nodes=1) as running,
          concurrent.futures.ThreadPoolExecutor(len(SCENARIOS)) as pool):
        runs = {name: pool.submit(outages.passes, Scene(running, command, name, move_s),
                                  SCENARIOS[name]) for name in names}
    failed = [name for name, run in runs.items() if not run.result()]
    assert not failed, f"these scenarios failed: {failed}"


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--only", choices=SCENARIOS, action="append")
    parser.add_argument("--move-s", type=int, default=MOVE_S, help="the limit for moving on")
    parser.add_argument("holdfast", help="the server's program")
    parser.add_argument("program", nargs=argparse.REMAINDER)
    options = parser.parse_args()
    check(options.holdfast, options.program, options.only or SCENARIOS, options.move_s)


if __name__ == "__main__":
    main()
