"""Random values make a round trip through each codec, as bodies and as results.

Each comes back equal, is converted as the docstrings say, or is rejected with its type's name.
SEED in the environment repeats a run, and VALUES sets the number of values for each test.
"""

from __future__ import annotations

import array
import collections
import dataclasses
import enum
import json
import math
import os
import pathlib
import random
import types
import unittest
import warnings
from datetime import date, datetime, time, timedelta, timezone
from decimal import Decimal
from fractions import Fraction
from typing import Any, Callable, NamedTuple
from uuid import UUID

from holdfast_queue import TypedJson
from holdfast_queue._job._results import decode_result, encode_result
from holdfast_queue._model._codecs import PLAIN_JSON, Codec, encode
from holdfast_queue._model._protocol import messages

SEED = int(os.environ.get("SEED", random.randrange(2**32)))
VALUES = int(os.environ.get("VALUES", "2500"))
Pair = collections.namedtuple("Pair", "left right")
Point = dataclasses.make_dataclass("Point", ["x"])
Color = enum.Enum("Color", {"RED": "red"})
Size = enum.Enum("Size", {"LARGE": "large"}, type=str)
Level = enum.IntEnum("Level", {"HIGH": 3})
Rate = enum.Enum("Rate", {"FULL": "0.19"}, type=Decimal)


class Form(dict):
    """Like Django's QueryDict and Flask's MultiDict."""

    def getlist(self, key: str) -> list[str]:
        return self[key]

    def items(self) -> Any:
        return [(key, values[-1]) for key, values in super().items()]


class Timestamp(datetime):
    """Like that of pandas."""

    nanosecond = 1


class NaTType(datetime):
    nanosecond = math.nan


class Case(NamedTuple):
    """arrives: what the receiver must get. culprits: if any, the error must name one of them."""

    value: Any
    arrives: Any = None
    culprits: frozenset[str] = frozenset()


def same(value: Any) -> Case:
    return Case(value, value)


def rejected(value: Any) -> Case:
    return Case(value, None, frozenset([type(value).__name__]))


CONVERTED = [Case(Size.LARGE, "large"), Case(Level.HIGH, 3), Case(Form(a=["1"]), {"a": "1"})]
CONVERTED += [Case(Point(1), {"x": 1})]
NEVER = [
    *(math.nan, -math.inf, "\ud800", 1j, Fraction(1, 3), time(1), timedelta(1), Color.RED),
    *({1}, frozenset("a"), range(2), collections.deque([1]), array.array("i", [1]), iter([1])),
    *({1: 2}.values(), collections.UserDict(a=1), collections.ChainMap({"a": 1})),
    *(types.SimpleNamespace(a=1), types.MappingProxyType({"a": 1}), pathlib.PurePath("a")),
    *(object(), KeyError("a"), Form(a=["1", "2"]), Timestamp(2027, 1, 5), NaTType(1, 1, 1)),
]


class Dice(random.Random):
    def text(self) -> str:
        ranges = ((0, 0x80), (0x80, 0xD800), (0xE000, 0x110000))
        return "".join(chr(self.randrange(*self.choice(ranges))) for _ in range(self.randrange(5)))

    def plain(self) -> Case:
        whole = self.choice((1, -1)) * (2 ** self.choice((0, 31, 53, 64, 200)) - self.randrange(3))
        real = math.ldexp(self.uniform(-1, 1), self.randrange(-1074, 1024))
        values = (None, True, False, -0.0, whole, real, self.text())
        return self.choice([*map(same, values), self.choice(CONVERTED)])

    def typed(self) -> Case:
        offset = timezone(timedelta(seconds=self.randrange(-86399, 86400)))
        moment = datetime.min + timedelta(microseconds=self.randrange(315 * 10**15))
        number = Decimal(f"{self.getrandbits(120)}E{self.randrange(-60, 60)}")
        data = self.randbytes(self.randrange(5))
        values = (moment, moment.replace(tzinfo=offset), date.fromordinal(moment.toordinal()))
        values += (number, Decimal("NaN"), UUID(int=self.getrandbits(128)), data)
        others = (Case(bytearray(data), data), Case(memoryview(data), data))
        return self.choice([*map(same, values), *others, Case(Rate.FULL, Decimal("0.19"))])

    def key(self, is_typed: bool) -> Case:
        if self.random() < 0.9:
            return same(self.choice((self.text(), "$type", "value")))
        key = self.choice((12345, 2.625, None, False, (1,), b"a", UUID(int=1)))
        is_json = not is_typed and isinstance(key, (int, float, type(None)))
        return Case(key, json.dumps(key)) if is_json else rejected(key)

    def case(self, is_typed: bool, depth: int = 0) -> Case:
        roll = self.random() * (1 if depth == 4 else 2)
        if roll < 0.75:
            return self.plain()
        if roll < 0.9:
            case = self.typed()
            is_raw = depth == 0 and isinstance(case.arrives, bytes)
            return case if is_typed or is_raw else rejected(case.value)
        if roll < 1:
            return rejected(self.choice(NEVER))
        parts = [self.case(is_typed, depth + 1) for _ in range(self.randrange(4))]
        if roll < 1.5:
            kinds = (list, tuple, *([Pair._make] if len(parts) == 2 else []))
            value = self.choice(kinds)(part.value for part in parts)
            arrives: Any = [part.arrives for part in parts]
        else:
            keys = list({key.value: key for key in (self.key(is_typed) for _ in parts)}.values())
            pairs = list(zip(keys, parts))
            kind = self.choice((dict, collections.OrderedDict))
            value = kind((key.value, part.value) for key, part in pairs)
            arrives = {key.arrives: part.arrives for key, part in pairs}
            parts = [*keys, *parts[: len(keys)]]
        return Case(value, arrives, frozenset().union(*(part.culprits for part in parts)))


def as_body(codec: Codec, value: Any) -> Any:
    body = encode(codec, value)
    is_raw = codec is PLAIN_JSON and isinstance(value, (bytes, bytearray, memoryview))
    return body if is_raw else codec.decode(body)


def as_result(codec: Codec, value: Any) -> Any:
    result, why_lost = decode_result(codec, messages.JobEnd(result=encode_result(codec, value)))
    if why_lost is not None:
        raise ValueError(why_lost)
    return result


class RoundTripTest(unittest.TestCase):
    def check(self, codec: Codec, send: Callable[[Codec, Any], Any]) -> None:
        dice, arrived = Dice(f"{SEED} {self.id()}"), 0
        for _ in range(VALUES):
            case = dice.case(isinstance(codec, TypedJson))
            place = f"seed {SEED}: {case.value!r}"
            with warnings.catch_warnings():
                warnings.filterwarnings("ignore", "data has a dict with")
                if case.culprits:
                    names = rf"\b({'|'.join(case.culprits)})\b"
                    with self.assertRaisesRegex((TypeError, ValueError), names, msg=place):
                        send(codec, case.value)
                else:
                    # Unlike ==, repr tells 1 from True, and compares NaN and UTC offsets.
                    self.assertEqual(repr(send(codec, case.value)), repr(case.arrives), place)
                    arrived += 1
        self.assertTrue(VALUES / 2 < arrived < VALUES, arrived)

    def test_plain_bodies(self) -> None:
        self.check(PLAIN_JSON, as_body)

    def test_plain_results(self) -> None:
        self.check(PLAIN_JSON, as_result)

    def test_typed_bodies(self) -> None:
        self.check(TypedJson(), as_body)

    def test_typed_results(self) -> None:
        self.check(TypedJson(), as_result)


if __name__ == "__main__":
    print("seed", SEED, flush=True)
    unittest.main()
