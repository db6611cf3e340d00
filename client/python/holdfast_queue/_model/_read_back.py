"""Reads a TypedQueue's data as its worker will, so that the producer gets the error."""

from __future__ import annotations

import dataclasses
from decimal import Decimal
from typing import Any

from ._codecs import PLAIN_JSON, Codec, TypedJson
from ._declared import DataMismatch, as_declared
from ._typed import is_model, is_record
from ._typed_queue import TypedQueue
from ._typing._alias_paths import path_of


def codec_for(queue: object, codec: Codec) -> Codec:
    """Other codecs stay unchecked, because a producer may lack the means to decode, like a key."""
    if isinstance(queue, TypedQueue) and (codec is PLAIN_JSON or type(codec) is TypedJson):
        return _ReadingBack(codec, queue.data)
    return codec


class _ReadingBack:
    def __init__(self, codec: Codec, kind: Any) -> None:
        self._codec, self._kind = codec, kind

    def encode(self, value: Any, /) -> bytes:
        body = self._codec.encode(value)
        _check_fields(value, self.decode(body), "data", compares=True)
        return body

    def decode(self, body: bytes, /) -> Any:
        if self._kind in (bytes, Any) and self._codec is PLAIN_JSON:
            return body
        try:
            decoded = self._codec.decode(body)
        except ValueError:
            raise DataMismatch("data is bytes, but the queue declares another type") from None
        return as_declared(decoded, self._kind, "data")


def _fields(record: Any) -> dict[str, Any]:
    if is_model(type(record)):
        declared = {name: getattr(record, name, None) for name in type(record).model_fields}
        return {**declared, **(record.model_extra or {})}
    return {one.name: getattr(record, one.name, None) for one in dataclasses.fields(record)}


def _are_related(sent: type, read: type) -> bool:
    """The instance of a generic model has its own class, but shares its origin's name."""
    names = [kind.__name__.partition("[")[0] for kind in (sent, read)]
    return issubclass(sent, read) or issubclass(read, sent) or names[0] == names[1]


def _check_fields(sent: Any, read: Any, path: str, *, compares: bool = False) -> None:
    """compares: also checks the values in records, which a validator may convert or hash twice."""
    # A dict for a model is left to the model, which may read any key through an alias.
    is_dict = isinstance(sent, dict)
    if dataclasses.is_dataclass(read) if is_dict else is_record(sent) and is_record(read):
        kept, declared = _fields(read), getattr(type(sent), "model_fields", {})
        for name, part in (sent if is_dict else _fields(sent)).items():
            if name not in kept:
                raise DataMismatch(
                    f"{path}.{name} would be lost, because the worker reads this "
                    f"{type(sent).__name__} as {type(read).__name__}; declare a type that has it"
                )
            is_sent_as_is = not (is_dict or getattr(declared.get(name), "exclude", False))
            is_lost = is_sent_as_is and part is not None and kept[name] is None
            if is_lost and path_of(declared.get(name)):
                raise DataMismatch(
                    f"{path}.{name} would be lost, because a field's own key is in the way of its "
                    "AliasPath; set populate_by_name in the model's config"
                )
            _check_fields(part, kept[name], f"{path}.{name}", compares=compares and is_sent_as_is)
        if path != "data" and not is_dict and not _are_related(type(sent), type(read)):
            raise DataMismatch(
                f"{path} would arrive as {type(read).__name__} instead of {type(sent).__name__}; "
                "give each class of the union a field that tells it apart"
            )
    elif is_dict and isinstance(read, dict) and len(sent) == len(read):
        for (key, part), got in zip(sent.items(), read.values()):
            _check_fields(part, got, f"{path}[{key!r:.80}]")
    elif isinstance(sent, (list, tuple, set, frozenset)):
        _check_items(sent, read, path)
    elif compares and _differ(sent, read):
        raise DataMismatch(
            f"{path} would arrive with another value, because the worker validates it again; "
            "convert it before you create the object"
        )


def _differ(sent: Any, read: Any) -> bool:
    is_scalar = type(sent) is type(read) and isinstance(sent, (int, float, Decimal, str, bytes))
    # Two NaNs differ, but their texts are equal.
    return is_scalar and repr(sent) != repr(read) and sent != read


def _check_items(sent: Any, read: Any, path: str) -> None:
    """Pairs items by class, because sets and validators change their order."""
    if not isinstance(read, (list, tuple, set, frozenset)) or not read:
        return
    items, by_class = list(read), {type(one): one for one in read}
    for index, part in enumerate(sent):
        got = items[min(index, len(items) - 1)]
        if type(got) is not type(part):
            got = by_class.get(type(part), got)
        _check_fields(part, got, f"{path}[{index}]")
