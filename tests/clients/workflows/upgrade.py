"""Runs generated workflows with the server and the libraries of an earlier release."""

import base64
import contextlib
import dataclasses
import json
import re
from collections.abc import Sequence

from tests.clients.workflows.compare import check_agreement, workflows_of
from tests.clients.workflows.generator import Dialect, Words, Workflow, generate
from tests.clients.workflows.model import Op, predict
from tests.clients.workflows.trial import NODE_FLAGS, QUEUE, Command, TimedTrial, Trial
from tests.harness.node import Node
from tests.harness.wait import wait_until

_STRAIGHT = Dialect(Words.STRAIGHT, Words.STRAIGHT)
_SEEDS = range(40)
_ROUNDS_MAX = 50


def check_old_release_fails(old_server: str, old: Command, dialect: Dialect) -> None:
    """The comparison passes what 0.3.0 did right, and finds its wrong results."""
    released = dataclasses.replace(dialect, root=Words.RELEASED, children=Words.RELEASED)
    straight, others = workflows_of(_SEEDS, _STRAIGHT), workflows_of(range(100, 140), released)
    with contextlib.ExitStack() as stack:
        trial = TimedTrial(old_server, stack)
        stack.enter_context(trial.worker(old))
        trial.enqueue(straight)
        trial.play(straight)
        check_agreement(trial, straight)
        trial.enqueue(others)
        trial.play(others)
        wrong = [one for one in others
                 if any(line.startswith("extra") for line in trial.differences(one))]
    assert len(wrong) > len(others) / 4, f"only {len(wrong)} workflows fail on 0.3.0"
    print(f"on 0.3.0, {len(wrong)} of {len(others)} workflows have wrong effects", flush=True)


def _after(opening: list[Op], workflow: Workflow) -> Workflow:
    """`opening` must not change which event of a race comes first."""
    body = opening + workflow.body
    return dataclasses.replace(workflow, body=body,
                               expected=predict(workflow.path, body, workflow.messages))


def _staggered(seed: int) -> Workflow:
    """Sleeps first, so that each stage of the upgrade meets workflows at every point."""
    naps: list[Op] = []
    for i in range(seed % 7):
        naps += [{"op": "step", "name": f"early{i}"},
                 {"op": "sleep", "name": f"nap{i}", "hours": 1, "unnamed": seed % 2 == 0}]
    return _after(naps, generate(seed, _STRAIGHT))


def _branched(seed: int) -> Workflow:
    """Concurrent chains of calls, which 0.3.0 ran in lockstep. At level 8, they need new rows."""
    branches = [[{"op": "call", "name": f"c{i}", "body": _staggered(seed + i).body} for i in chain]
                for chain in ((0, 1), (2, 3))]
    body: list[Op] = [{"op": "all", "branches": branches}, {"op": "step", "name": "joined"}]
    return Workflow(f"branched{seed}", body, [], predict(f"branched{seed}", body))


def _timeless(workflow: Workflow) -> Workflow:
    """A node with a test clock cannot restart. Kicks end the sleeps, so all happens in hour 0."""
    effects = [one._replace(hour=0) for one in workflow.expected.effects]
    return dataclasses.replace(workflow,
                               expected=workflow.expected._replace(effects=effects, hour=0))


def _is_asleep(trial: Trial) -> bool:
    trial.check_workers()
    counts = trial.counts()
    if counts["ready"] or counts["reserved"] or trial.call("Manage/ListTransit")["transits"]:
        return False
    return counts == trial.counts()


def _sleeping_jobs(trial: Trial) -> list[str]:
    """Also checks that code with one wait at a time can still run on old workers."""
    jobs = trial.call("ListJobs", queue=QUEUE, state="DELAYED", view="FULL", page_size=1000)["jobs"]
    for job in jobs:
        data = json.loads(base64.b64decode(job["body"]))
        is_parallel = any(op["op"] in ("all", "start") for op in data["body"])
        assert is_parallel or not job.get("needs_waits"), f"{data['id']} needs a new worker"
    return [job["id"] for job in jobs if "suspend_time" not in job and not job.get("set_aside")]


def _work(trial: Trial, workers: Sequence[Command], rounds: int = 1) -> None:
    """In each round, every sleeping job wakes and runs until its workflow sleeps again."""
    with contextlib.ExitStack() as stack:
        trial.call("PauseQueue", queue=QUEUE)
        for command in workers:
            stack.enter_context(trial.worker(command))
        before = trial.counts()["total_deleted"]
        for _ in range(rounds):
            if sleeping := _sleeping_jobs(trial):
                trial.call("KickJobs", job_ids=sleeping)
            trial.call("ResumeQueue", queue=QUEUE)
            wait_until(lambda: _is_asleep(trial), "all workflows to sleep")
        assert trial.counts()["total_deleted"] > before, "this stage had no work"


def check_upgrade(old_server: str, holdfast: str, old: Command, new: Command, level: int) -> None:
    """Workflows of the old release pass between old and new workers, at both feature levels."""
    workflows = [*map(_staggered, range(90)), *map(_branched, range(10))]
    workflows = [_timeless(one) for one in workflows]
    with Node(old_server, *NODE_FLAGS) as node:
        trial = Trial(node)
        trial.enqueue(workflows)
        _work(trial, [old])
        _work(trial, [new])
        node.binary = holdfast
        node.restart().wait_ready()
        _work(trial, [old])
        _work(trial, [old, new])
        assert trial.call("Cluster/GetCluster")["feature_level"] == level
        assert trial.counts()["suspended"], "no parent waits across the upgrade"
        node.cli("cluster", "upgrade")
        wait_until(lambda: trial.call("Cluster/GetCluster")["feature_level"] > level, "a new level")
        _work(trial, [new])
        _work(trial, [old])
        _work(trial, [old, new], _ROUNDS_MAX)
        trial.collect_effects(0)
        check_agreement(trial, workflows)
    print(f"{len(workflows)} workflows of level {level} finished across the upgrade", flush=True)


def check_shared_queue(holdfast: str, old: Command, new: Command, dialect: Dialect) -> None:
    """Jobs with new rows never reach the old worker, which shares their children and other jobs."""
    opening: list[Op] = [{"op": "start", "source": {"op": "timer", "name": "mark", "hours": 99}},
                         {"op": "step", "name": "marked"}]
    dialect = dataclasses.replace(dialect, children=Words.STRAIGHT)
    marked = [_after(opening, generate(seed, dialect)) for seed in range(100, 160)]
    straight = workflows_of(_SEEDS, _STRAIGHT)
    with contextlib.ExitStack() as stack:
        trial = TimedTrial(holdfast, stack)
        stack.enter_context(trial.worker(new))
        trial.enqueue(marked)
        trial.settle()
        stack.enter_context(trial.worker(old))
        trial.enqueue(straight)
        trial.play(marked + straight)
        check_agreement(trial, marked + straight)
    print(f"{len(marked + straight)} workflows agree with an old and a new worker", flush=True)


def check_queue_shared_with_waits(
    holdfast: str, old: Command, new: Command, dialect: Dialect
) -> None:
    """A worker of 0.4.0 can run every job. Steps that fail only at first count in one process."""
    drafts = (generate(seed, dialect) for seed in range(200))
    workflows = [one for one in drafts if not re.search(r'"fails": \d\b', json.dumps(one.body))]
    with contextlib.ExitStack() as stack:
        trial = TimedTrial(holdfast, stack)
        stack.enter_context(trial.worker(old))
        trial.enqueue(workflows)
        trial.settle()
        stack.enter_context(trial.worker(new))
        trial.play(workflows)
        check_agreement(trial, workflows)
    print(f"{len(workflows)} workflows that 0.4.0 began agree with two workers", flush=True)
