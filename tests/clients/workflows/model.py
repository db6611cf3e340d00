"""Says what a generated workflow does if its code runs once, without rows or replays.

Each branch is a generator that yields the Future that it waits for. Time counts in moments, two to
the hour: timers fire in the even ones, and messages arrive in the odd ones.
"""

import collections
import contextlib
import dataclasses
import functools
import heapq
import itertools
from collections.abc import Callable, Generator, Sequence
from typing import Any, NamedTuple

Op = dict[str, Any]
Branch = Generator["Future", None, str]
_READS = {None: "", "log": "", "status": ":402", "body": ":empty"}


class Message(NamedTuple):
    hour: int
    name: str
    data: str


class Effect(NamedTuple):
    hour: int
    line: str


class Outcome(NamedTuple):
    effects: list[Effect]  # sorted, because branches have no order within an hour
    result: str
    hour: int  # of the end


class Undecided(Exception):
    """The workflow never ends, or it depends on the order of two events of one moment."""


class _Failure(Exception):
    """Its text is the value with which a `catch` begins."""


@dataclasses.dataclass(eq=False)
class Future:
    moment: int | None = None  # of its end
    value: str | _Failure = ""
    callbacks: list[Callable[[], None]] = dataclasses.field(default_factory=list)

    @property
    def was_cancelled(self) -> bool:
        """A cancel follows from an earlier event, so it never ties with that."""
        return str(self.value) == "child:cancelled" and isinstance(self.value, _Failure)


@dataclasses.dataclass
class _Handle:
    future: Future
    child: "_Job | None" = None
    unread: str = ""  # the name of the message that it has yet to take
    has_lost: bool = False
    was_awaited: bool = False


class _World:
    def __init__(self) -> None:
        self.now = 0
        self.effects: list[Effect] = []
        self._agenda: list[tuple[int, int, Callable[[], None]]] = []
        self._order = itertools.count()
        self._races: list[Sequence[Future]] = []

    def at(self, moment: int, action: Callable[[], None]) -> None:
        heapq.heappush(self._agenda, (moment, next(self._order), action))

    def after(self, future: Future, action: Callable[[], None]) -> None:
        if future.moment is None:
            future.callbacks.append(action)
        else:
            self.at(self.now, action)

    def end(self, future: Future, value: str | _Failure) -> None:
        if future.moment is None:
            future.moment, future.value = self.now, value
            for action in future.callbacks:
                self.at(self.now, action)

    def event(self, moment: int, value: str) -> Future:
        future = Future()
        self.at(moment, lambda: self.end(future, value))
        return future

    def timer(self, hours: int) -> Future:
        return self.event(2 * (self.now // 2 + hours), "fired")

    def earliest(self, futures: Sequence[Future]) -> Generator[Future, None, int]:
        self._races.append(futures)
        either = Future()
        for future in futures:
            self.after(future, lambda: self.end(either, ""))
        yield either
        return min((one.moment, i) for i, one in enumerate(futures) if one.moment is not None)[1]

    def run(self) -> None:
        while self._agenda:
            self.now, _, action = heapq.heappop(self._agenda)
            action()
        for race in self._races:
            ends = [one.moment for one in race if one.moment is not None and not one.was_cancelled]
            if ends and ends.count(min(ends)) > 1:
                raise Undecided("a race has two winners")


def _values(*futures: Future) -> Branch:
    """Waits for all of them, and then raises the first failure."""
    yield from futures
    for future in futures:
        if isinstance(future.value, _Failure):
            raise future.value
    return "+".join(str(future.value) for future in futures)


class _Job:
    def __init__(self, world: _World, path: str, body: list[Op], last: str) -> None:
        self._world, self._path = world, path
        self._handles: dict[str, _Handle] = {}
        self._children: list[_Job] = []
        self._active_at = world.now
        self._cancelled_at: int | None = None
        self.mail: dict[str, list[Future]] = collections.defaultdict(list)
        self.end = self._spawn(self._handle_job(body, last))

    def cancel(self, failure: str = "child:cancelled") -> None:
        if self._active_at == self._world.now:
            raise Undecided("a job is cancelled while it runs")
        if failure == "timeout" and self._cancelled_at == self._world.now:
            raise Undecided("a job is cancelled as it times out")
        if self.end.moment is None:
            self._cancelled_at = self._world.now
            self._world.end(self.end, _Failure(failure))
            for child in self._children:
                child.cancel()

    def _spawn(self, branch: Branch) -> Future:
        world, end = self._world, Future()

        def resume(cause: Future) -> None:
            if self._cancelled_at is not None:
                if self._cancelled_at == world.now and not cause.was_cancelled:
                    raise Undecided("a job is cancelled as it wakes")
                return
            self._active_at = world.now
            try:
                awaited = next(branch)
                world.after(awaited, lambda: resume(awaited))
            except StopIteration as stop:
                world.end(end, stop.value)
            except _Failure as failure:
                world.end(end, failure)

        world.at(world.now, lambda: resume(end))
        return end

    def _handle_job(self, body: list[Op], last: str) -> Branch:
        try:
            last = yield from self._run(body, last, catches=False)
        except _Failure as failure:
            self._cancel_losers()
            if str(failure) == "buried":
                for handle in self._handles.values():
                    if handle.child and not handle.was_awaited:
                        handle.child.cancel()
            # After a child's failure, the other calls finish, so one kick repeats all failures.
            yield from (child.end for child in self._children)
            raise _Failure("child:failed") from None
        self._cancel_losers()
        yield from (child.end for child in self._children)
        return last

    def _cancel_losers(self) -> None:
        for handle in self._handles.values():
            if handle.child and handle.has_lost:
                handle.child.cancel()

    def _run(self, body: list[Op], last: str, *, catches: bool) -> Branch:
        run = functools.partial(self._run, catches=catches)
        for op in body:
            match op["op"]:
                case "step":
                    last = self._step(op, last, catches=catches)
                case "duel":
                    for name in op["names"]:
                        self._step({"name": name}, last, catches=catches)
                    last = op["names"][op["fast"]]
                case "sleep":
                    yield self._world.timer(op["hours"])
                case "start":
                    self._handles[op["source"]["name"]] = self._start(op["source"], last)
                case "await":
                    last = yield from self._await(self._handles[op["handle"]])
                case "cancel":
                    if child := self._handles[op["handle"]].child:
                        child.cancel()
                case "first" | "any":
                    last = yield from self._first(op)
                case "try":
                    try:
                        last = yield from run(op["body"], last, catches=True)
                    except _Failure as failure:
                        last = yield from run(op["catch"], f"{failure}{_READS[op.get('reads')]}")
                case "if":
                    last = yield from run(op["then" if last == op["equals"] else "else"], last)
                case "all":
                    last = yield from _values(*(self._spawn(run(b, last)) for b in op["branches"]))
                case "race":
                    ends = [self._spawn(run(branch, last)) for branch in op["branches"]]
                    winner = yield from self._world.earliest(ends)
                    last = yield from run(op["then"], str(winner))
                    yield from ends
                case "restart":
                    self._cancel_losers()
                    if any(child.end.moment is None for child in self._children):
                        raise Undecided("a job restarts with an open call")
                    last = yield from run(op["body"], last)
                case "bury":
                    raise _Failure("buried")
                case _:
                    last = yield from self._await(self._start(op, last))
        return last

    def _step(self, op: Op, last: str, *, catches: bool) -> str:
        """If nothing catches the error, the job's retries repeat the step until it succeeds."""
        fails = op.get("fails", 0)
        runs = min(fails + 1, op.get("attempts", 1)) if catches else fails + 1
        effect = Effect(self._world.now // 2, f"{self._path} {op['name']} {last}")
        self._world.effects += [effect] * runs
        if runs <= fails:
            raise _Failure(f"declined:{op['name']}")
        return f"{op['name']}({last})"

    def _start(self, op: Op, last: str) -> _Handle:
        match op["op"]:
            case "timer":
                return _Handle(self._world.timer(op["hours"]))
            case "call":
                child = self._call(op["name"], op["body"], last)
                if "timeout" in op:
                    timer = self._world.timer(op["timeout"])
                    self._world.after(timer, lambda: child.cancel("timeout"))
                return _Handle(child.end, child)
            case "map":
                return _Handle(self._spawn(self._map(op, last)))
            case "receive":
                # A generated workflow has at most one open receive for each name.
                arrival = next(iter(self.mail[op["message"]]), Future())
                handle = _Handle(arrival, unread=op["message"])
                if "timeout" in op:
                    return _Handle(self._spawn(self._await_for(handle, op["timeout"])))
                return handle
        raise ValueError(f"the model does not know {op}")

    def _call(self, name: str, body: list[Op], last: str) -> "_Job":
        self._children.append(_Job(self._world, f"{self._path}/{name}", body, last))
        return self._children[-1]

    def _map(self, op: Op, last: str) -> Branch:
        items, ends = enumerate(op["bodies"]), []

        def lane() -> Branch:
            for i, body in items:
                ends.append(self._call(f"{op['name']}.{i}", body, last).end)
                yield ends[-1]
            return ""

        yield from [self._spawn(lane()) for _ in range(op.get("concurrency", len(op["bodies"])))]
        return (yield from _values(*ends))

    def _await(self, handle: _Handle) -> Branch:
        yield handle.future
        if handle.unread:
            self.mail[handle.unread].remove(handle.future)
        handle.unread, handle.has_lost, handle.was_awaited = "", False, True
        return (yield from _values(handle.future))

    def _await_for(self, handle: _Handle, hours: int) -> Branch:
        if (yield from self._world.earliest([handle.future, self._world.timer(hours)])):
            raise _Failure("timeout")
        return (yield from self._await(handle))

    def _first(self, op: Op) -> Branch:
        handles = [self._handles[name] for name in op["handles"]]
        futures = [handle.future for handle in handles]
        if op["op"] == "any":
            # Among handles that have already ended, a native race has no earliest.
            ended = [one for one in futures if one.moment is not None]
            asked = Future(self._world.now)
            futures = [asked if one in ended else one for one in futures]
        winner = yield from self._world.earliest(futures)
        for handle in handles:
            handle.has_lost = op["op"] == "first"
        with contextlib.suppress(_Failure):
            yield from self._await(handles[winner])
        return str(op["handles"][winner])


def predict(path: str, body: list[Op], messages: Sequence[Message] = ()) -> Outcome:
    """`path` is the root's `id`, and `messages` are in the order of sending. Raises Undecided."""
    world = _World()
    root = _Job(world, path, body, "")
    for message in messages:
        root.mail[message.name].append(world.event(2 * message.hour + 1, message.data))
    world.run()
    if root.end.moment is None:
        raise Undecided("the workflow waits forever")
    return Outcome(sorted(world.effects), str(root.end.value), root.end.moment // 2)
