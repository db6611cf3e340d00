"""Generated workflows that meet deployments, nested errors, burials, cancels and late messages.

More than one outcome can be correct here, so each kind of life says which effects it allows.
"""

import contextlib
import json
import random
from collections.abc import Sequence

from tests.clients.workflows.model import Op, predict
from tests.clients.workflows.trial import QUEUE, Command, TimedTrial, Trial, encoded

_TROUBLED_HOURS = 12
_HOURS = 30
_AT_ONCE = 250
_REPORTS_MAX = 3


class _Life:
    def __init__(self, seed: int) -> None:
        self.path, self.job_id = f"{type(self).__name__[1:]}{seed}", ""
        self._rng, self._names = random.Random(seed), 0
        self.body = self._draft()

    def _draft(self) -> list[Op]:
        raise NotImplementedError

    def faults(self, trial: Trial) -> list[str]:
        raise NotImplementedError

    def _op(self, kind: str, **fields: object) -> Op:
        self._names += 1
        return {"op": kind, "name": f"{kind}{self._names}", **fields}

    def _pause(self) -> Op:
        sleep = self._op("sleep", hours=self._rng.randint(1, 2))
        return sleep if self._rng.random() < 0.6 else self._op("call", body=[sleep])

    def _work(self, at_least: int = 0) -> list[Op]:
        count = self._rng.randint(at_least, 2)
        return [self._rng.choice((self._op("step"), self._pause())) for _ in range(count)]

    def _job(self) -> dict[str, str]:
        data = {"id": self.path, "last": "", "body": self.body}
        return {"body": encoded(json.dumps(data)), "keep_finished": "864000s"}

    def act(self, trial: Trial, hour: int) -> None:
        if hour == self._names % 4:
            self.job_id = trial.call("Enqueue", queue=QUEUE, jobs=[self._job()])["results"][0][
                "job_id"]

    def _lines(self, body: list[Op]) -> list[str]:
        return sorted(effect.line for effect in predict(self.path, body).effects)

    def _unless_done(self, trial: Trial) -> list[str]:
        job = trial.peek(self.job_id)
        return [] if job.get("end", {}).get("outcome", "").endswith("DONE") else [f"it is {job}"]


class _Patch(_Life):
    """Runs wholly as the old code or wholly as the new, whichever versions replay it."""

    def _draft(self) -> list[Op]:
        added = self._rng.random() < 0.7
        patch = self._op("patched", then=self._work(at_least=int(added)))
        patch["else"] = self._work(at_least=int(not added))
        source = self._rng.choice((self._op("timer", hours=9), self._op("call", body=[])))
        # This is stored only with the patch, although both versions have it.
        early = [{"op": "start", "source": source}] if self._rng.random() < 0.3 else []
        return [*self._work(), *early, patch, self._op("step"), self._pause(), self._op("step")]

    def faults(self, trial: Trial) -> list[str]:
        paths = [[one for op in self.body for one in op.get(branch, [op])]
                 for branch in ("then", "else")]
        is_allowed = sorted(trial.lines(self.path)) in map(self._lines, paths)
        return self._unless_done(trial) + ([] if is_allowed else ["it has mixed the two paths"])


class _Error(_Life):
    """Tries its step once. A handler that reads a body is buried or warned, but never misled."""

    def _draft(self) -> list[Op]:
        self._reads = self._rng.choice(("status", "log", "body"))
        self._step = self._op("step", fails=99, status=402)
        caught = {"op": "try", "body": [self._step], "reads": self._reads, "catch": self._work()}
        return [*self._work(), caught, self._op("sleep", hours=1), self._op("step"), self._pause()]

    def faults(self, trial: Trial) -> list[str]:
        seen, wanted = sorted(trial.lines(self.path)), self._lines(self.body)
        if sum(line.split()[1] == self._step["name"] for line in seen) != 1:
            return ["its failed step has not run exactly once"]
        job = trial.peek(self.job_id)
        if self._reads == "body" and job["state"].endswith("BURIED"):
            is_explained = "inside the step" in job["failure_records"][-1]["message"]
            return [] if set(seen) <= set(wanted) and is_explained else [f"it is {job}"]
        if seen == wanted or (self._reads == "body" and trial.has_logged("replay_may_differ")):
            return self._unless_done(trial)
        return ["its error has misled a replay"]


class _Cancel(_Life):
    """Is cancelled during a step. Its cleanup runs once, after that step."""

    def _draft(self) -> list[Op]:
        self._last = [self._op("step", cancels=True)["name"], "undo"]
        cleanup = {"op": "on_abort", "body": [{"op": "step", "name": "undo"}]}
        step = {"op": "step", "name": self._last[0], "cancels": True}
        return [*self._work(), cleanup, *self._work(), step, self._pause(), self._op("step")]

    def faults(self, trial: Trial) -> list[str]:
        names = [line.split()[1] for line in trial.lines(self.path)]
        is_right = names[-2:] == self._last and len(set(names)) == len(names)
        return [] if is_right else ["its cleanup has not come last"]


class _Inbox(_Life):
    """Has one job at a time. A message is received once and in order, or reported as unread."""

    def __init__(self, seed: int) -> None:
        super().__init__(seed)
        self.accepted: dict[str, bool] = {}  # whether each was sent with or_enqueue
        self._hours = [self._rng.randrange(_TROUBLED_HOURS) for _ in range(self._rng.randint(2, 7))]
        self._faults: list[str] = []

    def _draft(self) -> list[Op]:
        again = [{"op": "restart", "body": self._round()}] if self._rng.random() < 0.4 else []
        return self._round() + again

    def _round(self) -> list[Op]:
        ops: list[Op] = []
        for _ in range(self._rng.randint(1, 3)):
            receive = self._op("receive", message="mail", timeout=self._rng.randint(1, 3))
            burial = [self._op("bury")] if self._rng.random() < 0.2 else []
            ops = [{"op": "try", "body": [receive, self._op("step"), *burial, *ops], "catch": []}]
        return ops + ([self._op("sleep", hours=2)] if self._rng.random() < 0.6 else [])

    def act(self, trial: Trial, hour: int) -> None:
        for number in range(self._hours.count(hour)):
            data, starts = f"m{hour:02}.{number}", self._rng.random() < 0.8
            response = trial.call(
                "SendMessage", tolerated=404, key={"queue": QUEUE, "dedup_key": self.path},
                name="mail", message_id=data, **({"or_enqueue": self._job()} if starts else {}),
                data={"value": encoded(json.dumps(data)), "format": "JSON"})
            if "job_id" not in response:
                self._faults += [f"{data} was rejected: {response}"] * starts
                continue
            if self.job_id not in ("", response["job_id"]) and "end" not in trial.peek(self.job_id):
                self._faults.append(f"job {self.job_id} has lost its key")
            self.job_id, self.accepted[data] = response["job_id"], starts

    def unread(self, trial: Trial) -> list[str]:
        received = {line.split()[2] for line in trial.lines(self.path)}
        return [data for data in self.accepted if data not in received]

    def faults(self, trial: Trial) -> list[str]:
        received = [line.split()[2] for line in trial.lines(self.path)]
        is_in_order = received == [data for data in self.accepted if data in received]
        return self._faults + ([] if is_in_order else ["its messages are repeated or out of order"])


def _versions(seed: int, hour: int) -> str:
    """Odd waves remove the call of a finished patch. Even ones deploy it and roll it back."""
    if seed % 2:
        return random.Random(f"{seed} {hour}").choice(("2", "23", "3"))
    if hour >= _TROUBLED_HOURS:
        return "2"
    # A replay after an hour's sleep usually meets the other version.
    is_mixed = random.Random(f"{seed} {hour}").random() < 0.25
    return "12" if is_mixed else "21"[(hour + seed // 2) % 2]


def _play(trial: TimedTrial, wave: int, lives: Sequence[_Life]) -> None:
    for hour in range(_HOURS):
        for life in lives:
            life.act(trial, hour)
        trial.settle()
        if hour % 2 or hour >= _TROUBLED_HOURS:
            trial.call("Kick", 200, queue=QUEUE, max_jobs=1000, **{"from": "BURIED"})
            trial.settle()
        trial.collect_effects(hour)
        trial.set_versions(_versions(wave, hour + 1))
        trial.advance_hour()
        trial.settle()


def _find_faults(holdfast: str, commands: Sequence[Command], seeds: range) -> dict[str, list[str]]:
    faults: dict[str, list[str]] = {}
    kinds = (_Patch, _Error, _Cancel, _Inbox)
    lives = [kinds[seed % len(kinds)](seed) for seed in seeds]
    size = min(_AT_ONCE, max(len(lives) // 2, 1))
    with contextlib.ExitStack() as stack:
        trial = TimedTrial(holdfast, stack)
        for command in commands:
            stack.enter_context(trial.worker(command))
        for wave, begin in enumerate(range(0, len(lives), size)):
            trial.set_versions(_versions(wave, 0))
            _play(trial, wave, lives[begin:begin + size])
            for life in lives[begin:begin + size]:
                found = life.faults(trial)
                if isinstance(life, _Inbox):
                    found += [f"{one} is lost" for one in life.unread(trial) if life.accepted[one]]
                if found:
                    faults[life.path] = [*found, json.dumps(life.body), *trial.lines(life.path)]
            trial.call("PurgeQueue", queue=QUEUE, states=["BURIED"])
        unread = sum(len(life.unread(trial)) for life in lives if isinstance(life, _Inbox))
        if (reported := trial.counts()["total_unread_messages"]) != unread:
            faults["Inbox"] = [f"{unread} messages are unread, but {reported} are reported"]
    return faults


def check(holdfast: str, commands: Sequence[Command], seeds: range) -> None:
    """The workers in `commands` share one queue."""
    found = _find_faults(holdfast, commands, seeds)
    for path, faults in sorted(found.items(), key=lambda one: len(str(one)))[:_REPORTS_MAX]:
        print(f"--- {path}", *faults, sep="\n")
    assert not found, f"these lives have faults: {' '.join(found)[:600]}"
    print(f"{len(seeds)} lives have only allowed effects", flush=True)
