"""Checks that a library runs generated workflows as the model does. See README.md."""

import argparse
import contextlib
import json
from collections.abc import Sequence

from tests.clients.workflows import lives
from tests.clients.workflows.generator import Dialect, Workflow, generate, with_replays
from tests.clients.workflows.trial import Command, TimedTrial, Trial

SEEDS_IN_CI = 40
_AT_ONCE = 250
_REPORTS_MAX = 3


def workflows_of(seeds: range, dialect: Dialect) -> list[Workflow]:
    """Forced replays could hide a fault of longer runs, so some seeds also run without them."""
    plain = [generate(seed, dialect) for seed in seeds]
    return [*map(with_replays, plain), *plain[::3]]


def check_agreement(trial: Trial, workflows: Sequence[Workflow]) -> None:
    """Prints the smallest workflows that differ from the model, and then raises."""
    wrong = sorted(filter(trial.differences, workflows), key=lambda one: len(str(one.body)))
    for workflow in wrong[:_REPORTS_MAX]:
        print(f"--- {workflow.path}", *map(json.dumps, workflow.body), *workflow.messages,
              *trial.differences(workflow), trial.tree(workflow), sep="\n")
    paths = " ".join(one.path for one in wrong[:30])
    assert not wrong, f"{len(wrong)} of {len(workflows)} workflows differ from the model: {paths}"
    counts = trial.counts()
    assert not any(counts[state] for state in ("ready", "delayed", "reserved", "buried")), counts


def check(holdfast: str, command: Command, dialect: Dialect,
          seeds: range = range(SEEDS_IN_CI)) -> None:
    workflows = workflows_of(seeds, dialect)
    with contextlib.ExitStack() as stack:
        trial = TimedTrial(holdfast, stack)
        stack.enter_context(trial.worker(command))
        for begin in range(0, len(workflows), _AT_ONCE):
            wave = workflows[begin:begin + _AT_ONCE]
            trial.enqueue(wave)
            trial.play(wave)
            check_agreement(trial, wave)
    effects = sum(len(one.expected.effects) for one in workflows)
    print(f"{len(seeds)} seeds agree with the model: {len(workflows)} workflows, {effects} effects",
          flush=True)
    lives.check(holdfast, [command], seeds)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--seed", type=int, help="the first seed")
    parser.add_argument("--seeds", type=int, help=f"default: {SEEDS_IN_CI}, or 1 with --seed")
    parser.add_argument("--threads", action="store_true", help="leave out the native races")
    parser.add_argument("--lives", action="store_true", help="run only the lives")
    parser.add_argument("holdfast", help="the server's program")
    parser.add_argument("program", nargs=argparse.REMAINDER, help="the interpreter")
    options = parser.parse_args()
    first = options.seed or 0
    count = options.seeds or (SEEDS_IN_CI if options.seed is None else 1)
    seeds = range(first, first + count)
    if options.lives:
        lives.check(options.holdfast, [options.program], seeds)
    else:
        check(options.holdfast, options.program, Dialect(has_native_races=not options.threads),
              seeds)


if __name__ == "__main__":
    main()
