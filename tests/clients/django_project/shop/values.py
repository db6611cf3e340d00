"""Random values, and tasks that return or describe them."""

import collections
import datetime
import decimal
import enum
import random
import uuid
from http.cookies import SimpleCookie
from typing import Any

from django.http import QueryDict
from django.utils.safestring import SafeString
from django.utils.translation import gettext_lazy

from shop.tasks import task


class Size(enum.IntEnum):
    LARGE = 3


class Params(collections.UserDict):
    """Like the MultiDict of aiohttp."""

    def getall(self, key: str) -> list[object]:
        return [self[key], "another"]


def circle() -> list[object]:
    items: list[object] = []
    items.append(items)
    return items


# Each value, and what it becomes.
ACCEPTED = [(value, value) for value in (None, True, 0, -2**70, 0.1, -0.0, 1e300, "", "é\0😀")] + [
    (b"caf\xc3\xa9", "café"), (Size.LARGE, 3), (SafeString("<b>"), "<b>"), (range(2), [0, 1]),
    (bytearray(b"a"), [97]), (QueryDict("a=1"), {"a": "1"}),
    ({1: 0, None: 1, 1.5: 2, b"k": 3}, {"1": 0, "null": 1, "1.5": 2, "k": 3}),
]
# Each value, and the type that its error names.
REJECTED = [(value, type(value).__name__) for value in (
    float("nan"), float("inf"), b"\xff", {1}, 1j, decimal.Decimal(1), uuid.UUID(int=1),
    datetime.date(2030, 1, 1), gettext_lazy("text"), iter([1]), object(), QueryDict("a=1&a=2"),
    {1: "a", "1": "b"}, {b"k": 1, "k": 2}, Params(a=1), SimpleCookie("a=1"),
)] + [({(1, 2): 3}, "tuple"), (circle(), "contains itself")]
CONTAINERS = (list, tuple, collections.deque, dict, collections.OrderedDict)


def generate(rng: random.Random, errors: list[str], depth: int = 0) -> tuple[Any, Any]:
    """Returns a value and its JSON form. Adds to `errors` for each part that has none."""
    if depth < 3 and rng.random() < 0.5:
        kind = rng.choice(CONTAINERS)
        parts = [generate(rng, errors, depth + 1) for _ in range(rng.randrange(4))]
        if issubclass(kind, dict):
            return (kind((f"k{n}", part[0]) for n, part in enumerate(parts)),
                    {f"k{n}": part[1] for n, part in enumerate(parts)})
        return kind(part[0] for part in parts), [part[1] for part in parts]
    if rng.random() < 0.2:
        value, name = rng.choice(REJECTED)
        errors.append(name)
        return value, None
    return rng.choice(ACCEPTED)


def case(seed: int, number: int) -> tuple[Any, Any, list[str]]:
    """The first cases are the rejected values on their own."""
    if number < len(REJECTED):
        return REJECTED[number][0], None, [REJECTED[number][1]]
    errors: list[str] = []
    return *generate(random.Random(f"{seed} {number}"), errors), errors


@task
def create(seed: int, number: int) -> object:
    return case(seed, number)[0]


@task
def describe(*args: object, **kwargs: object) -> str:
    return repr((args, kwargs))
