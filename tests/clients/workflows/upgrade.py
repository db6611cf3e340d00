"""Checks that this checkout finishes the workflows that an earlier release has suspended."""

import contextlib
import json
import re
from collections.abc import Sequence
from typing import NamedTuple

from tests.clients.workflows.compare import check_agreement
from tests.clients.workflows.generator import Dialect, Words, Workflow, generate
from tests.clients.workflows.model import Message, Op, predict
from tests.clients.workflows.trial import NODE_FLAGS, QUEUE, Command, TimedTrial, Trial
from tests.harness.node import Node
from tests.harness.process import run, temporary_folder
from tests.harness.wait import wait_until

LEVEL_OF_WAITS = 8
_OLDEST_SERVED_LEVEL = 9
_OLD_ROUNDS = 3
_ROUNDS_MAX = 50
_HANDOVER_HOURS = (0, 2, 5)
# An empty node that starts below every release with workflows.
_IDENTITY_OF_LEVEL_5 = {
    "checksum": "d35f079ca20d5804", "cluster_id": "dfe14e2afaff904bb6d9af52b790c345",
    "disk_id": "58cef4d0619e2275", "feature_level": 5, "format": 4, "incarnation": 1,
    "initial_feature_level": 5, "node_id": 1, "shards": 4,
    "initial_members": [{"address": "", "disk_id": "58cef4d0619e2275", "node_id": 1}]}


class Release(NamedTuple):
    version: str
    commit: str
    level: int


def _timeless(path: str, body: list[Op], messages: Sequence[Message] = ()) -> Workflow:
    """A node with a test clock cannot restart. Kicks end the sleeps, so all happens in hour 0."""
    expected = predict(path, body, messages)
    effects = [one._replace(hour=0) for one in expected.effects]
    return Workflow(path, body, list(messages), expected._replace(effects=effects, hour=0))


def _staggered(seed: int) -> list[Op]:
    """Sleeps first, so that the upgrade meets workflows at every point."""
    naps: list[Op] = []
    for i in range(seed % 7):
        naps += [{"op": "step", "name": f"early{i}"},
                 {"op": "sleep", "name": f"nap{i}", "hours": 1, "unnamed": seed % 2 == 0}]
    return naps + generate(seed, Dialect(Words.STRAIGHT)).body


def _branched(seed: int) -> list[Op]:
    """Concurrent chains of calls, which 0.3.0 ran in lockstep."""
    branches = [[{"op": "call", "name": f"c{i}", "body": _staggered(seed + i)} for i in chain]
                for chain in ((0, 1), (2, 3))]
    return [{"op": "all", "branches": branches}, {"op": "step", "name": "joined"}]


def _eventful(seed: int) -> list[Op]:
    """Stores an error, a race's winner and open timers. Its message arrives after the upgrade."""
    slow = {"op": "call", "name": "slow", "body": _staggered(seed), "timeout": 999}
    return [
        {"op": "try", "body": [{"op": "step", "name": "declined", "fails": 99}], "catch": []},
        {"op": "step", "name": "caught"},
        {"op": "start", "source": {"op": "call", "name": "quick", "body": []}},
        {"op": "start", "source": slow},
        {"op": "start", "source": {"op": "timer", "name": "late", "hours": 998}},
        {"op": "first", "name": "race", "handles": ["late", "quick"]},
        {"op": "step", "name": "won"},
        {"op": "await", "handle": "slow"},
        {"op": "map", "name": "items", "concurrency": 1,
         "bodies": [_staggered(seed + 1), _staggered(seed + 2)]},
        {"op": "receive", "name": "answer", "message": "mail"},
        {"op": "step", "name": "answered"}]


def _workflows_for(release: Release) -> list[Workflow]:
    workflows = [*(_timeless(f"straight{seed}", _staggered(seed)) for seed in range(90)),
                 *(_timeless(f"branched{seed}", _branched(seed)) for seed in range(10))]
    if release.level >= LEVEL_OF_WAITS:
        workflows += [_timeless(f"eventful{seed}", _eventful(seed), [Message(0, "mail", "yes")])
                      for seed in range(14)]
    return workflows


def _is_asleep(trial: Trial) -> bool:
    trial.check_workers()
    counts = trial.counts()
    if counts["ready"] or counts["reserved"] or trial.call("Manage/ListTransit")["transits"]:
        return False
    return counts == trial.counts()


def _sleeping_jobs(trial: Trial) -> list[str]:
    jobs = trial.call("ListJobs", queue=QUEUE, state="DELAYED", view="FULL", page_size=1000)["jobs"]
    return [job["id"] for job in jobs if "suspend_time" not in job]


def _work(trial: Trial, worker: Command, rounds: int) -> None:
    """In each round, every sleeping job wakes and runs until its workflow sleeps again."""
    trial.call("PauseQueue", queue=QUEUE)
    with trial.worker(worker):
        before = trial.counts()["total_deleted"]
        for _ in range(rounds):
            if sleeping := _sleeping_jobs(trial):
                trial.call("KickJobs", job_ids=sleeping)
            trial.call("ResumeQueue", queue=QUEUE)
            wait_until(lambda: _is_asleep(trial), "all workflows to sleep")
        assert trial.counts()["total_deleted"] > before, "this stage had no work"


def _level(trial: Trial) -> int:
    return int(trial.call("Cluster/GetCluster")["feature_level"])


def _start_old_node(server: str, release: Release, stack: contextlib.ExitStack) -> Node:
    """A later release's server can stand in, and is then held at this release's level."""
    if release.version in run(server, "version").stdout:
        return stack.enter_context(Node(server, *NODE_FLAGS, shards=1))
    data = stack.enter_context(temporary_folder())
    with open(f"{data}/identity.json", "w", encoding="utf-8") as file:
        json.dump(_IDENTITY_OF_LEVEL_5, file)
    node = stack.enter_context(Node(server, *NODE_FLAGS, shards=4, data_dir=data))
    node.cli("cluster", "upgrade", "--level", release.level)
    return node


def check_upgrade(release: Release, old_server: str, holdfast: str, old: Command,
                  new: Command) -> None:
    """The release begins workflows. The new worker goes on at the raised level, and at the top."""
    workflows = _workflows_for(release)
    with contextlib.ExitStack() as stack:
        node = _start_old_node(old_server, release, stack)
        trial = Trial(node)
        trial.enqueue(workflows)
        _work(trial, old, _OLD_ROUNDS)
        assert _level(trial) == release.level
        stored = trial.counts()
        assert stored["suspended"], "no parent waits across the upgrade"

        node.binary = holdfast
        node.restart().wait_ready()
        raised = wait_until(trial.counts, "the raise of the old data", ignore=AssertionError)
        assert _level(trial) == _OLDEST_SERVED_LEVEL
        assert all(raised[state] == stored[state] for state in ("delayed", "suspended")), raised
        _work(trial, new, rounds=2)

        node.cli("cluster", "upgrade")
        for workflow in workflows:
            trial.send_messages(workflow, 0)
        _work(trial, new, _ROUNDS_MAX)
        trial.collect_effects(0)
        check_agreement(trial, workflows)
    print(f"{len(workflows)} workflows of level {release.level} agree with the model, after an "
          f"upgrade with {stored['delayed']} waiting jobs", flush=True)


def check_handover(holdfast: str, old: Command, new: Command, dialect: Dialect) -> None:
    """The new worker finishes the old one's races and timeouts, which need the test clock.

    It leaves out steps that fail only at first, because each process counts those failures.
    """
    drafts = (generate(seed, dialect) for seed in range(200))
    workflows = [one for one in drafts if not re.search(r'"fails": \d\b', json.dumps(one.body))]
    with contextlib.ExitStack() as stack:
        trial = TimedTrial(holdfast, stack)
        for i, hour in enumerate(_HANDOVER_HOURS):
            wave = workflows[i::len(_HANDOVER_HOURS)]
            with trial.worker(old):
                trial.enqueue(wave)
                trial.play(wave, end=hour)
                trial.settle()
            with trial.worker(new):
                trial.play(wave, begin=hour)
            check_agreement(trial, wave)
    print(f"{len(workflows)} workflows that changed their worker agree with the model", flush=True)
