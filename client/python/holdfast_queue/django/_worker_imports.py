"""Loads a worker's modules, and works out whether they include a module, without importing it.

A worker runs django.setup() and the system checks, which load the URLconf. Then it imports the
apps' `tasks` and MODULES. A task in any other module runs only if one of these imports it, so this
follows their import statements. A producer's sys.modules cannot tell: it has the module anyway.
When in doubt, a task is accepted, because a wrong rejection breaks a project that works.
"""

from __future__ import annotations

import functools
import importlib.machinery
import importlib.util
import logging
import modulefinder
import pkgutil
import sys
import threading
import traceback
from collections.abc import Iterable, Iterator
from types import CodeType
from typing import Any

from django.apps import apps
from django.conf import settings
from django.utils.module_loading import autodiscover_modules

log = logging.getLogger("holdfast_queue")

_NAMES_MAX = 1_000_000
_DYNAMIC_IMPORTS = {"import_module", "import_string", "autodiscover_modules", "__import__"}

# Stands for what workers have run: django.setup(), the system checks and their tasks.
_WORKER = "<worker>"

# By module with tasks: the modules whose import has loaded it in this process.
_importers: dict[str, set[str]] = {}
_is_worker = threading.Event()


def note_worker() -> None:
    """A task can import a module when it runs, and then enqueue a task of that module."""
    _is_worker.set()


def load_tasks(modules: Iterable[str]) -> None:
    """Imports what a worker imports after the system checks. modules: the option MODULES."""
    autodiscover_modules("tasks")
    for module in modules:
        importlib.import_module(module)


def note_declaration(module: str) -> None:
    """The stack shows imports that no statement shows, such as those of a plugin registry."""
    if module in _importers:
        return
    names = {_WORKER} if _is_worker.is_set() or not apps.ready else set()
    for frame, _ in traceback.walk_stack(sys._getframe()):
        name = frame.f_globals.get("__name__", "")
        if name == "django.core.checks.registry":
            names.add(_WORKER)
        elif frame.f_code.co_name == "<module>" and name not in ("", "__main__"):
            names.add(name)
    _importers[module] = names


def task_packages(modules: Iterable[str]) -> tuple[str, ...]:
    """All that a job can make a worker import. modules: the option MODULES."""
    return (*modules, *(f"{app.name}.tasks" for app in apps.get_app_configs()))


def is_inside(module: str, packages: Iterable[str]) -> bool:
    return any(f"{module}.".startswith(f"{package}.") for package in packages)


@functools.lru_cache(maxsize=1000)
def may_load(module: str, packages: tuple[str, ...], middleware: tuple[str, ...]) -> bool:
    """Also True if it cannot tell. Reads the project's code once for each module."""
    if is_inside(module, packages):
        return True
    try:
        return _is_reachable(module, packages, [*_roots(packages), *middleware])
    except Exception as error:  # Each loader has its own errors.
        log.warning("could not check whether workers import %s: %r", module, error)
        return True


def _roots(packages: tuple[str, ...]) -> Iterator[str]:
    yield from (_WORKER, *packages, getattr(settings, "ROOT_URLCONF", ""), *settings.MIDDLEWARE)
    yield from (name for name in list(sys.modules) if is_inside(name, packages))
    for app in apps.get_app_configs():
        yield from (type(app).__module__, f"{app.name}.models")
        if getattr(settings, "ROOT_URLCONF", ""):
            yield f"{app.name}.urls"  # A URLconf may compute the names that it includes.
        if apps.is_installed("django.contrib.admin"):
            yield f"{app.name}.admin"
        if settings.TEMPLATES:  # The system checks load all libraries of tags.
            tags = pkgutil.iter_modules([f"{app.path}/templatetags"], f"{app.name}.templatetags.")
            yield from (library.name for library in tags)
        if ready := getattr(app.ready, "__code__", None):
            yield from _names_in(ready, app.ready.__module__.rpartition(".")[0])


def _is_reachable(module: str, packages: tuple[str, ...], waiting: list[str]) -> bool:
    # Other installed packages cannot import the project, and they can be huge.
    own = {name.partition(".")[0] for name in (module, *waiting)} - {"django", "holdfast_queue"}
    goals = {module, *_importers.get(module, ())}
    if not goals.isdisjoint(waiting):
        return True
    seen = {""}
    while waiting:
        name = waiting.pop()
        if name in goals or len(seen) > _NAMES_MAX:
            return True
        if name in seen or not all(part.isidentifier() for part in name.split(".")):
            continue
        seen.add(name)
        waiting.append(name.rpartition(".")[0])
        top = name.partition(".")[0]
        spec: Any = _find(name) if top in own or _is_in_project(top) else None
        code = spec.loader.get_code(name) if spec and spec.has_location else None
        if code is not None:
            # Workers call the functions of a module with tasks, but not views, for example.
            has_tasks = is_inside(name, packages)
            if has_tasks and _DYNAMIC_IMPORTS.intersection(code.co_names):
                return True
            for part in _with_functions(code) if has_tasks else [code]:
                waiting += _names_in(part, spec.parent)
    return False


def _with_functions(code: CodeType) -> Iterator[CodeType]:
    yield code
    for constant in code.co_consts:
        if isinstance(constant, CodeType):
            yield from _with_functions(constant)


def _is_in_project(package: str) -> bool:
    if package in getattr(sys, "stdlib_module_names", ()):
        return False
    spec = _find(package)
    return spec is not None and "-packages" not in (spec.origin or "")


def _find(name: str) -> Any:
    """Unlike importlib.util.find_spec, it does not import the packages above the module."""
    if name in sys.modules:
        return getattr(sys.modules[name], "__spec__", None)
    parent = name.rpartition(".")[0]
    if not parent:
        return importlib.util.find_spec(name)
    folders = getattr(_find(parent), "submodule_search_locations", None)
    return importlib.machinery.PathFinder.find_spec(name, folders) if folders else None


def _names_in(code: CodeType, package: str) -> Iterator[str]:
    """What the code may import, apart from the functions that it defines."""
    finder: Any = modulefinder.ModuleFinder()
    for kind, details in finder.scan_opcodes(code):
        if kind != "store":
            level = details[0] if kind == "relative_import" else 0
            parts, name = details[-2:]
            if package or not level:
                name = importlib.util.resolve_name("." * level + name, package)
                yield from (name, *(f"{name}.{part}" for part in parts or ()))
    for text in code.co_consts:  # URLconfs and routers name modules in strings.
        if isinstance(text, str) and ("." in text or "include" in code.co_names):
            yield text
