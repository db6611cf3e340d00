"""Folders stay small, and the Python library imports only from lower layers.

client/README.md describes the layers. ESLint checks them for Node.
"""

import ast
import collections
import importlib.util
import re
from collections.abc import Iterator

from tools.lint import tree as trees

# By a pattern for the folder: how many files may be directly in it.
_FILES_MAX = {"cli": 10, "client/(node|python)(/.*)?": 40, "tests/sim": 60}
_PACKAGE = "holdfast_queue"
# From the bottom. `outbox` and `django` are public modules.
_ORDER = ("_model", "_transport", "_job", "_client", "_worker", "_broker", "celery", "outbox",
          "django", "_testing", "_pytest_plugin", "__init__")


def _imports(package: str, text: str) -> Iterator[tuple[int, str]]:
    """Yields the line and the absolute name of each import, including those only for types."""
    for node in ast.walk(ast.parse(text)):
        if isinstance(node, ast.Import):
            yield from ((node.lineno, alias.name) for alias in node.names)
        elif isinstance(node, ast.ImportFrom):
            module = importlib.util.resolve_name("." * node.level + (node.module or ""), package)
            yield from ((node.lineno, f"{module}.{alias.name}") for alias in node.names)


def _import_problems(path: str, text: str) -> Iterator[str]:
    parts = path.removesuffix(".py").split("/")[2:]
    own = parts[1]
    if own not in _ORDER:
        yield f"{path}: is in no layer; see client/README.md"
        return
    for line, name in _imports(".".join(parts[:-1]), text):
        package, layer, *_ = f"{name}.".split(".")
        layer = layer if layer in _ORDER else "__init__"
        if package == _PACKAGE and _ORDER.index(layer) > _ORDER.index(own):
            yield f"{path}:{line}: {own} must not import {name} from the higher {layer}"


def check(tree: trees.Tree) -> list[str]:
    """Returns the violations, one line each."""
    sizes = collections.Counter(path.rpartition("/")[0] for path in tree.paths())
    problems = [f"{folder}: {files} files; at most {limit}" for folder, files in sizes.items()
                for pattern, limit in _FILES_MAX.items()
                if files > limit and re.fullmatch(pattern, folder)]
    for path in tree.paths(".py"):
        if path.startswith(f"client/python/{_PACKAGE}/"):
            problems += _import_problems(path, tree.text(path))
    return problems
