"""Cooperation with gevent, which replaces threads by greenlets."""

from __future__ import annotations

import importlib
import os
import sys

_prepared_in = 0  # a process id


def uses_gevent() -> bool:
    monkey = sys.modules.get("gevent.monkey")
    return monkey is not None and bool(monkey.is_module_patched("threading"))


def uses_eventlet() -> bool:
    patcher = sys.modules.get("eventlet.patcher")
    return patcher is not None and bool(patcher.is_monkey_patched("thread"))


def prepare_grpc() -> None:
    """Makes gRPC wait on gevent's thread pool. Otherwise each wait would stop all greenlets."""
    global _prepared_in  # noqa: PLW0603
    if _prepared_in != os.getpid() and uses_gevent():
        _prepared_in = os.getpid()
        importlib.import_module("grpc.experimental.gevent").init_gevent()
