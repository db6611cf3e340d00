"""An empty Redis, for comparisons with BullMQ."""

import contextlib
from collections.abc import Iterator

from tests.harness.ports import accepts, reserve_port
from tests.harness.process import Process, StrPath, temporary_folder


@contextlib.contextmanager
def serve_redis(parent: StrPath | None = None) -> Iterator[str]:
    """Starts a Redis that syncs each write to a new folder in `parent`, and yields its address."""
    port = reserve_port()
    command = f"redis-server --bind 127.0.0.1 --port {port} --appendonly yes --appendfsync always"
    with (
        temporary_folder(parent) as data,
        Process([*command.split(), "--save", ""], cwd=data) as redis,
    ):
        redis.wait_until(lambda: accepts(f"127.0.0.1:{port}"))
        yield f"127.0.0.1:{port}"
