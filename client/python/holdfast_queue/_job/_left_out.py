"""Stands in for the parts of a step's error that were not stored, and reports any use of them."""

from __future__ import annotations

from typing import Any, Callable, NoReturn

_USES = (
    "bool eq ne lt le gt ge hash len iter contains getitem call str bytes format int float index "
    "add radd sub rsub mul rmul and or await enter fspath"
)
IS_TRUE = "bool"  # among the known values: what `if` makes of the object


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
        if name not in self.__known:
            self.__on_read(f"{self.__path}.{name}")
        return self.__known[name]

    def _use(self, *_: object, **__: object) -> NoReturn:
        self.__on_read(self.__path)

    vars().update(dict.fromkeys((f"__{name}__" for name in _USES.split()), _use))
    __class__ = property(_use)  # type: ignore[assignment]  # isinstance() reads it

    def __bool__(self) -> bool:
        return bool(self.__known[IS_TRUE]) if IS_TRUE in self.__known else self._use()

    def __str__(self) -> str:
        return self.__text or self._use()

    def __repr__(self) -> str:
        return f"<{self.__path}, which was not stored>"
