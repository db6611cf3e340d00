"""A workflow's calls and maps, and how a replay matches them with the stored ones.

Callers hold the run's lock.
"""

from __future__ import annotations

import hashlib
import marshal
import re
from collections.abc import Sequence
from typing import Any, Callable, NamedTuple
from uuid import UUID

from .._model import _checks
from .._model import _rules as rules
from .._model._codecs import PLAIN_JSON
from .._model._job_rules import check_job, check_queue, plain_bytes
from .._model._limits import ATTRIBUTE_BYTES_MAX, ATTRIBUTES_MAX
from .._model._protocol import OUTCOME_CANCELLED, messages
from .._model._specs import Item
from ._run import Run
from ._step_history import Position
from ._step_names import Names, StepMismatch, checked_name, step_key
from ._step_rows import END, ChildFailed, child_failed
from ._waits import AT_ONCE, Timer, Wait


class Order(NamedTuple):
    """The arguments of a call or a map. encode: makes a JobSpec of each item."""

    queue: str
    items: list[Any]
    encode: Callable[[list[Any]], list[Any]]
    name: str | None
    waits_on_failure: bool
    is_map: bool = False
    keys: list[str] | None = None

    @staticmethod
    def of(queue: Any, items: list[Any], encode: Any, name: str | None, on_failure: str) -> Order:
        check_queue(_checks.text(queue, "queue"))
        waits = _checks.one_of(on_failure, "on_failure", ("fail", "wait")) == 2
        return Order(queue, items, encode, name, waits)


def item_keys(items: list[Any], key: Callable[[Any], object] | None) -> list[str] | None:
    """Other types are rejected, because their text may differ from run to run."""
    if key is None:
        return None
    if not callable(key):
        raise _checks.wrong_type("key", key, "a function that returns an item's id")
    keys = [key(item.data if isinstance(item, Item) else item) for item in items]
    for one in keys:
        if not isinstance(one, (str, int, UUID)):
            raise _checks.wrong_type("the result of key", one, "a string, an integer or a UUID")
    return list(map(str, keys))


def snapshot(items: list[Any]) -> bytes | None:
    """A copy that is much cheaper than encoding. None unless all types are built in."""
    try:
        return marshal.dumps(items, 2)  # Later versions depend on reference counts.
    except ValueError:
        return None


def _digest(spec: Any) -> str:
    return hashlib.sha256(spec.body).hexdigest()[:16]


class Calls(Wait):
    """One call, or all calls of a map. steps: their names in the rows.

    window: how many may be open at once, or 0 for all. limit: the timeout of a single call.
    """

    is_map = is_unnamed = is_dropped = False
    window = 0
    limit: Timer | None = None
    child_at: Callable[[int], Any]  # makes a Child; set if one is unfinished

    def __init__(self, run: Run, name: str, steps: Sequence[str], queue: str) -> None:
        self._run, self.name, self.steps, self._queue = run, name, steps, queue

    def is_sent(self, step: str) -> bool:
        history = self._run.history
        return step in history.decided or step in history.calls or step in self._run.sent

    @property
    def unsent(self) -> list[int]:
        if self.is_cancelled:
            return []
        return [index for index, step in enumerate(self.steps) if not self.is_sent(step)]

    @property
    def open(self) -> list[str]:
        decided = self._run.history.decided
        return [step for step in self.steps if step not in decided and self.is_sent(step)]

    def position(self) -> Position | None:
        history, last = self._run.history, -1
        for step in self.steps:
            if (index := history.decided.get(step)) is not None:
                last = index if index > last else last
            elif self.is_dropped:
                raise RuntimeError(f"the call {step!r} was dropped after an error")
            elif not self.is_cancelled or self.is_sent(step):
                return None
        return AT_ONCE if last < 0 else (history.times[last], last)

    def deadline(self) -> int | None:
        limit = self.limit
        return None if limit is None or limit.position() or not self.open else limit.deadline()

    def take(self) -> None:
        if (limit := self.limit) is not None:
            (limit.take if limit.is_before(self.position()) else limit.cancel)()

    def failures(self) -> list[ChildFailed]:
        history, failures = self._run.history, []
        is_late = self.limit is not None and self.limit.is_before(self.position())
        for step in self.steps:
            if step in history.failed or step not in history.decided:
                row = history.row(step)
                if row is None:
                    row = messages.Step(kind=END, name=step, outcome=OUTCOME_CANCELLED)
                queue = history.calls[step].queue if step in history.calls else self._queue
                failures.append(child_failed(row, queue, is_late=is_late))
        return failures

    def value(self) -> Any:
        run = self._run
        if (run.history.failed or self.is_cancelled) and (failures := self.failures()):
            failures[0].failures = failures
            raise failures[0]
        if self.is_map:
            return [run.decode(run.history.decided[step]) for step in self.steps]
        return run.decode(run.history.decided[self.steps[0]])


class Succeeded(Wait):
    """A call whose result is in the row `index`."""

    def __init__(self, run: Run, name: str, index: int) -> None:
        self._run, self.name, self.index = run, name, index

    def position(self) -> Position:
        return self._run.history.times[self.index], self.index

    def value(self) -> Any:
        return self._run.decode(self.index)


class Caller:
    """Turns orders into Calls. It encodes only what it has to compare or to send."""

    def __init__(self, run: Run, names: Names) -> None:
        self._run, self._history, self._names = run, run.history, names

    def finished(self, queue: str, data: Any, name: str | None) -> Succeeded | None:
        """The shortcut for a call that has succeeded. A long loop spends most of its time here."""
        history, used = self._history, self._names.used
        if name is None:
            name = self._names.automatic(queue)
            if history.checked_data.get(name) != hash(snapshot([data])):
                return None
        step = name + history.suffix
        if step not in history.decided or name in used or step in history.failed:
            return None
        used[name] = None
        return Succeeded(self._run, name, history.decided[step])

    def add(self, order: Order) -> Calls:
        base = order.queue[: rules.AUTOMATIC_NAME_BYTES_MAX]
        name = self._names.automatic(base) if order.name is None else checked_name(order.name)
        # A snapshot turns every buffer into bytes, which another codec may encode differently.
        copy, specs = snapshot(order.items) if self._run.codec is PLAIN_JSON else None, None
        if copy is None or self._history.checked_data.get(name) != hash(copy):
            specs = order.encode(order.items)
            name = self._match(order, name, specs)
        steps = self._claim(order, name)
        calls = self._names.used[name] = Calls(self._run, name, steps, order.queue)
        calls.is_map, calls.is_unnamed = order.is_map, order.name is None
        if copy is not None and steps and steps[0] in self._history.calls:
            self._history.checked_data[name] = hash(copy)
        if calls.position() is None:
            # The handler may change its data before a child is sent.
            order = order._replace(items=specs or marshal.loads(copy or b""))
            if specs:
                order = order._replace(encode=list)
            calls.child_at = lambda index: self._child(order, index, steps[index])
            self._run.live[calls] = None
        return calls

    def _claim(self, order: Order, name: str) -> list[str]:
        names, suffix = self._names, self._history.suffix
        steps = [names.claim(name)]
        if order.is_map:
            steps = [f"{name}[{key}]" for key in order.keys or range(len(order.items))]
            may_move = order.name is None and order.keys is None
            steps = [names.claim(names.automatic(one) if may_move else one) for one in steps]
        return [checked_name(step + suffix) for step in steps] if suffix else steps

    def _child(self, order: Order, index: int, step: str) -> Any:
        (spec,) = order.encode([order.items[index]])
        history, job, digest = self._history, self._run.job, ""
        if order.keys is None and order.name is None:
            digest = _digest(spec)
        elif order.keys is None and order.is_map:
            digest = f"{_digest(spec)}/{len(order.items)}"
        child = messages.Child(
            step=step,
            queue=history.open.get(step, order.queue),
            job=spec,
            digest=digest,
            resend=step in history.open,
            wait_on_failure=order.waits_on_failure,
        )
        if job.parent_id or history.restarts:
            path = step_key(job, history.restarts, step.removesuffix(history.suffix))
            size = plain_bytes({**spec.attributes, rules.PATH_ATTRIBUTE: path})
            count = len(spec.attributes) + len(spec.typed_attributes)
            if count < ATTRIBUTES_MAX and size <= ATTRIBUTE_BYTES_MAX:
                child.job.attributes[rules.PATH_ATTRIBUTE] = path
        return child

    def _stored_digest(self, name: str) -> str:
        row = self._history.calls.get(name + self._history.suffix)
        return "" if row is None else row.digest

    def _match(self, order: Order, name: str, specs: list[Any]) -> str:
        """Checks the data against the limits and against earlier runs. Returns the name to use."""
        for spec in specs:
            if spec.dedup_key:
                raise ValueError("dedup_key: a child cannot have one, because it has one parent")
            check_job(spec)
        if order.keys is not None or not self._history.calls:
            return name
        digests = [_digest(spec) for spec in specs]
        if order.name is None:
            return self._match_unnamed(order, name, digests)
        if order.is_map:
            self._match_named_map(name, digests)
        return name

    def _match_unnamed(self, order: Order, name: str, digests: list[str]) -> str:
        def first_change(name: str) -> str:
            for index, digest in enumerate(digests):
                step = f"{name}[{index}]" if order.is_map else name
                if self._stored_digest(step).partition("/")[0] not in ("", digest):
                    return step
            return ""

        if not (step := first_change(name)):
            return name
        # Threads, and the libraries of 0.3.0, number the calls of branches in another order.
        end = re.escape(("[0]" if order.is_map else "") + self._history.suffix)
        pattern = re.compile(
            rf"({re.escape(order.queue[: rules.AUTOMATIC_NAME_BYTES_MAX])}(#\d+)?){end}"
        )
        for stored, row in self._history.calls.items():
            found = pattern.fullmatch(stored) if row.digest == digests[0] else None
            if found and found[1] not in self._names.used and not first_change(found[1]):
                return found[1]
        why = (
            f"the step {step!r} has other data than in an earlier run. Code outside steps must "
            "give the same data each time: move what changes into job.step, or give each call "
            "its own distinct name with name="
        )
        return self._run.stop(lambda: StepMismatch(why))

    def _match_named_map(self, name: str, digests: list[str]) -> None:
        count = len(digests)
        stored = [self._stored_digest(f"{name}[{i}]").partition("/") for i in range(count + 1)]
        pairs = [(old, new) for (old, _, _), new in zip(stored, digests) if old != new]
        lengths = {length for _, _, length in stored} - {"", str(count)}
        gone, change = {old for old, _ in pairs if old}, ""
        if lengths:
            change = f"has {count} items, but had {min(lengths)} in an earlier run"
        elif not gone.isdisjoint(new for _, new in pairs):
            change = "has its items at other positions than in an earlier run"
        if change:
            why = (
                f"the map {name!r} {change}. Build the list in job.step, or pass key= to match "
                "the items by their ids"
            )
            self._run.stop(lambda: StepMismatch(why))
        if gone:
            self._run.warn("map_data_changed", f"The map {name!r} has changed.")
