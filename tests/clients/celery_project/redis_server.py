"""A Redis from conda-forge, as a result backend and for comparisons."""

import contextlib
import os
import pathlib

from tests.harness import ports
from tests.harness.process import Process, run, temporary_folder

CACHE = pathlib.Path(os.getenv("XDG_CACHE_HOME") or "~/.cache", "holdfast-celery").expanduser()


def install_redis():
    program = CACHE / "redis/bin/redis-server"
    if not program.exists():
        run("micromamba", "create", "-qy", "-p", CACHE / "redis", "-c", "conda-forge",
            "redis-server=8.8", timeout_s=1800)
    return program


@contextlib.contextmanager
def redis_server(*flags, port=0):
    """Yields its URL."""
    port = port or ports.reserve_port()
    command = [install_redis(), "--bind", ports.HOST, "--port", port, "--save", "", *flags]
    with temporary_folder() as folder, Process(command, cwd=folder) as server:
        server.wait_until(lambda: ports.accepts(f"{ports.HOST}:{port}"))
        yield f"redis://{ports.HOST}:{port}"
