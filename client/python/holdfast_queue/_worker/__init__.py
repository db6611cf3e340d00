"""Worker: takes jobs, runs their handlers, and reports the outcomes."""

import importlib


def __getattr__(name: str) -> object:
    """Worker was released in a module with this layer's name, and pickles may refer to it."""
    if name != "Worker":
        raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
    return importlib.import_module("._worker", __name__).Worker
