"""Reads the types that handlers and steps declare, also from postponed annotations."""

from __future__ import annotations

import dataclasses
import functools
import inspect
import re
import types
import warnings
from collections import abc
from typing import Annotated, Any, get_args, get_origin, get_type_hints

from .._model._declared import unresolved
from .._model._typed import is_model
from .._model._typing._generics import is_alias, meaning

_ALIASES_MAX = 100  # An alias can name itself.


def _signature(function: Any) -> inspect.Signature:
    try:
        return inspect.signature(function)
    except (TypeError, ValueError):  # Some built-in functions have none.
        return inspect.Signature()
    except NameError:  # From Python 3.14, that call evaluates the annotations.
        as_text: Any = {"annotation_format": __import__("annotationlib").Format.STRING}
        return inspect.signature(function, **as_text)


def _resolved(annotation: Any, function: Any, known: dict[str, Any]) -> Any:
    """known: names that the function's module may have imported only for type checkers."""
    function = inspect.unwrap(function)
    while isinstance(function, functools.partial):
        function = inspect.unwrap(function.func)
    if not inspect.isroutine(function):
        function = inspect.unwrap(type(function).__call__)
    holder = types.SimpleNamespace(__annotations__={"it": annotation})
    return get_type_hints(holder, known, getattr(function, "__globals__", {}))["it"]


def data_type(handler: Any, job_class: type) -> Any:
    """The X of a parameter Job[X] or list[Job[X]], or else Any."""
    for index, parameter in enumerate(_signature(handler).parameters.values()):
        try:
            kind = _resolved(parameter.annotation, handler, {"Job": job_class, "Any": Any})
        except Exception as error:  # An annotation can be any expression.
            if re.search(r"\bJob\[", str(parameter.annotation)):
                raise unresolved("the handler", error) from None
            continue
        try:
            kind = _without_alias(kind)
            for candidate in (kind, *map(_without_alias, get_args(kind))):
                if get_origin(candidate) is job_class:
                    return get_args(candidate)[0]
        except NameError as error:  # An alias is evaluated only now, and may not be a Job[X].
            if index == 0:
                why = unresolved("the handler", error)
                warnings.warn(f"{why}. Until then, its data has no type", stacklevel=6)
    return Any


def _without_alias(kind: Any) -> Any:
    for _ in range(_ALIASES_MAX):
        if not (is_alias(kind) or get_origin(kind) is Annotated):
            break
        kind = meaning(kind)
    return kind


def warn_if_it_expects_data(handler: Any) -> None:
    """A handler written as for Celery would take the job's id for that of its record."""
    if hasattr(handler, "__wrapped__"):  # Its decorator may pass the data.
        return
    try:
        first, *_ = _signature(handler).parameters.values()
        kind = _without_alias(_resolved(first.annotation, handler, {}))
    except Exception:
        return
    if isinstance(kind, type) and (dataclasses.is_dataclass(kind) or is_model(kind)):
        warnings.warn(
            f"the handler's parameter {first.name!r} gets a Job, not a {kind.__name__}; "
            f"declare it as Job[{kind.__name__}], and read its `data`",
            stacklevel=6,
        )


def return_type(function: Any) -> Any:
    """The type of the function's value once that is awaited, or else Any."""
    annotation = _signature(function).return_annotation
    if annotation is inspect.Signature.empty or isinstance(function, type):
        return Any
    try:
        kind = _without_alias(_resolved(annotation, function, {"Any": Any}))
    except Exception as error:
        why = unresolved("the step's function", error)
        raise TypeError(f"{why}, or pass the type as returns=") from None
    base = get_origin(kind) or kind
    if isinstance(base, type) and issubclass(base, abc.Awaitable):
        return (Any, *get_args(kind))[-1]
    return kind
