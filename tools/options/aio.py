"""Writes the methods of Python's AsyncClient that only run a method of Client on a thread."""

import ast
import collections
import pathlib

from tools.options.regions import PYTHON, notice

MODULE = '''\
from __future__ import annotations

{standard}
{imports}

class AsyncCalls(HasClient):
    """The methods that AsyncClient takes from Client, with their signatures and docstrings."""

{methods}{lists}'''


def _parse(path: pathlib.Path) -> ast.Module:
    return ast.parse(path.read_text(encoding="utf-8"))


def _methods(module: ast.Module, class_name: str) -> dict[str, ast.stmt]:
    return {method.name: method for node in module.body
            if isinstance(node, ast.ClassDef) and node.name == class_name
            for method in node.body if isinstance(method, ast.FunctionDef | ast.AsyncFunctionDef)}


def _origin(name: str, module: ast.Module) -> str:
    """The module to import a name from, or "" for a built-in."""
    for node in module.body:
        if isinstance(node, ast.ImportFrom) and name in (alias.name for alias in node.names):
            return "." * node.level + (node.module or "")
    return ""


def _list_method(method: ast.FunctionDef, returns: str) -> str:
    """A wrapper cannot change the return annotation, so an iterator needs a method of its own."""
    spec = method.args
    named = [one.arg for one in spec.args[1:]] + [f"{one.arg}={one.arg}" for one in spec.kwonlyargs]

    def parameter(one: ast.arg, default: ast.expr | None) -> str:
        kind = f": {ast.unparse(one.annotation)}" if one.annotation else ""
        return one.arg + kind + (f" = {ast.unparse(default)}".replace("'", '"') if default else "")

    defaults = [None] * (len(spec.args) - len(spec.defaults)) + spec.defaults
    parameters = [*map(parameter, spec.args, defaults), *["*"] * bool(spec.kwonlyargs),
                  *map(parameter, spec.kwonlyargs, spec.kw_defaults)]
    return "".join([
        f"\n    def {method.name}(\n", *(f"        {one},\n" for one in parameters),
        f"    ) -> Async{returns}:\n",
        f'        """See Client.{method.name}. Use it with `async for`."""\n',
        f"        items = self.sync.{method.name}(\n", *(f"            {one},\n" for one in named),
        "        )\n        return iterate(items)\n"])


def outputs() -> dict[pathlib.Path, str]:
    # `submit` never waits, so it has no counterpart.
    done = {"submit", *_methods(_parse(PYTHON / "_client/_aio.py"), "AsyncClient")}
    imports = collections.defaultdict(set, {
        "._aio_threads": {"HasClient", "iterate", "on_thread"}, "._client": {"Client"},
        "collections.abc": {"AsyncIterator"}})
    methods = lists = ""
    module = _parse(PYTHON / "_client/_client.py")
    for name, method in _methods(module, "Client").items():
        if name.startswith("_") or name in done or not isinstance(method, ast.FunctionDef):
            continue
        returns = method.returns or ast.Constant(None)
        if not ast.unparse(returns).startswith("Iterator["):
            methods += f"    {name} = on_thread(Client.{name})\n"
            continue
        lists += _list_method(method, ast.unparse(returns))
        for node in [*ast.walk(method.args), *ast.walk(returns)]:
            if isinstance(node, ast.Name) and node.id != "Iterator":
                imports[_origin(node.id, module)].add(node.id)
    lines = [f"from {origin} import {', '.join(sorted(names))}\n"
             for origin, names in sorted(imports.items()) if origin]
    path = PYTHON / "_client/_aio_calls.py"
    return {path: notice(path, "the methods of Client") + MODULE.format(
        standard="".join(line for line in lines if not line.startswith("from .")),
        imports="".join(line for line in lines if line.startswith("from .")),
        methods=methods, lists=lists)}
