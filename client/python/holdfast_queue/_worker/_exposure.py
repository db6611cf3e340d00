"""Whether a SIGTERM to every process of a service could have cut a handler's work short.

A worker's child ignores the signal, but the programs that its handler starts do not. Many of them
clean up and exit with 0, so the handler sees a success.
"""

from __future__ import annotations

import os
import signal
import sys

from . import _signals

if sys.platform != "win32":
    import resource


def ended_programs() -> object:
    """A value that changes when a child of this process ends, whether or not it is waited for."""
    if sys.platform == "win32":
        return None
    try:
        unreaped = os.waitid(os.P_ALL, 0, os.WEXITED | os.WNOHANG | os.WNOWAIT)
    except (ChildProcessError, AttributeError):  # macOS lacks waitid before Python 3.13.
        unreaped = None
    return unreaped, resource.getrusage(resource.RUSAGE_CHILDREN)


class Exposure:
    """Create it in the child, before the handler starts. Thread-safe."""

    def __init__(self) -> None:
        self._before = ended_programs()

    def is_exposed(self) -> bool:
        """Whether a program has ended since then, or the handler has taken over the signal."""
        return ended_programs() != self._before or not _signals.is_ignored(signal.SIGTERM)
