"""Makes a small workflow from a seed. README.md describes the operations."""

import contextlib
import dataclasses
import enum
import itertools
import random
from collections.abc import Callable
from typing import Any

from tests.clients.workflows.model import Message, Op, Outcome, Undecided, predict

_HOURS_MAX = 40
_DEPTH_MAX = 3
_DRAFTS_MAX = 1000
_NESTED_SHAPES_MAX = 5


class Words(enum.Enum):
    STRAIGHT = 0  # no races or caught errors: code that 0.3.0 runs correctly
    ALL = 1


@dataclasses.dataclass(frozen=True)
class Dialect:
    words: Words = Words.ALL
    has_native_races: bool = True  # false for goroutines and threads


@dataclasses.dataclass(frozen=True)
class Workflow:
    path: str
    body: list[Op]
    messages: list[Message]
    expected: Outcome


@dataclasses.dataclass(frozen=True)
class _Scope:
    words: Words
    mail: str  # the name of the messages that this code may receive. Children have none
    depth: int = 0
    is_concurrent: bool = False


class _Draft:
    """Each shape returns operations from which no child's failure and no timeout escapes."""

    def __init__(self, rng: random.Random, dialect: Dialect) -> None:
        self._rng, self._dialect = rng, dialect
        self._numbers = itertools.count(1)
        self._shapes_left = _NESTED_SHAPES_MAX
        self._receives: list[str] = []

    def root(self) -> tuple[list[Op], list[Message]]:
        scope = _Scope(self._dialect.words, mail="mail")
        first, second = self._shape(scope), self._shape(scope)
        if scope.words == Words.ALL and self._chance(0.1):
            second = [{"op": "restart", "body": second}]
        hours = sorted(self._rng.randrange(12) for _ in self._receives)
        messages = [Message(hour, name, self._name("m"))
                    for hour, name in zip(hours, self._receives, strict=True)]
        return first + second, messages

    def _chance(self, share: float) -> bool:
        return self._rng.random() < share

    def _name(self, letter: str) -> str:
        return f"{letter}{next(self._numbers)}"

    def _hours(self) -> int:
        return self._rng.randint(1, 7)

    def _few(self) -> range:
        return range(self._rng.choice((2, 2, 3)))

    def _inner(self, scope: _Scope, *, is_concurrent: bool = False) -> _Scope:
        return _Scope(scope.words, scope.mail and self._name("mail"), scope.depth + 1,
                      scope.is_concurrent or is_concurrent)

    def _shape(self, scope: _Scope) -> list[Op]:
        if scope.depth:
            if scope.depth >= _DEPTH_MAX or not self._shapes_left or self._chance(0.6):
                return self._nap(scope) if self._chance(0.7) else [self._step()]
            self._shapes_left -= 1
        shapes: list[Callable[[_Scope], list[Op]]] = [self._nap, self._wait, self._diamond]
        if scope.words == Words.ALL:
            shapes += [self._fallback, self._fallback, self._branches, self._background]
            if not scope.is_concurrent:
                shapes += [self._retried_step]
            if self._dialect.has_native_races:
                shapes += [self._any, self._race, self._duel]
            shapes += [self._wait, self._first, self._first, self._first]
            if scope.mail:
                shapes += [self._conversation]
        return self._rng.choice(shapes)(scope)

    def _meanwhile(self, scope: _Scope) -> list[Op]:
        return self._shape(self._inner(scope)) if self._chance(0.4) else []

    # --- Single operations.

    def _step(self, **fields: int) -> Op:
        return {"op": "step", "name": self._name("s"), **fields}

    def _named(self, kind: str, scope: _Scope, **fields: object) -> Op:
        if not scope.is_concurrent and self._chance(0.3):
            fields["unnamed"] = True
        return {"op": kind, "name": self._name(kind[0]), **fields}

    def _child(self, scope: _Scope, *, may_fail: bool) -> list[Op]:
        inner = _Scope(scope.words, "", scope.depth + 1)
        body = self._shape(inner)
        if may_fail and self._chance(0.25):
            bury = {"op": "bury"}
            body.append(bury if self._chance(0.7) else self._named("call", inner, body=[bury]))
        return body

    def _call(self, scope: _Scope, *, may_fail: bool) -> Op:
        return self._named("call", scope, body=self._child(scope, may_fail=may_fail))

    def _timer(self) -> Op:
        return {"op": "timer", "name": self._name("t"), "hours": self._hours()}

    def _receive(self, scope: _Scope) -> Op:
        self._receives.append(scope.mail)
        return {"op": "receive", "name": self._name("r"), "message": scope.mail}

    def _work(self, scope: _Scope) -> Op:
        """A call or a map, which may fail."""
        is_limited = scope.words == Words.ALL and self._chance(0.5)
        if self._chance(0.65):
            call = self._call(scope, may_fail=True)
            return call | {"timeout": self._hours()} if is_limited else call
        bodies = [self._child(scope, may_fail=True) for _ in self._few()]
        items = self._named("map", scope, bodies=bodies)
        return items | {"concurrency": len(bodies) - 1} if is_limited else items

    def _observed(self, op: Op) -> list[Op]:
        """The step shows the time, and the value or the failure."""
        return [{"op": "try", "body": [op], "catch": []}, self._step()]

    # --- Shapes.

    def _nap(self, scope: _Scope) -> list[Op]:
        return [self._named("sleep", scope, hours=self._hours()), self._step()]

    def _wait(self, scope: _Scope) -> list[Op]:
        return self._observed(self._work(scope))

    def _diamond(self, scope: _Scope) -> list[Op]:
        calls = [self._call(scope, may_fail=False) for _ in range(2)]
        return [*map(_start, calls), *map(_await, calls), self._step()]

    def _retried_step(self, scope: _Scope) -> list[Op]:
        if self._chance(0.6):
            return self._observed(self._step(fails=self._rng.randint(1, 3), attempts=3))
        return [self._step(fails=1)]

    def _fallback(self, scope: _Scope) -> list[Op]:
        """A step that fails only once would succeed in a replay that runs it again."""
        body = [self._step(fails=self._rng.choice((1, 1, 99))), self._step()]
        return [{"op": "try", "body": body, "catch": self._shape(self._inner(scope))}]

    def _concurrent(self, scope: _Scope) -> list[Op]:
        return self._shape(self._inner(scope, is_concurrent=True))

    def _branches(self, scope: _Scope) -> list[Op]:
        branches = [self._concurrent(scope) for _ in self._few()]
        return [{"op": "all", "branches": branches}, self._step()]

    def _background(self, scope: _Scope) -> list[Op]:
        source = self._timer() if self._chance(0.3) else self._work(scope)
        return [_start(source), *self._shape(self._inner(scope)), *self._observed(_await(source))]

    def _conversation(self, scope: _Scope) -> list[Op]:
        ops = []
        for _ in self._few():
            limit = {"timeout": self._hours()} if self._chance(0.5) else {}
            ops += self._observed(self._receive(scope) | limit)
        return ops

    def _rivals(self, scope: _Scope, *, may_fail: bool) -> list[Op]:
        return [self._timer() if self._chance(0.45) else self._call(scope, may_fail=may_fail)
                for _ in self._few()]

    def _first(self, scope: _Scope) -> list[Op]:
        sources = self._rivals(scope, may_fail=True)
        if scope.mail and self._chance(0.5):
            sources[self._rng.randrange(len(sources))] = self._receive(scope)
        return [*map(_start, sources), *self._meanwhile(scope), *self._choose(sources)]

    def _choose(self, sources: list[Op]) -> list[Op]:
        """Takes another branch for each winner."""
        choice: list[Op] = []
        for winner in sources:
            losers = [one for one in sources if one is not winner]
            then = self._observed(_await(winner)) + self._after_losing(losers)
            choice = [{"op": "if", "equals": winner["name"], "then": then, "else": choice}]
        names = [one["name"] for one in sources]
        return [{"op": "first", "name": self._name("f"), "handles": names}, *choice]

    def _after_losing(self, losers: list[Op]) -> list[Op]:
        if len(losers) > 1 and self._chance(0.4):
            return self._choose(losers)
        loser = self._rng.choice(losers)
        ops = [{"op": "cancel", "handle": loser["name"]}] if self._chance(0.35) else []
        if self._chance(0.5) and (not ops or loser["op"] == "call"):
            ops += self._observed(_await(loser))
        return ops

    def _any(self, scope: _Scope) -> list[Op]:
        sources = self._rivals(scope, may_fail=False)
        race = {"op": "any", "handles": [one["name"] for one in sources]}
        return [*map(_start, sources), *self._meanwhile(scope), race, self._step()]

    def _race(self, scope: _Scope) -> list[Op]:
        branches = [self._concurrent(scope) for _ in range(2)]
        return [{"op": "race", "branches": branches, "then": self._concurrent(scope)}]

    def _duel(self, scope: _Scope) -> list[Op]:
        names = [self._name("s"), self._name("s")]
        return [{"op": "duel", "names": names, "fast": self._rng.randrange(2)}, *self._nap(scope)]


def _start(source: Op) -> Op:
    return {"op": "start", "source": source}


def _await(source: Op) -> Op:
    return {"op": "await", "handle": source["name"]}


def _with_replays(ops: list[Op], *, is_concurrent: bool = False) -> list[Op]:
    """Ends the run after each row that a handler stores without suspending.

    A crash would rightly repeat another branch's unstored step, so a branch calls an empty child.
    """
    result = []
    for op in ops:
        result.append(_with_replays_inside(op, is_concurrent=is_concurrent))
        if op["op"] in ("step", "duel", "first"):
            name = "after-" + (op.get("name") or op["names"][0])
            ending: Op = {"op": "call", "body": []} if is_concurrent else {"op": "crash"}
            result.append(ending | {"name": name})
    return result


def _with_replays_inside(op: Op, *, is_concurrent: bool) -> Op:
    inside = "branches" in op or (is_concurrent and op["op"] not in ("call", "map"))

    def change(key: str, value: Any) -> Any:
        if key in ("body", "catch", "then", "else"):
            return _with_replays(value, is_concurrent=inside)
        if key in ("bodies", "branches"):
            return [_with_replays(block, is_concurrent=inside) for block in value]
        return _with_replays_inside(value, is_concurrent=inside) if key == "source" else value

    return {key: change(key, value) for key, value in op.items()}


def generate(seed: int, dialect: Dialect) -> Workflow:
    """Returns the seed's first draft that has only one correct outcome."""
    rng = random.Random(seed)
    for _ in range(_DRAFTS_MAX):
        body, messages = _Draft(rng, dialect).root()
        with contextlib.suppress(Undecided):
            expected = predict(str(seed), body, messages)
            if expected.hour <= _HOURS_MAX:
                return Workflow(str(seed), body, messages, expected)
    raise AssertionError(f"the seed {seed} gave no usable workflow")


def with_replays(workflow: Workflow) -> Workflow:
    """The same workflow under another id. The model does not see the forced replays."""
    path = f"{workflow.path}-replayed"
    return Workflow(path, _with_replays(workflow.body), workflow.messages,
                    predict(path, workflow.body, workflow.messages))
