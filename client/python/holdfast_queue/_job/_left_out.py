"""Stands in for the parts of a step's error that were not stored, and reports any use of them."""

from __future__ import annotations

import contextlib
from typing import Any, Callable, NoReturn

_USES = (
    "bool eq ne lt le gt ge hash len iter contains getitem call str bytes format int float index "
    "add radd sub rsub mul rmul and or await enter fspath"
)
_IS_TRUE = "bool"  # among the known values: what `if` makes of the object
_OF_STATUS = ("status", "status_code", "reason", "reason_phrase", "ok", "is_success", "is_error")
_OF_CLASS = ("is_redirect", "is_client_error", "is_server_error")


def status_of(response: Any) -> dict[str, Any]:
    """The values that a LeftOut can know of an HTTP response."""
    if type(response) is LeftOut:
        return dict(response._LeftOut__known)
    with contextlib.suppress(Exception):
        names = [name for name in _OF_STATUS + _OF_CLASS if hasattr(response, name)]
        return {name: getattr(response, name) for name in names} | {_IS_TRUE: bool(response)}
    return {}


class LeftOut:
    """Only repr() and the known attributes work, because loggers print an error's fields with repr.

    on_read: gets the path of what was read, and raises. text: what str() may return.
    """

    __slots__ = ("__known", "__on_read", "__path", "__text")

    def __init__(
        self, path: str, known: dict[str, Any], on_read: Callable[[str], NoReturn], text: str = ""
    ) -> None:
        self.__path, self.__known, self.__on_read, self.__text = path, known, on_read, text

    def __getattr__(self, name: str) -> Any:
        if name.startswith(("__", "_LeftOut__")):
            raise AttributeError(name)
        if name in self.__known:
            return self.__known[name]
        if _IS_TRUE in self.__known and name in _OF_STATUS + _OF_CLASS:
            raise AttributeError(name)  # The original had none.
        return self.__on_read(f"{self.__path}.{name}")

    def _use(self, *_: object, **__: object) -> NoReturn:
        self.__on_read(self.__path)

    vars().update(dict.fromkeys((f"__{name}__" for name in _USES.split()), _use))
    __class__ = property(_use)  # isinstance() reads it

    def __bool__(self) -> bool:
        return bool(self.__known[_IS_TRUE]) if _IS_TRUE in self.__known else self._use()

    def __str__(self) -> str:
        return self.__text or self._use()

    def __repr__(self) -> str:
        return f"<{self.__path}, which was not stored>"
