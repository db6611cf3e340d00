"""Values come back as their declared types, or fail with the name of the field."""

import enum
import pickle
import unittest
from collections import Counter, defaultdict
from dataclasses import dataclass, field
from datetime import date, datetime, time, timedelta, timezone
from decimal import Decimal
from pathlib import Path
from typing import Any, Generic, Literal, NamedTuple, NewType, Optional, TypedDict, TypeVar, Union
from uuid import UUID

import pydantic

from holdfast_queue import DataMismatch, TypedJson, TypedQueue
from holdfast_queue._model._codecs import PLAIN_JSON
from holdfast_queue._model._declared import as_declared
from holdfast_queue._model._read_back import codec_for

T = TypeVar("T")
UserId = NewType("UserId", UUID)
Rate = enum.Enum("Rate", {"FULL": Decimal("0.19")})
ID, DAY = UUID(int=7), date(2027, 1, 5)


@dataclass(frozen=True)
class Box(Generic[T]):
    it: T


@dataclass
class Tree:
    day: date
    parts: list["Tree"] = field(default_factory=list)
    seen: int = field(init=False, default=0)


@dataclass
class Opened:
    day: date


@dataclass
class Closed(Opened):
    pass


class Pair(NamedTuple):
    day: date
    size: int = 0


class Row(TypedDict):
    day: date


class Days(list[date]):
    pass


class Reply(pydantic.BaseModel, Generic[T]):
    it: T


@dataclass
class Replies(Generic[T]):
    all: list[Reply[T]]


class Model(pydantic.BaseModel, strict=True, extra="forbid"):
    id: UUID = pydantic.Field(alias="ID")
    price: Decimal = pydantic.Field(Decimal(0), serialization_alias="cost")
    days: set[date] = set()
    password: Optional[pydantic.SecretStr] = None

    @pydantic.computed_field
    def double(self) -> Decimal:
        return self.price * 2


class DeclaredTest(unittest.TestCase):
    def test_values_make_a_round_trip(self) -> None:
        tree = Tree(DAY, [Tree(DAY)])
        tree.seen = 3
        moment = datetime(2027, 1, 5, 1, 2, 3, 4, timezone.utc)
        model = Model(ID=ID, price=Decimal("1.10"), days={DAY})
        simple = (ID, DAY, moment, time(1), Decimal("1.10"), Rate.FULL, tree, Pair(DAY), model)
        cases: list[tuple[Any, Any]] = [
            *((type(one), one) for one in (*simple, 2**70, 1.5, True, None, "a")),
            (UserId, ID),
            (Days, Days([DAY])),
            (Replies[date], Replies([Reply[date](it=DAY)])),
            (list[Union[Path, timedelta, date]], [Path("a"), timedelta(-1, 1), DAY]),
            (Union[Path, str], "a"),
            (Counter[date], Counter([DAY])),
            (Row, {"day": DAY}),
            (dict[UUID, frozenset[date]], {ID: frozenset([DAY])}),
            (dict[int, tuple[date, ...]], {1: (DAY, DAY)}),
            (tuple[int, Literal[Rate.FULL]], (1, Rate.FULL)),
            (list[Optional[Box[UUID]]], [None, Box(ID)]),
            (list[Union[datetime, date, float, int]], [DAY, moment, 1, 1.0]),
            (list[Union[Opened, Tree]], [tree, Opened(DAY)]),
        ]
        for codec in (PLAIN_JSON, TypedJson()):
            for kind, value in cases:
                with self.subTest(kind=kind, codec=codec):
                    body = codec_for(TypedQueue("q", Box[kind]), codec).encode(Box(value))
                    got = as_declared(codec.decode(body), Box[kind], "data")
                    self.assertEqual(repr(got.it), repr(value))

    def test_a_mismatch_names_its_field(self) -> None:
        day = {"day": "2027-01-05"}
        for kind, value, message in [
            (Tree, {**day, "parts": [day, {}]}, "data.parts[1].day is missing"),
            (Optional[Tree], {"day": "soon"}, "data.day is not a valid date"),
            (Tree, [], "data must be Tree, not list"),
            (Row, {}, "data.day is missing"),
            (Box[int], {"it": True}, "data.it must be int, not bool"),
            (Box[bool], {"it": 1}, "data.it must be bool, not int"),
            (Box[str], {"it": None}, "data.it must be str, not None"),
            (list[str], "ab", "data must be list, not str"),
            (tuple[int, int], [1], "data must have 2 items, not 1"),
            (dict[int, int], {"a": 1}, "a key of data must be int"),
            (list[Decimal], ["x"], "data[0] is not a valid Decimal"),
            (defaultdict[str, int], {}, "data cannot be rebuilt as defaultdict"),
            (timedelta, "P1M", "data is not a valid timedelta"),
            (timedelta, 5, "data must be timedelta, not int"),
            (Literal[1], True, "data must be 1"),
            (Model, {"ID": str(ID), "days": [1]}, "data.days[0]: "),
            (Union[Opened, Closed], day, "data fits both Opened and Closed"),
        ]:
            with self.subTest(message):
                with self.assertRaises(DataMismatch) as raised:
                    as_declared(value, kind, "data")
                self.assertIn(message, str(raised.exception))

    def test_a_typed_queue_rejects_what_its_worker_would_not_get(self) -> None:
        longer = pydantic.create_model("Longer", __base__=Model, note=(str, ""))
        holder = pydantic.create_model("Holder", it=(Model, ...))
        field = pydantic.Field(None, validation_alias=pydantic.AliasPath("user", "id"))
        hidden = pydantic.create_model("Hidden", user=(Optional[int], field))
        charge, refund = (
            pydantic.create_model(name, id=(int, ...)) for name in ("Charge", "Refund")
        )
        either = pydantic.create_model("Either", it=(Union[charge, refund], ...))
        for kind, value, message in [
            (Box[int], Box("5"), "data.it must be int, not str"),
            (Opened, Opened(datetime(2027, 1, 5)), "data.day "),
            (Opened, b"\xff", "data is bytes|not bytes"),
            (Union[Opened, Closed], Closed(DAY), "data fits both"),
            (Opened, {"day": "2027-01-05", "dya": 1}, "data.dya would be lost"),
            (list[Opened], [Opened(DAY), Tree(DAY)], r"data\[1\].parts would be lost"),
            (dict[str, Box[Opened]], {"a": Box(Tree(DAY))}, r"data\['a'\].it.parts would be"),
            (holder, holder(it=longer(ID=ID)), "data.it.note would be lost"),
            (hidden, hidden(user={"id": 7}), "data.user would be lost"),
            (either, either(it=refund(id=1)), "data.it would arrive as Charge"),
        ]:
            for codec in (PLAIN_JSON, TypedJson()):
                with self.subTest(message), self.assertRaisesRegex(DataMismatch, message):
                    codec_for(TypedQueue("q", kind), codec).encode(value)

    def test_a_pydantic_dataclass_keeps_a_field_with_an_alias(self) -> None:
        @pydantic.dataclasses.dataclass
        class Aliased:
            uid: int = pydantic.Field(0, alias="userId")

        codec = codec_for(TypedQueue("q", Aliased), PLAIN_JSON)
        self.assertEqual(codec.decode(codec.encode(Aliased(userId=5))).uid, 5)

    def test_a_model_loads_its_expired_fields(self) -> None:
        class Row(pydantic.BaseModel):
            amount: int = 0

            def __getattr__(self, name: str) -> Any:  # as SQLModel does after a commit
                return (
                    vars(self).setdefault(name, 99)
                    if name == "amount"
                    else super().__getattr__(name)
                )

        row = Row(amount=99)
        vars(row).clear()
        self.assertEqual(PLAIN_JSON.decode(PLAIN_JSON.encode(row)), {"amount": 99})

    def test_a_plain_queue_warns_of_a_field_that_its_own_key_hides(self) -> None:
        field = pydantic.Field(None, validation_alias=pydantic.AliasPath("user", "id"))
        hidden = pydantic.create_model("Shadowed", user=(Optional[int], field))
        with self.assertLogs("holdfast_queue") as logs:
            PLAIN_JSON.encode(hidden(user={"id": 7}))
        self.assertIn("Shadowed will not get its field user", logs.output[0])

    def test_a_typed_queue_rejects_a_value_that_would_be_converted_twice(self) -> None:
        class Price(pydantic.BaseModel):
            cents: int
            note: str = pydantic.Field("", exclude=True)

            @pydantic.field_validator("cents")
            @classmethod
            def from_euros(cls, euros: int) -> int:
                return euros * 100

        codec = codec_for(TypedQueue("q", Price), PLAIN_JSON)
        with self.assertRaisesRegex(DataMismatch, "data.cents would arrive with another value"):
            codec.encode(Price(cents=5))
        self.assertEqual(PLAIN_JSON.decode(codec.encode(Price(cents=0, note="a"))), {"cents": 0})

    def test_pydantic_reads_and_writes_the_same_durations(self) -> None:
        theirs = pydantic.TypeAdapter(timedelta)
        for value in (timedelta(0), timedelta(400, 3661, 5), timedelta(microseconds=-1)):
            text = theirs.dump_python(value, mode="json")
            self.assertEqual(as_declared(text, timedelta, "data"), value)
            text = PLAIN_JSON.decode(PLAIN_JSON.encode(Box(value)))["it"]
            self.assertEqual(theirs.validate_python(text), value)

    def test_producers_may_be_older_or_newer(self) -> None:
        self.assertEqual(as_declared({"day": "2027-01-05", "new": 1}, Tree, "data"), Tree(DAY))

    def test_values_that_another_codec_has_rebuilt_stay(self) -> None:
        value = [Closed(DAY)]
        self.assertIs(as_declared(value, list[Opened], "data")[0], value[0])

    def test_an_unset_field_differs_from_an_explicit_none(self) -> None:
        for given in ({}, {"password": None}):
            body = PLAIN_JSON.encode(Model(ID=ID, **given))
            got = as_declared(PLAIN_JSON.decode(body), Model, "data")
            self.assertEqual("password" in got.model_fields_set, bool(given))

    def test_a_secret_is_not_sent_as_stars(self) -> None:
        with self.assertRaisesRegex(TypeError, r"data\['password'\] has the type SecretStr"):
            PLAIN_JSON.encode(Model(ID=ID, password=pydantic.SecretStr("hush")))

    def test_sets_have_the_same_order_in_every_process(self) -> None:
        days = {date(2027, 1, n) for n in range(1, 30)}
        box, model = PLAIN_JSON.decode(PLAIN_JSON.encode([Box(days), Model(ID=ID, days=days)]))
        self.assertEqual([box["it"], model["days"]], [sorted(map(str, days))] * 2)

    def test_a_typed_queue_takes_only_types_and_can_be_pickled(self) -> None:
        queue = pickle.loads(pickle.dumps(TypedQueue[Tree]("q", Tree)))
        self.assertEqual((queue.name, queue.data, queue.result), ("q", Tree, Any))
        with self.assertRaisesRegex(TypeError, "data must be a type"):
            TypedQueue("q", "Tree")


if __name__ == "__main__":
    unittest.main()
