"""Pydantic reads a field with an AliasPath from nested data, but does not write it there."""

from __future__ import annotations

import functools
import logging
from typing import Any

log = logging.getLogger("holdfast_queue")


class _Branch(dict[Any, Any]):
    """Values by their next step: a key, or an index that may count from the end."""


def path_of(field: Any) -> list[Any]:
    """Empty unless the model can read the field only through a path."""
    alias = getattr(field, "validation_alias", None)
    choices = getattr(alias, "choices", [alias])
    return list(choices[0].path) if all(hasattr(one, "path") for one in choices) else []


def add_at_paths(model: Any, data: dict[str, Any]) -> dict[str, Any]:
    """Adds each such field at its path. It keeps all keys, for handlers that read a dict."""
    config, tree = model.model_config, _Branch()
    by_name = config.get("populate_by_name") or config.get("validate_by_name")
    for name, field in () if by_name else model.model_fields.items():
        if name not in data or not (path := path_of(field)):
            continue
        *steps, last = path
        if steps and steps[0] == name and data[name] is not None:
            _warn_once(model.__name__, name)
        branch = tree
        for step in steps:
            branch = branch.setdefault(step, _Branch()) if type(branch) is _Branch else branch
        if type(branch) is _Branch:
            branch[last] = data[name]
    return dict(_merged(data, tree)) if tree else data


@functools.lru_cache(maxsize=256)
def _warn_once(model: str, field: str) -> None:
    log.warning(
        "a handler that declares %s will not get its field %s, because the field's own key is in "
        "the way of its AliasPath; set populate_by_name in the model's config",
        model,
        field,
    )


def _merged(data: Any, tree: Any) -> Any:
    if type(tree) is not _Branch:
        return tree if data is None else data
    if all(isinstance(step, int) for step in tree):
        size = max(-1, *tree) + 1 - min(0, *tree)
        data = [None] * size if data is None else data
        steps = [at for at in tree if isinstance(data, list) and -len(data) <= at < len(data)]
        for at in steps:
            data[at] = _merged(data[at], tree[at])
    elif isinstance(data := {} if data is None else data, dict):
        for key, part in tree.items():
            data[key] = _merged(data.get(key), part)
    return data
