"""Keeps the module names under which classes were released, such as holdfast_queue._errors.

Pickles, stack traces and Django's failure records contain these names, and other versions of the
library import them. If you move one of these modules, change only the right side of its row.
"""

from __future__ import annotations

import importlib
import inspect
import sys
from importlib.machinery import ModuleSpec
from types import ModuleType

from ._protocol import PACKAGE

_MODULES = {
    "_attributes": "_model._attributes",
    "_codecs": "_model._codecs",
    "_errors": "_model._errors",
    "_events": "_model._events",
    "_job_rules": "_model._job_rules",
    "_matches": "_model._matches",
    "_option_kinds": "_model._option_kinds",
    "_option_table": "_model._option_table",
    "_queue_counts": "_model._queue_counts",
    "_retry_policy": "_model._retry_policy",
    "_specs": "_model._specs",
    "_tasks": "_model._tasks",
    "_workflow_info": "_model._workflow_info",
    "_enqueue_stream": "_transport._enqueue_stream",
    "_durable": "_job._durable",
    "_failures": "_job._failures",
    "_follow_ups": "_job._follow_ups",
    "_job_info": "_job._job_info",
    "_outcomes": "_job._outcomes",
    "_progress": "_job._progress",
    "_step_rows": "_job._step_rows",
    "_tracing": "_job._tracing",
    "_aio": "_client._aio",
    "_batch": "_client._batch",
    "_group_commands": "_client._groups",
    "_push_commands": "_client._push",
    "_schedule_commands": "_client._schedules",
    "_wait_errors": "_client._wait_errors",
    "_options": "_worker._options",
    "_processes": "_worker._processes",
    "_fake": "_testing._fake",
    "_temporary_node": "_testing._temporary_node",
    "_test_clock": "_testing._test_clock",
}
_CURRENT = {f"{PACKAGE}.{old}": f"{PACKAGE}.{new}" for old, new in _MODULES.items()}
_RELEASED = {new: old for old, new in _CURRENT.items()}


class _Importer:
    """Imports a module by its released name, if the package has not loaded it yet."""

    def find_spec(self, name: str, path: object, target: object = None) -> ModuleSpec | None:
        return ModuleSpec(name, self) if name in _CURRENT else None  # type: ignore[arg-type]

    def create_module(self, spec: ModuleSpec) -> ModuleType:
        # Another thread may get this copy before exec_module has replaced it.
        copy, module = ModuleType(spec.name), importlib.import_module(_CURRENT[spec.name])
        vars(copy).update(vars(module), __name__=spec.name)
        return copy

    def exec_module(self, module: ModuleType) -> None:
        sys.modules[module.__name__] = sys.modules[_CURRENT[module.__name__]]


def keep_released_name(current: str) -> None:
    """A module that the package loads on demand calls this at its end."""
    module = sys.modules[_RELEASED[current]] = sys.modules[current]
    for value in vars(module).values():
        if inspect.isclass(value) and value.__module__ == current:
            _rename(value, _RELEASED[current])


def keep_released_names() -> None:
    """The package calls this once, after its imports."""
    for current in _RELEASED:
        if current in sys.modules:
            keep_released_name(current)
    sys.meta_path.append(_Importer())
    # Their layers have taken the names of their modules.
    for layer, name in (("_client", "Client"), ("_job", "Job"), ("_job", "JobError")):
        kind = getattr(sys.modules[f"{PACKAGE}.{layer}.{layer}"], name)
        setattr(sys.modules[f"{PACKAGE}.{layer}"], name, kind)
        # The others are never stored, and `inspect` needs their real modules.
        if issubclass(kind, BaseException):
            _rename(kind, f"{PACKAGE}.{layer}")


def _rename(kind: type, module: str) -> None:
    # Python 3.13 drops the line number with the old module, but inspect.getsource needs it.
    line = vars(kind).get("__firstlineno__")
    kind.__module__ = module
    if line is not None:
        type.__setattr__(kind, "__firstlineno__", line)
