"""Keeps the pings of a parent's connections out of a child's sockets.

In a child, older versions of grpcio, such as 1.51, close the parent's connections but keep their
timers. A ping then goes to whichever socket has reused the descriptor, such as a web client's.
"""

from __future__ import annotations

import contextlib
import os
import stat

from .._model._forks import is_uwsgi_master

_WITHOUT_TIMERS = {
    "grpc.http2.bdp_probe": 0,
    "grpc.keepalive_permit_without_calls": 0,
}
_has_channels = False
_sockets: list[int] = []  # as of the last fork


def prepare_channel() -> dict[str, int]:
    """Returns more options for a new channel. uWSGI runs no hooks, so its master must not ping."""
    global _has_channels  # noqa: PLW0603
    _has_channels = True
    return _WITHOUT_TIMERS if is_uwsgi_master() else {}


def _mode_of(descriptor: int) -> int | None:
    try:
        return os.fstat(descriptor).st_mode
    except OSError:
        return None


def _list_sockets() -> None:
    if _has_channels:
        with contextlib.suppress(OSError):
            descriptors = map(int, os.listdir("/dev/fd"))
            _sockets[:] = [one for one in descriptors if stat.S_ISSOCK(_mode_of(one) or 0)]


def _occupy_closed_descriptors() -> None:
    for descriptor in _sockets:
        with contextlib.suppress(OSError):
            if _mode_of(descriptor) is None:
                null = os.open(os.devnull, os.O_RDONLY)
                if null != descriptor:
                    os.dup2(null, descriptor, inheritable=False)
                    os.close(null)


if hasattr(os, "register_at_fork"):
    os.register_at_fork(before=_list_sockets, after_in_child=_occupy_closed_descriptors)
