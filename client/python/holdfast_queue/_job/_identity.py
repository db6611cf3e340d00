"""How this process appears in the list of workers."""

from __future__ import annotations

import functools
import os
import socket
import time
from typing import Any

from .._model._durations import to_proto

_STARTED = to_proto(time.time())


@functools.cache
def version() -> str:
    from importlib import metadata  # noqa: PLC0415 (slow, and producers do not need it)

    try:
        return "holdfast-python/" + metadata.version("holdfast-queue")
    except metadata.PackageNotFoundError:  # in a frozen program, for example
        return "holdfast-python"


def worker_name(name: str) -> str:
    return name or f"{socket.gethostname()}:{os.getpid()}"


def identity(name: str = "") -> dict[str, Any]:
    """The fields of a WorkerIdentity. An empty name means HOST:PID."""
    return {"name": worker_name(name), "version": version(), "start_time": _STARTED}
