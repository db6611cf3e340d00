"""Works out whether workers load a module, without importing anything.

A worker runs django.setup() and the system checks, which load the URLconf. Then it imports the
apps' `tasks` and MODULES. A task in any other module runs only if one of these imports it, so this
follows their import statements. A producer's sys.modules cannot tell: it has the module anyway.
"""

from __future__ import annotations

import functools
import importlib.machinery
import importlib.util
import logging
import modulefinder
import sys
from collections.abc import Iterable, Iterator
from types import CodeType
from typing import Any

from django.apps import apps
from django.conf import settings

log = logging.getLogger("holdfast_queue")

_NAMES_MAX = 1_000_000
_DYNAMIC_IMPORTS = {"import_module", "import_string", "autodiscover_modules", "__import__"}

_loaded_by_setup: set[str] = set()


def note_declaration(module: str) -> None:
    """An app's ready() can import a module in ways that no import statement shows."""
    if apps.loading and not apps.ready:
        _loaded_by_setup.add(module)


def task_packages(modules: Iterable[str]) -> tuple[str, ...]:
    """All that a job can make a worker import. modules: the option MODULES."""
    return (*modules, *(f"{app.name}.tasks" for app in apps.get_app_configs()))


def is_inside(module: str, packages: Iterable[str]) -> bool:
    return any(f"{module}.".startswith(f"{package}.") for package in packages)


@functools.lru_cache(maxsize=1000)
def may_load(module: str, packages: tuple[str, ...], middleware: tuple[str, ...]) -> bool:
    """Also True if it cannot tell, so that a task that would run is not rejected."""
    if is_inside(module, packages) or module in _loaded_by_setup:
        return True
    try:
        return _is_reachable(module, packages, [*_roots(packages), *middleware])
    except Exception as error:  # Each loader has its own errors.
        log.warning("could not check whether workers import %s: %r", module, error)
        return True


def _roots(packages: tuple[str, ...]) -> Iterator[str]:
    yield from (*packages, getattr(settings, "ROOT_URLCONF", ""), *settings.MIDDLEWARE)
    yield from (name for name in list(sys.modules) if is_inside(name, packages))
    for app in apps.get_app_configs():
        yield from (type(app).__module__, f"{app.name}.models")
        if getattr(settings, "ROOT_URLCONF", ""):
            yield f"{app.name}.urls"  # A URLconf may compute the names that it includes.
        if apps.is_installed("django.contrib.admin"):
            yield f"{app.name}.admin"
        if ready := getattr(app.ready, "__code__", None):
            yield from _names_in(ready, app.ready.__module__.rpartition(".")[0])


def _is_reachable(module: str, packages: tuple[str, ...], waiting: list[str]) -> bool:
    # Other installed packages cannot import the project, and they can be huge.
    own = {name.partition(".")[0] for name in (module, *waiting)} - {"django", "holdfast_queue"}
    seen = {""}
    while waiting:
        name = waiting.pop()
        if name == module or len(seen) > _NAMES_MAX:
            return True
        if name in seen or not all(part.isidentifier() for part in name.split(".")):
            continue
        seen.add(name)
        waiting.append(name.rpartition(".")[0])
        top = name.partition(".")[0]
        spec: Any = _find(name) if top in own or _is_in_project(top) else None
        code = spec.loader.get_code(name) if spec and spec.has_location else None
        if code is not None:
            if is_inside(name, packages) and _DYNAMIC_IMPORTS.intersection(code.co_names):
                return True
            waiting += _names_in(code, spec.parent)
    return False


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
    if "include" in code.co_names:  # A URLconf names other modules in strings.
        yield from (one for one in code.co_consts if isinstance(one, str))
