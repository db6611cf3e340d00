"""Generates types and values, and checks that each value arrives as it was sent.

SEED=NUMBER repeats a run, and ROUNDS=NUMBER makes it longer.
"""

from __future__ import annotations

import dataclasses
import enum
import itertools
import os
import random
import types
import unittest
from collections.abc import Sequence
from datetime import datetime, timedelta, timezone
from decimal import Decimal
from pathlib import Path, PureWindowsPath
from typing import Any, Callable, Generic, Literal, NamedTuple, Optional, TypedDict, TypeVar, Union
from uuid import UUID

import pydantic
from typing_extensions import TypeAliasType

from holdfast_queue import TypedJson, TypedQueue
from holdfast_queue._model._codecs import PLAIN_JSON
from holdfast_queue._model._declared import as_declared
from holdfast_queue._model._read_back import codec_for

SEED = int(os.environ.get("SEED", "117"))
ROUNDS = int(os.environ.get("ROUNDS", "1000"))
T, U = TypeVar("T"), TypeVar("U")
Color = enum.Enum("Color", {"RED": "red", "BLUE": "blue"})


class Sample(NamedTuple):
    """A type, and a function that makes its values."""

    kind: Any
    make: Callable[[], Any]


class Generator(random.Random):
    def __init__(self, seed: int) -> None:
        super().__init__(seed)
        self._numbers = itertools.count()

    def name(self) -> str:
        return f"Type{next(self._numbers)}"

    def moment(self) -> datetime:
        zone = self.choice([None, timezone.utc, timezone(timedelta(minutes=-90))])
        return datetime(1900, 1, 1, tzinfo=zone) + timedelta(microseconds=self.randrange(10**16))

    def scalar(self, *, is_key: bool = False) -> Sample:
        makers: list[Callable[[], Any]] = [
            lambda: self.choice(["", "2027-01-05", "null", "ä😀", "$type"]),
            lambda: self.randrange(-(10 ** self.randrange(20)), 10**6),
            lambda: Decimal(self.randrange(-999, 999)).scaleb(-2),
            lambda: UUID(int=self.getrandbits(128)),
            lambda: self.choice(list(Color)),
            lambda: self.moment().date(),
            lambda: self.moment().time(),
            lambda: timedelta(microseconds=self.randrange(-99, 99) * 7 ** self.randrange(19)),
            lambda: Path(self.choice(["/", ".", "a b/../ü.txt"])),
            self.moment,
        ]
        if not is_key:
            makers += [lambda: self.random() < 0.5, lambda: self.uniform(-1e9, 1e9)]
            makers += [lambda: PureWindowsPath("C:/a/b")]
        make = self.choice(makers)
        return Sample(Path if isinstance(make(), Path) else type(make()), make)

    def several(self, sample: Sample) -> list[Any]:
        return [sample.make() for _ in range(self.randrange(3))]

    def container(self, part: Sample) -> Sample:
        key, one, make = self.scalar(is_key=True), part.kind, part.make
        return self.choice(
            [
                Sample(list[one], lambda: self.several(part)),
                Sample(Sequence[one], lambda: self.several(part)),
                Sample(tuple[one, ...], lambda: tuple(self.several(part))),
                Sample(tuple[frozenset[key.kind], one], lambda: (frozenset([key.make()]), make())),
                Sample(dict[key.kind, one], lambda: {name: make() for name in self.several(key)}),
                Sample(Optional[one], lambda: self.choice([None, make()])),
            ]
        )

    def record(self, fields: dict[str, Any], bases: tuple[Any, ...] = ()) -> Any:
        def body(names: dict[str, Any]) -> None:
            names.update(__annotations__=fields, __module__=__name__)

        return dataclasses.dataclass(types.new_class(self.name(), bases, exec_body=body))

    def plain_record(self, part: Sample) -> Sample:
        fields = {"it": part.kind}
        kind = self.choice(
            [
                self.record(fields),
                NamedTuple(self.name(), list(fields.items())),
                TypedDict(self.name(), fields),
            ]
        )
        return Sample(kind, lambda: kind(it=part.make()))

    def union(self, part: Sample) -> Sample:
        a, b = (self.record({"tag": Literal[tag], "it": part.kind}) for tag in "ab")
        return Sample(Union[a, b], lambda: self.choice([a("a", part.make()), b("b", part.make())]))

    def generic(self, part: Sample) -> Sample:
        """The subclass uses the same type variable for another type."""
        field, other = self.container(Sample(T, part.make)), self.scalar()
        parent = self.record({"it": field.kind}, (Generic[T],))
        child = self.record({"own": list[T]}, (parent[U], Generic[T, U]))
        last = self.record({}, (child[other.kind, part.kind],))
        return self.choice(
            [
                Sample(parent[part.kind], lambda: parent(field.make())),
                Sample(child[other.kind, part.kind], lambda: child(field.make(), [other.make()])),
                Sample(last, lambda: last(field.make(), [other.make()])),
            ]
        )

    def alias(self, part: Sample) -> Sample:
        value = self.container(Sample(T, part.make))
        generic = TypeAliasType(self.name(), value.kind, type_params=(T,))
        plain = TypeAliasType(self.name(), part.kind)
        return self.choice([Sample(generic[part.kind], value.make), Sample(plain, part.make)])

    def model(self) -> Sample:
        parts = [self.container(self.scalar()) for _ in range(3)]
        fields, at = {}, self.sample([0, 1, -1], 3)
        for index, part in enumerate(parts):
            path = pydantic.AliasPath(*self.choice([("a", f"b{index}"), ("c", at[index], "d")]))
            alias = self.choice([None, f"alias{index}", path, pydantic.AliasChoices(path)])
            fields[f"field{index}"] = (part.kind, pydantic.Field(None, validation_alias=alias))
        kind = pydantic.create_model(self.name(), **fields)
        return Sample(
            kind,
            lambda: kind.model_construct().model_copy(
                update={name: part.make() for name, part in zip(fields, parts)}
            ),
        )

    def any(self, depth: int) -> Sample:
        if depth == 0:
            return self.model() if self.random() < 0.2 else self.scalar()
        forms = [self.container, self.plain_record, self.union, self.generic, self.alias]
        return self.choice(forms)(self.any(depth - 1))


def shape(value: Any) -> Any:
    """Equal only if the types are, at every depth."""
    if isinstance(value, pydantic.BaseModel) or dataclasses.is_dataclass(value):
        return type(value), shape(vars(value))
    if isinstance(value, dict):
        return {shape(key): shape(part) for key, part in value.items()}
    if isinstance(value, (list, tuple, frozenset)):
        return type(value), [shape(part) for part in value]
    return type(value), value


class RoundTripsTest(unittest.TestCase):
    def test_generated_values_arrive_as_they_were_sent(self) -> None:
        print("seed", SEED)
        generator = Generator(SEED)
        for number in range(ROUNDS):
            sample = generator.any(generator.randrange(4))
            kind = generator.record({"data": sample.kind})
            for codec in (PLAIN_JSON, TypedJson()):
                sent = kind(sample.make())
                with self.subTest(round=number, kind=sample.kind, sent=sent):
                    body = codec_for(TypedQueue("q", kind), codec).encode(sent)
                    got = as_declared(codec.decode(body), kind, "data")
                    self.assertEqual(shape(got), shape(sent))


if __name__ == "__main__":
    unittest.main()
