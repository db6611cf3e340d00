"""Prints the public signatures of the installed holdfast_queue, and of its Django backend."""

import dataclasses
import importlib
import inspect
import re
import sys
from collections.abc import Iterator
from typing import Any

import django
from django.conf import settings

MODULES = ("holdfast_queue", "holdfast_queue.outbox", "holdfast_queue.django")
PROTOCOLS = re.compile(r"__(a?(enter|exit|iter|next)|await|call|len|getitem|bool)__")


def is_ours(value: Any) -> bool:
    return str(getattr(value, "__module__", "")).startswith("holdfast_queue")


class Text(str):
    """Prints without quotes in a signature."""

    def __repr__(self) -> str:
        return str(self)


def annotation(value: Any) -> Any:
    return Text(value) if isinstance(value, str) else value


def signature(function: Any) -> str:
    found = inspect.signature(function)
    parameters = [one.replace(annotation=annotation(one.annotation))
                  for one in found.parameters.values() if one.name not in ("self", "cls")]
    text = str(found.replace(parameters=parameters,
                             return_annotation=annotation(found.return_annotation)))
    return re.sub(r"<[\w.]+ object at 0x\w+>|<function \S+ at 0x\w+>", "...", text)


def function_line(name: str, function: Any) -> str:
    return f"{'async ' * inspect.iscoroutinefunction(function)}def {name}{signature(function)}"


def class_lines(name: str, cls: type) -> Iterator[str]:
    yield f"class {name}"
    for base in cls.__mro__[1:-1]:
        if not is_ours(base) or base.__name__ in sys.modules["holdfast_queue"].__all__:
            yield f"class {name} is a {base.__name__}"
    ours = [base for base in cls.__mro__ if is_ours(base)]
    if any(is_ours(vars(base).get("__init__")) for base in ours):
        yield f"def {name}{signature(cls.__init__)}"  # type: ignore[misc]
    fields = {key: value for base in reversed(ours)
              for key, value in inspect.get_annotations(base).items()}
    # Attributes that only the constructor sets have no declaration.
    for base in ours:
        if is_ours(vars(base).get("__init__")) and not dataclasses.is_dataclass(base):
            code = inspect.getsource(vars(base)["__init__"])
            fields = dict.fromkeys(re.findall(r"self\.(\w+)(?::[^=\n]+)? = ", code)) | fields
    for key in {key for base in ours for key in vars(base)} | fields.keys():
        if key.startswith("_") and not PROTOCOLS.fullmatch(key):
            continue
        member = inspect.getattr_static(cls, key, None)
        if inspect.isfunction(member) or isinstance(member, (classmethod, staticmethod)):
            yield function_line(f"{name}.{key}", getattr(cls, key))
        else:
            kind = (member.fget.__annotations__.get("return") if isinstance(member, property)
                    else fields.get(key))
            yield f"{name}.{key}: {kind}" if kind else f"{name}.{key}"


def option_lines(signatures: str) -> Iterator[str]:
    """The keywords behind each `**options: Unpack[NAME]`."""
    modules = [module for name, module in sys.modules.items() if name.startswith("holdfast_queue")]
    for name in set(re.findall(r"Unpack\[(\w+)\]", signatures)):
        options = next(vars(module)[name] for module in modules if name in vars(module))
        for key, kind in options.__annotations__.items():
            yield f"{name}[{key}]: {getattr(kind, '__forward_arg__', kind)}"


def django_lines() -> Iterator[str]:
    command = importlib.import_module("holdfast_queue.django.management.commands.holdfast_worker")
    parser = command.Command().create_parser("manage.py", "holdfast_worker")
    inherited = command.BaseCommand().create_parser("manage.py", "base")
    flags = [set(re.findall(r"--[a-z-]+", one.format_usage())) for one in (parser, inherited)]
    yield from (f"manage.py holdfast_worker {flag}" for flag in flags[0] - flags[1])


def lines() -> Iterator[str]:
    settings.configure(INSTALLED_APPS=["holdfast_queue.django"])
    django.setup()
    for module in map(importlib.import_module, MODULES):
        prefix = (module.__name__ + ".").removeprefix("holdfast_queue.")
        for name in module.__all__:
            value = getattr(module, name)
            if inspect.isclass(value):
                yield from class_lines(prefix + name, value)
            elif inspect.isfunction(value):
                yield function_line(prefix + name, value)
            else:
                yield prefix + name
    yield from django_lines()


if __name__ == "__main__":
    found = "\n".join(lines())
    print(found, *option_lines(found), sep="\n")
