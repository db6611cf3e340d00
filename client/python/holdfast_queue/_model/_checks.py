"""Checks of arguments: each returns the value as it is sent, or raises an error that names it."""

from __future__ import annotations

import inspect
import operator
import reprlib
import uuid
from collections.abc import Collection, Iterable
from typing import Any, Union

UINT32_MAX = 2**32 - 1
UINT64_MAX = 2**64 - 1

Group = Union[str, int, uuid.UUID]


def wrong_type(name: str, value: object, expected: str) -> TypeError:
    return TypeError(f"{name} must be {expected}, not {type(value).__name__} {reprlib.repr(value)}")


def text(value: object, name: str) -> str:
    """Bytes count as text if they are UTF-8: the server then gets exactly these bytes."""
    if not isinstance(value, (str, bytes)):
        raise wrong_type(name, value, "a string")
    try:
        return (value.encode() if isinstance(value, str) else value).decode()
    except UnicodeError:
        raise ValueError(f"{name}: {reprlib.repr(value)} is not valid Unicode text") from None


def optional_text(value: object, name: str) -> str:
    return "" if value is None else text(value, name)


def group_name(value: Any, name: str, kind: str = "group") -> str:
    """A tenant's id is often a number or a UUID. An empty one would silently lose its order."""
    if isinstance(value, uuid.UUID):
        return str(value)
    if hasattr(value, "__index__") and not isinstance(value, bool):
        return str(operator.index(value))
    if not isinstance(value, (str, bytes)):
        raise wrong_type(name, value, "a string, a whole number or a UUID")
    if not value:
        raise ValueError(f"{name} is empty; pass the name of a {kind}, or None")
    return text(value, name)


def whole(value: Any, name: str, least: int = 0, most: int = UINT32_MAX) -> int:
    if isinstance(value, float) and value.is_integer():
        value = int(value)
    if isinstance(value, bool) or not hasattr(value, "__index__"):
        raise wrong_type(name, value, "a whole number")
    number = operator.index(value)
    if not least <= number <= most:
        raise ValueError(f"{name} must be {least} to {most}, not {number}")
    return number


def flag(value: object, name: str) -> bool:
    """Refuses text, because "false" is true in Python."""
    if value is not None and not (isinstance(value, int) and value in (0, 1)):
        raise wrong_type(name, value, "True or False")
    return bool(value)


def one_of(value: object, name: str, choices: tuple[str, ...]) -> int:
    """The number of an enum value. choices: the enum's names, from number 1 on."""
    if not isinstance(value, str) or value not in choices:
        raise ValueError(f"{name}: {reprlib.repr(value)} is not one of {', '.join(choices)}")
    return choices.index(value) + 1


def several(values: Any, name: str) -> Iterable[Any]:
    """Refuses text and bytes, which would be taken apart."""
    if not isinstance(values, (str, bytes, bytearray, memoryview)):
        try:
            return iter(values)  # type: ignore[no-any-return]
        except TypeError:
            pass
    raise wrong_type(name, values, "a list or another iterable")


def plain_function(value: object, name: str) -> None:
    """For callbacks whose result nobody awaits. None is allowed."""
    if value is not None and (not callable(value) or inspect.iscoroutinefunction(value)):
        raise wrong_type(name, value, "a function written with `def`")


def known(names: Iterable[str], choices: Collection[str], kind: str) -> None:
    for name in names:
        if name not in choices:
            import difflib  # noqa: PLC0415 (correct programs start sooner without it)

            close = difflib.get_close_matches(name, choices, 1)
            hint = f"did you mean {close[0]!r}?" if close else f"there are {', '.join(choices)}"
            raise TypeError(f"unknown {kind} {name!r}; {hint}")
