"""Checks what a worker does with a job whose lease has lapsed in an outage. See CONTRACT.md."""

import concurrent.futures
from collections.abc import Sequence

from tests.clients import outages, stage
from tests.clients.faulty_proxy import FaultyProxy
from tests.clients.outages import Scene, numbers
from tests.clients.programs import Program

LEASE_S = 6
# These cancel a handler only when a node says that its lease has ended.
WITHOUT_OWN_DEADLINE = ("cpp",)


def await_lapse(scene: Scene) -> None:
    """The pause keeps the job from being handed out again, which would end the worker's right."""
    scene.stage.call("PauseQueue", queue=scene.name)
    scene.wait(lambda: not scene.stage.count(scene.name, "reserved"), "the end of the lease")


def finished_work_counts(scene: Scene) -> None:
    proxy = scene.proxy()
    worker = scene.start("serve", proxy, lease_s=LEASE_S)
    release = scene.hold(worker, "ok", "chain")
    proxy.fail("503")
    release()
    await_lapse(scene)
    scene.recover(proxy, lambda: scene.done() == 2)
    outages.expect_no_rerun(worker)
    scene.wait(lambda: scene.stage.count(f"{scene.name}.next", "ready") == 1, "the follow-up")


def outlast_lease(scene: Scene, handler: str) -> tuple[FaultyProxy, Program]:
    """The outage goes on. The handler runs until it is cancelled."""
    proxy = scene.proxy()
    worker = scene.start("endings", proxy, lease_s=LEASE_S)
    scene.stage.add(scene.name, [{"n": 0, "handler": handler, "cancel": "lease", "middleware": "-",
                                  "follow_up": "-", "gate": ""}])
    scene.wait(lambda: numbers(worker, "work"), "the job to start")
    proxy.fail("503")
    await_lapse(scene)
    return proxy, worker


def cancelled_handler_never_deletes(scene: Scene) -> None:
    proxy, worker = outlast_lease(scene, "skip")
    scene.wait(lambda: numbers(worker, "cancelled"), "the handler to give up")
    proxy.heal()
    scene.stop(worker)  # It sends its last settlements first.
    assert scene.done() == 0, "the job was deleted"


def handler_cancelled_by_node_is_not_done(scene: Scene) -> None:
    proxy, worker = outlast_lease(scene, "skip")
    scene.recover(proxy, lambda: numbers(worker, "cancelled"))
    scene.stop(worker)
    assert scene.done() == 0, "the job was deleted"


def check(holdfast: str, language: str, command: Sequence[str]) -> None:
    scenarios = (finished_work_counts,
                 handler_cancelled_by_node_is_not_done if language in WITHOUT_OWN_DEADLINE
                 else cancelled_handler_never_deletes)
    command = ["env", "ENDINGS_SLOTS=1", "ENDINGS_TIMEOUT_S=3600", *command]
    with (stage.running(holdfast, command, nodes=1) as running,
          concurrent.futures.ThreadPoolExecutor() as pool):
        runs = [pool.submit(outages.passes, Scene(running, command, one.__name__), one)
                for one in scenarios]
    assert all(run.result() for run in runs), "a scenario failed"
