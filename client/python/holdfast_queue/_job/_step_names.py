"""The names of a workflow's steps, and the idempotency keys that are made of them."""

from __future__ import annotations

import hashlib
import shlex
from typing import TYPE_CHECKING

from .._model import _checks
from .._model import _rules as rules
from .._model._job_rules import label
from .._model._limits import STEP_NAME_BYTES_MAX
from ._run import Run
from ._waits import Wait

if TYPE_CHECKING:
    from ._job import Job

_NAME = label(STEP_NAME_BYTES_MAX)
_ESCAPES = str.maketrans({"%": "%25", "/": "%2F", "@": "%40"})


class StepMismatch(Exception):
    """Recorded as the failure of a job whose handler no longer matches its stored steps."""


class DuplicateStep(Exception):
    """Recorded as the failure of a job whose handler gives a name that this run has used."""


def checked_name(name: object) -> str:
    text = _checks.text(name, "name")
    if why := _NAME(text) if text else "is empty":
        raise ValueError(f"the step's name {text!r:.250} {why}")
    return text


def kick_command(job_id: int, name: str) -> str:
    return rules.kick_command(str(job_id), shlex.quote(name))


def _below(path: str, name: str) -> str:
    key = f"{path}/{name.translate(_ESCAPES)}"
    if len(key.encode()) <= rules.STEP_KEY_BYTES_MAX:
        return key
    root = key.partition("/")[0].partition("@")[0]
    return f"{root}/{hashlib.sha256(key.encode()).digest()[: rules.STEP_KEY_HASH_BYTES].hex()}"


def step_key(job: Job, restarts: int, name: str) -> str:
    path = str(job.id)
    if job.parent_id:
        path = job._path or _below(str(job.parent_id), job.step_name or "")
    return _below(f"{path}@{restarts}" if restarts else path, name)


class Names:
    """used: the names of this run in order, each with its wait if it has one. Hold the lock."""

    def __init__(self, run: Run) -> None:
        self._run = run
        self._counters: dict[str, int] = {}
        self.used: dict[str, Wait | None] = {}

    def automatic(self, base: str) -> str:
        """The first free one of `base`, `base#2` and so on. It does not claim the name."""
        if base not in self.used:
            return base
        count = self._counters.get(base, 2)
        while (name := f"{base}#{count}") in self.used:
            count += 1
        self._counters[base] = count
        return name

    def claim(self, name: str) -> str:
        """A counter for explicit names would swap the results of concurrent branches."""
        if type(name) is not str or name not in self._run.history.reached:
            name = checked_name(name)
        if name in self.used:
            why = (
                f"the name {name!r} is used twice in one run. Each step, call, map and sleep "
                "needs a distinct name: put the loop's index or the item's id into the name"
            )
            self._run.stop(lambda: DuplicateStep(why))
        self.used[name] = None
        return name

    def keep_first(self, count: int) -> dict[str, Wait | None]:
        """Frees the later names, and returns them."""
        self._counters.clear()
        return {name: self.used.pop(name) for name in list(self.used)[count:]}

    @property
    def has_caught_up(self) -> bool:
        """Whether this run has reached everything that earlier runs began."""
        return self._run.history.reached.keys() <= self.used.keys()
