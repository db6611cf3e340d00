"""Checks a library behind a proxy that responds by itself, and on an evenly slow cluster.

The scenarios mostly wait, so they run at the same time, on one node. CONTRACT.md has the rules.
"""

import argparse
import collections
import concurrent.futures
import contextlib
import os
import time
from collections.abc import Callable, Iterable, Sequence
from typing import TypeVar

from tests.clients import stage
from tests.clients.faulty_proxy import FAULTS, FaultyProxy
from tests.clients.programs import Program
from tests.harness.wait import PATIENCE_S, wait_until

RECOVERY_S = 10
STOP_S = 45  # The default stop timeout is 25 s.
LONG_OUTAGE_S = 20  # lets the backoffs grow
SLOW_CALL_S, SLOW_LEASE_S = 4, 20
SLOW_ENQUEUE_S = 6  # A new client gives one attempt about 5 s.
SLOW_JOBS = 160  # five rounds of the role `serve`
ADDRESSES = 5
AnyScene = TypeVar("AnyScene", bound="Scene")


class Skipped(Exception):
    """The scenario cannot run with this server."""


def stretched(limit_s: float) -> float:
    """Extends a time limit by 3 s for each process that waits for a core, and by at most 10 s."""
    waiting = max(0, os.getloadavg()[0] / (os.cpu_count() or 1) - 1)
    return limit_s + min(10, round(3 * waiting))


def numbers(program: Program, event: str) -> list[int]:
    return [one["n"] for one in list(program.events) if one["event"] == event]


def expect_no_rerun(worker: Program) -> None:
    runs = collections.Counter(numbers(worker, "start"))
    assert max(runs.values()) == 1, f"jobs ran again: {runs.most_common(3)}"


class Scene(contextlib.ExitStack):
    """The proxies, programs and log of one scenario. Its name is also that of its queue."""

    def __init__(self, running: stage.Stage, command: Sequence[str], name: str) -> None:
        super().__init__()
        self.stage, self.name = running, name
        self.log = running.folder / f"{name}.log"
        self.step = "the start"
        self.recoveries_s: list[float] = []
        self._command = command
        self._output = self.enter_context(self.log.open("a"))
        self._programs: list[Program] = []

    def proxy(self, addresses: int = 1) -> FaultyProxy:
        proxy = FaultyProxy(self.stage.leader().address, addresses)
        self.callback(proxy.close)
        return proxy

    def start(self, role: str, proxy: FaultyProxy, queue: str = "", lease_s: int = 600) -> Program:
        queue = queue or self.name
        self.stage.leader().cli("queue", "set", queue, "--default-lease", f"{lease_s}s")
        program = Program(self._command, role, proxy.endpoints, queue, self._output)
        self.callback(program.end, 0)
        self._programs.append(program)
        return program

    def wait(self, condition: Callable[[], object], what: str, limit_s: float = PATIENCE_S) -> None:
        """Fails at once if a program ends, or reports an error."""
        def holds() -> object:
            for program in self._programs:
                assert program.running(), f"the program exited with {program.end(0)}"
                for event in program.events[-1:]:
                    stage.accepted(event)
            return condition()

        wait_until(holds, what, timeout_s=limit_s, pause_s=0.2)

    def add(self, kinds: Iterable[str], gate: object = "", queue: str = "") -> set[int]:
        tasks = [self.stage.task(kind, gate, "text") for kind in kinds]
        self.stage.add(queue or self.name, tasks)
        return {task["n"] for task in tasks}

    def hold(self, worker: Program, *kinds: str, queue: str = "") -> Callable[[], None]:
        """Waits until new jobs run. Returns a function that lets their handlers end."""
        gate = self.stage.folder / f"gate-{worker.pid}-{len(worker.events)}"
        self.callback(gate.touch)  # A command outlives a worker that is killed.
        held = self.add(kinds, gate, queue)
        self.wait(lambda: held <= set(numbers(worker, "start")), "the jobs to start")

        def release() -> None:
            gate.touch()
            self.wait(lambda: held <= set(numbers(worker, "end")), "the handlers to end")

        return release

    def done(self, queue: str = "") -> int:
        return self.stage.count(queue or self.name, "total_deleted")

    def recover(self, proxy: FaultyProxy, works: Callable[[], object]) -> None:
        proxy.heal()
        begin = time.monotonic()
        self.wait(works, "the recovery", stretched(RECOVERY_S))
        self.recoveries_s.append(time.monotonic() - begin)

    def sit_out(self, proxy: FaultyProxy) -> None:
        """Waits until the program has met every fault, and the outage has been long."""
        self.wait(proxy.attempts, "the first call")
        end = time.monotonic() + LONG_OUTAGE_S
        self.wait(lambda: proxy.attempts() > len(FAULTS) and time.monotonic() > end, "all faults")

    def expect_no_charge(self, worker: Program, queue: str = "") -> None:
        expect_no_rerun(worker)
        counts = self.stage.call("GetQueue", name=queue or self.name)["counts"]
        assert not any(int(counts[key]) for key in ("total_timeouts", "buried", "delayed")), counts

    def expect_message(self, proxy: FaultyProxy) -> None:
        self.wait(lambda: any(proxy.endpoints in line and "not as Holdfast" in line
                              for line in self.log.read_text(errors="replace").splitlines()),
                  'a log line with the endpoint and "not as Holdfast"', stretched(RECOVERY_S))

    def stop(self, worker: Program) -> int:
        worker.ask_to_stop()
        code = worker.end(stretched(STOP_S))
        assert code is not None, "the worker did not stop on SIGTERM"
        return int(code)


def worker_starts(scene: Scene) -> None:
    proxy = scene.proxy()
    proxy.fail(*FAULTS, "503")
    worker = scene.start("serve", proxy)
    scene.add(["ok", "chain"])
    scene.sit_out(proxy)
    scene.recover(proxy, lambda: scene.done() == 2)
    scene.expect_no_charge(worker)
    scene.expect_message(proxy)

    scene.step = "SIGTERM in a second outage"
    proxy.fail("503")
    scene.wait(lambda: proxy.attempts() >= 2, "two attempts")
    assert scene.stop(worker) == 0, "the exit code after SIGTERM is not 0"


def worker_goes_on(scene: Scene) -> None:
    proxy = scene.proxy()
    worker = scene.start("serve", proxy)

    def interrupt(fault: str, keep_streams: bool) -> None:
        scene.step = f"{fault}, {keep_streams=}"
        settled = scene.done() + 2
        release = scene.hold(worker, "ok", "chain")
        proxy.fail(fault, keep_streams=keep_streams)
        release()
        before = proxy.attempts()
        scene.wait(lambda: proxy.attempts() >= max(2, before + 1) or scene.done() == settled,
                   "the completions to meet the fault", stretched(LONG_OUTAGE_S))
        scene.add(["ok"])
        scene.recover(proxy, lambda: scene.done() == settled + 1)
        scene.expect_no_charge(worker)
        assert scene.stage.count(f"{scene.name}.next", "ready") * 3 == scene.done()

    # These come first, before the worker has learned what its server supports.
    for fault in ("grpc_12", "404", "403"):
        interrupt(fault, keep_streams=True)
    for fault in FAULTS:
        interrupt(fault, keep_streams=False)


def producer_goes_on(scene: Scene) -> None:
    proxy = scene.proxy()
    proxy.fail(*FAULTS, "404")
    producer = scene.start("drive", proxy)

    def enqueue(outage: Callable[[], None]) -> None:
        total = len(producer.events) + 1
        producer.write({"op": "enqueue", "data": scene.stage.task("ok")})
        outage()
        scene.recover(proxy, lambda: len(producer.events) == total)
        stage.accepted(producer.events[-1])
        assert scene.stage.count(scene.name, "ready") == total, "not added exactly once"

    enqueue(lambda: scene.sit_out(proxy))
    for fault in FAULTS:
        scene.step = fault
        proxy.fail(fault)
        enqueue(lambda: scene.wait(lambda: proxy.attempts() >= 2, "two attempts"))


def wrong_address(scene: Scene) -> None:
    proxy = scene.proxy()
    proxy.fail("grpc_12")
    worker = scene.start("plain", proxy)
    scene.wait(lambda: proxy.attempts() >= 4, "four attempts")
    scene.expect_message(proxy)
    assert scene.stop(worker) == 0, "the exit code after SIGTERM is not 0"


def stop_with_unsent_completion(scene: Scene) -> None:
    proxy = scene.proxy()
    worker = scene.start("plain", proxy)
    release = scene.hold(worker, "ok")
    proxy.fail("503")
    release()
    scene.wait(lambda: proxy.attempts() >= 3, "three attempts")
    scene.stop(worker)


def lost_hand_outs(scene: Scene) -> None:
    """The leases and the first job outlast the scenario, so only a report can return a job."""
    proxy = scene.proxy()
    worker = scene.start("work", proxy, lease_s=3600)
    (held,) = scene.stage.add(scene.name, [{"n": 0, "kind": "ok", "ms": 3_600_000}])
    scene.wait(lambda: numbers(worker, "start"), "the first job to start")

    scene.step = "the hand-outs"
    proxy.swallow_jobs()
    scene.stage.add(scene.name, [{"n": n, "kind": "ok", "ms": 0} for n in (1, 2, 3)])
    scene.wait(lambda: proxy.swallowed.count(b'"kind"') == 3, "the proxy to swallow three jobs")

    scene.step = "the cut"
    proxy.cut()
    scene.recover(proxy, lambda: scene.done() == 3)
    scene.wait(lambda: len(numbers(worker, "start")) >= 4, "the worker's output")
    starts = sorted((one["n"], one["attempt"]) for one in worker.events if one["event"] == "start")
    assert starts == [(n, 1) for n in range(4)], f"jobs and their attempts: {starts}"
    scene.expect_no_charge(worker)
    job = scene.stage.job(held)
    assert job["state"] == "JOB_STATE_RESERVED" and not job["failures"], job


def slow_worker(scene: Scene) -> None:
    """The worker with one address sets the pace. One job of each worker outlasts its lease."""
    proxies = {"one": scene.proxy(), "several": scene.proxy(ADDRESSES)}
    workers = {queue: scene.start("serve", proxy, queue, SLOW_LEASE_S)
               for queue, proxy in proxies.items()}
    for queue, worker in workers.items():
        scene.hold(worker, "ok", queue=queue)
    scene.step = f"calls of {SLOW_CALL_S} s"
    for queue, proxy in proxies.items():
        proxy.delay_s = SLOW_CALL_S
        scene.add(["ok", "chain", "progress", "chain"] * (SLOW_JOBS // 4), queue=queue)
    begin = time.monotonic()
    scene.wait(lambda: scene.done("one") == SLOW_JOBS, "the worker with one address")
    one_s = time.monotonic() - begin
    # All jobs count: the first rounds go into learning the delay, and may cost a new stream.
    scene.wait(lambda: scene.done("several") == SLOW_JOBS,
               f"40 % of the pace with one address, which took {one_s:.0f} s", one_s / 0.4 - one_s)
    scene.wait(lambda: time.monotonic() > begin + 1.5 * SLOW_LEASE_S, "the first leases to pass")
    scene.expect_no_charge(workers["several"], "several")


def slow_producer(scene: Scene) -> None:
    """After two slow calls, the client has learned to wait for the response."""
    proxy = scene.proxy(ADDRESSES)
    producer = stage.Driver(scene.start("drive", proxy))
    producer.ask("enqueue", data=scene.stage.task("ok"))
    scene.step = f"calls of {SLOW_ENQUEUE_S} s"
    proxy.delay_s = SLOW_ENQUEUE_S
    abandoned = []
    for _ in range(5):
        producer.ask("enqueue", data=scene.stage.task("ok"))
        abandoned.append(proxy.abandoned)
        assert proxy.abandoned < ADDRESSES, f"abandoned attempts after each call: {abandoned}"
    # A stall of the machine may cost one more.
    assert abandoned[-1] <= abandoned[1] + 1, f"abandoned attempts after each call: {abandoned}"
    assert scene.stage.count(scene.name, "ready") == 6, "not added exactly once"


SCENARIOS = {scenario.__name__: scenario for scenario in (
    worker_starts, worker_goes_on, producer_goes_on, wrong_address, stop_with_unsent_completion,
    lost_hand_outs, slow_worker, slow_producer)}


def passes(scene: AnyScene, scenario: Callable[[AnyScene], None]) -> bool:
    begin = time.monotonic()
    with scene:
        try:
            scenario(scene)
        except Skipped as reason:
            print(f"SKIPPED: {scene.name}: {reason}", flush=True)
            return True
        except AssertionError as error:
            log = scene.log.read_text(errors="replace")[-1500:]
            print(f"{scene.name} FAILED at {scene.step}: {error}\n{log}", flush=True)
            return False
    recovery = f", recovered within {max(scene.recoveries_s):.1f} s" if scene.recoveries_s else ""
    print(f"{scene.name} passed in {time.monotonic() - begin:.0f} s{recovery}", flush=True)
    return True


def check(holdfast: str, command: Sequence[str], names: Iterable[str] = SCENARIOS) -> None:
    with (stage.running(holdfast, command, nodes=1) as running,
          concurrent.futures.ThreadPoolExecutor(len(SCENARIOS)) as pool):
        runs = {name: pool.submit(passes, Scene(running, command, name), SCENARIOS[name])
                for name in names}
    failed = [name for name, run in runs.items() if not run.result()]
    assert not failed, f"these scenarios failed: {failed}"


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--only", choices=SCENARIOS, action="append")
    parser.add_argument("holdfast", help="the server's program")
    parser.add_argument("program", nargs=argparse.REMAINDER)
    options = parser.parse_args()
    check(options.holdfast, options.program, options.only or SCENARIOS)


if __name__ == "__main__":
    main()
