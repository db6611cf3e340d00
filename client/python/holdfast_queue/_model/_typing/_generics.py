"""Finds the types that stand behind aliases and type variables."""

from __future__ import annotations

import sys
import types
from typing import Annotated, Any, Literal, TypeVar, Union, get_args, get_origin, get_type_hints

UNIONS = (Union, getattr(types, "UnionType", Union))


def is_alias(form: Any) -> bool:
    """Whether a `type` statement has made it. typing_extensions has its own class for that."""
    return type(get_origin(form) or form).__name__ == "TypeAliasType"


def meaning(form: Any) -> Any:
    """The type behind an alias, a NewType, or a wrapper such as Final. Any for a TypeVar."""
    if is_alias(form):
        return _filled((get_origin(form) or form).__value__, _variables(form))
    arguments = get_args(form)
    return arguments[0] if arguments else getattr(form, "__supertype__", Any)


def parents(kind: Any) -> list[Any]:
    """The base classes, with the arguments that `kind` gives them."""
    return [_filled(one, _variables(kind)) for one in _declared_parents(get_origin(kind) or kind)]


def hints_of(kind: Any) -> dict[str, Any]:
    """Like get_type_hints, with each type variable replaced as the field's own class has it."""
    written = get_type_hints(get_origin(kind) or kind)
    module, given = (get_origin(kind) or kind).__module__, _variables(kind)
    hints = {name: _filled(_unquoted(hint, module), given) for name, hint in written.items()}
    for parent in reversed(parents(kind)):
        if isinstance(base := get_origin(parent) or parent, type):
            inherited = hints_of(parent)
            for name, hint in get_type_hints(base).items():
                if written.get(name) == hint:
                    hints[name] = inherited[name]
    return hints


def _unquoted(kind: Any, module: str) -> Any:
    """Before Python 3.11, get_type_hints leaves the name in list["Tree"] as a string."""
    if isinstance(kind, str):
        holder = types.SimpleNamespace(__annotations__={"it": kind})
        try:
            return get_type_hints(holder, vars(sys.modules[module]))["it"]
        except Exception:  # Such a class was accepted, so its items stay without a type.
            return kind
    origin, arguments = get_origin(kind), get_args(kind)
    if origin is Literal:
        return kind
    return _rebuilt(kind, origin, arguments, tuple(_unquoted(one, module) for one in arguments))


def _declared_parents(base: type) -> Any:
    return vars(base).get("__orig_bases__", base.__bases__)


def _variables(kind: Any) -> dict[Any, Any]:
    """Maps the type variables of a generic class or alias to their arguments or defaults."""
    variables = getattr(get_origin(kind) or kind, "__parameters__", ())
    given = dict(zip(variables, get_args(kind)))
    for one in variables if isinstance(variables, tuple) else ():
        has_default = getattr(one, "has_default", bool)()
        given.setdefault(one, _filled(one.__default__, given) if has_default else Any)
    return given


def _filled(kind: Any, given: dict[Any, Any]) -> Any:
    if not given:
        return kind
    if isinstance(kind, TypeVar):
        return given.get(kind, kind)
    origin, arguments = get_origin(kind), get_args(kind)
    if origin is None:  # A generic Pydantic model is a class, also with arguments.
        origin = kind
        arguments = getattr(kind, "__pydantic_generic_metadata__", {}).get("parameters", ())
    if origin is Annotated:
        return _filled(arguments[0], given)
    return _rebuilt(kind, origin, arguments, tuple(_filled(one, given) for one in arguments))


def _rebuilt(kind: Any, origin: Any, arguments: tuple[Any, ...], filled: tuple[Any, ...]) -> Any:
    if filled == arguments:
        return kind
    generic: Any = Union if origin in UNIONS else origin
    try:
        return generic[filled if len(filled) > 1 else filled[0]]
    except TypeError:  # Generic[T] takes only variables.
        return kind
