"""Notices that a replay has left the path that its rows describe. Callers hold the run's lock."""

from __future__ import annotations

import bisect
import itertools
import json
import math
from collections.abc import Collection, Iterable, Iterator
from typing import Any

from .._model import _rules as rules
from . import _step_rows as kinds
from ._child_calls import Calls
from ._outcomes import Bury, Snooze
from ._results import JSON
from ._run import Run, text_row
from ._step_names import Names, kick_command
from ._waits import First, Receive, Timer, Wait

BRANCH_GRACE_S = 1.0  # for another branch to reach a patch
_OF_WORK_DONE = (kinds.VALUE, kinds.ATTEMPT, kinds.RESET)


class Paths:
    """asked: the names of the messages that this run has asked for."""

    def __init__(self, run: Run, names: Names, asked: Collection[str]) -> None:
        self._run, self._history, self._names, self._asked = run, run.history, names, asked
        self._stored = len(run.history.rows)
        self._guess = ""  # the first patch that the run has decided while it was behind
        self._tries_true = False
        self._noted: set[str] = set()  # the patches that this run has passed without their calls

    @property
    def is_behind(self) -> bool:
        """Whether an earlier run has begun something that this one has not reached."""
        history = self._history
        has_asked = all(message in self._asked for message in history.awaited)
        has_received = has_asked and history.receives <= self._run.receives
        return not (has_received and self._names.has_caught_up)

    @property
    def needs_check(self) -> bool:
        return bool(self._history.patches or self._guess)

    def decide(self, patch: str) -> bool:
        """For a patch without a row. The job may be old, or may have begun without the call."""
        is_entered = not self.is_behind
        if not is_entered:
            self._guess = self._guess or patch
            self._tries_true = is_entered = (
                self._history.notes.get(rules.DOUBTED_NOTE) == self._guess
            )
        self._run.pending.append(_choice(patch, is_entered=is_entered))
        if is_entered:
            self._note_earlier_names()
        return is_entered

    def failed_trial(self) -> str:
        """For a run that has ended: a patch that was true only on trial, or ""."""
        self.confirm_guess()
        return self._guess if self._tries_true else ""

    def skipped(self, step: str = "", waits: Iterable[Wait] = (), *, is_end: bool = False) -> str:
        """The patch that forbids this step or these waits, and what starts with them. Or ""."""
        history = self._history
        for patch, index in history.patches.items():
            if patch in self._names.used:
                if patch in history.passed and self.is_behind and self._starts_new(step, waits):
                    return patch
                continue
            if self._has_reached_follower(index):
                self._note_passed(patch)
                continue
            is_earlier = not step or step.partition("[")[0] in self._names_before(index)
            rows = [] if is_earlier else [history.reached.get(step, math.inf)]
            rows += self._first_rows([*waits, *filter(_is_unstarted, self._run.live)])
            # A kick may repeat work that precedes the patch.
            if is_end or max(rows, default=0) > index:
                return patch
        self.confirm_guess()
        return self._guess

    def confirm_guess(self) -> None:
        if self._guess and not self.is_behind:
            self._guess, self._tries_true = "", False

    def has_gone_past(self, index: int) -> bool:
        """Whether an earlier run has begun something after this row that this one has not."""
        history, used = self._history, self._names.used
        is_later = (first > index and name not in used for name, first in history.reached.items())
        return history.receives > self._run.receives or any(is_later)

    def _starts_new(self, step: str, waits: Iterable[Wait]) -> bool:
        rows = [self._history.reached.get(step, math.inf)] if step else []
        rows += self._first_rows([*waits, *filter(_is_unstarted, self._run.live)])
        return max(rows, default=0) >= self._stored

    def _note_passed(self, patch: str) -> None:
        if patch not in self._history.passed and patch not in self._noted:
            self._noted.add(patch)
            self._run.pending.append(text_row(kinds.NOTE, rules.PASSED_NOTE, patch))

    def _first_rows(self, waits: Iterable[Wait]) -> Iterator[float]:
        history = self._history
        for wait in waits:
            if isinstance(wait, First):
                yield from self._first_rows(wait.candidates)
            elif isinstance(wait, Receive):
                yield history.awaited.get(wait.mailbox.name, math.inf)
            elif wait.name:
                steps = wait.steps if isinstance(wait, Calls) else [wait.name]
                names = (step.removesuffix(history.suffix) for step in steps)
                yield min((history.reached.get(name, math.inf) for name in names), default=0)

    def _names_before(self, index: int) -> list[str]:
        notes = self._history.rows[index + 1 : index + 2]
        is_there = notes and notes[0].kind == kinds.NOTE and notes[0].name == rules.EARLIER_NOTE
        return notes[0].result.value.decode(errors="replace").split("\n") if is_there else []

    def _has_reached_follower(self, index: int) -> bool:
        earlier: set[str] = set()  # of later patches too
        for row in itertools.islice(self._history.rows, index + 1, None):
            name = self._history.name_in(row)
            if (
                name
                and not name.startswith(rules.PATCH_PREFIX)
                and name.partition("[")[0] not in earlier
            ):
                return name in self._names.used
            text = row.result.value.decode(errors="replace") if row.kind == kinds.NOTE else ""
            if row.name == rules.EARLIER_NOTE:
                earlier.update(text.split("\n"))
            # A receive may have begun before the patch, so reaching it proves nothing.
            elif row.name == rules.RECEIVES_NOTE and text:
                if not all(message in self._asked for message in text.split("\n")):
                    return False
            elif (
                row.name == rules.RECEIVE_COUNT_NOTE
                and text.isdecimal()
                and self._run.receives < int(text)
            ):
                return False
        return True

    def _note_earlier_names(self) -> None:
        """The run has entered a patch. These rows will follow it, but old code reaches them too."""
        unstored = (
            name.partition("[")[0]
            for name, wait in self._names.used.items()
            if name not in self._history.reached
            and not name.startswith(rules.PATCH_PREFIX)
            and not (isinstance(wait, Receive) and wait.limit is None)
            and not (isinstance(wait, Calls) and not wait.unsent)
        )
        if names := list(dict.fromkeys(unstored))[-rules.EARLIER_NAMES_MAX :]:
            self._run.pending.append(text_row(kinds.NOTE, rules.EARLIER_NOTE, "\n".join(names)))

    def give_up(self, patch: str) -> None:
        """Makes the run end without anything that its code has begun."""
        run, history, job = self._run, self._history, self._run.job
        run.pending = [row for row in run.pending if row.kind in _OF_WORK_DONE]
        if patch == self._guess:
            doubt = text_row(kinds.NOTE, rules.DOUBTED_NOTE, patch)
            run.pending.append(_choice(patch, is_entered=False) if self._tries_true else doubt)
            run.signal = lambda: Snooze(0)
            return
        name, kick = patch.removeprefix(rules.PATCH_PREFIX), kick_command(job.id, patch)
        if patch in self._names.used:
            run.signal = lambda: Bury(rules.disputed_advice(name, kick))
            return
        attempt, _, first = history.notes.get(rules.SKIPPED_NOTE, "").partition(" ")
        goes_on = attempt == str(job.attempt - 1) and first.isdecimal()
        began = min(int(first), len(history.rows)) if goes_on else len(history.rows)
        age = max(history.now - history.times[began], 0) / 1e6 if began < len(history.rows) else 0
        run.pending.append(text_row(kinds.NOTE, rules.SKIPPED_NOTE, f"{job.attempt} {began}"))
        run.warn("patch_skipped", f"Job {job.id} has entered the patch {name!r}.")
        why = rules.skipped_advice(name, kick)
        delay = min(max(age, rules.SKIP_DELAY_MIN_S), rules.SKIP_DELAY_MAX_S)
        run.signal = lambda: Bury(why) if age >= rules.SKIPS_LAST_MAX_S else Snooze(delay)

    def warn_of_replacement(self, *, has_returned: bool) -> None:
        """Finds a name that this run has used in place of a finished step that it never used."""
        history, used = self._history, self._names.used
        if self._run.is_throttled or self._names.has_caught_up:
            return
        unused = {index: name for name, index in history.reached.items() if name not in used}
        skipped = sorted(index for index, name in unused.items() if history.has_succeeded(name))
        path = [(history.reached[name], name) for name in used if name in history.reached]
        later = [math.inf, *itertools.accumulate((index for index, _ in reversed(path)), min)]
        before = -1
        for place, (index, name) in enumerate(path, 1):
            passed = bisect.bisect(skipped, before)
            is_inserted = before < later[len(path) - place] < index
            is_last_word = has_returned and index >= self._stored
            if passed < len(skipped) and skipped[passed] < index and (is_inserted or is_last_word):
                detail = f"Job {self._run.job.id} has {name!r} for {unused[skipped[passed]]!r}."
                self._run.warn("replay_left_path", detail)
                return
            before = max(before, index)


def _choice(patch: str, *, is_entered: bool) -> Any:
    return text_row(kinds.CHOICE, patch, json.dumps(is_entered), JSON)


def _is_unstarted(wait: Wait) -> bool:
    if isinstance(wait, Calls):
        return bool(wait.unsent)
    return isinstance(wait, Timer) and not wait.is_started and wait.position() is None
