"""Decides whether a node is too old. A node would ignore the fields that it does not know."""

from __future__ import annotations

import re
from typing import Any

from .._model._errors import HoldfastError
from .._model._protocol import METHODS
from ._statuses import foreign

OLDEST_VERSION = (0, 5, 0)
OLDEST_LEVEL = 9
NODE_INFO = METHODS["GetNodeInfo"]
_VERSION = re.compile(r"(\d{1,9})\.(\d{1,9})\.(\d{1,9})")


def _too_old(message: str) -> HoldfastError:
    return HoldfastError(message, reason="SERVER_TOO_OLD", code="UNIMPLEMENTED", outcome_known=True)


def _unsent(error: HoldfastError) -> HoldfastError:
    """The check has failed, so the call behind it has certainly not been executed."""
    if error.retryable and not error.outcome_known:
        error.reason = "NODE_UNAVAILABLE"
    error.outcome_known = True
    return error


class ServerLevel:
    """The feature level of one node. Thread-safe.

    It has no lock, because a frozen node must not hold up calls that have other deadlines. So each
    of several first calls asks for itself.

    known: 0 until the node has passed the check. No other call has gone to it before that.
    """

    def __init__(self, endpoint: str) -> None:
        self._endpoint = endpoint
        self.known = 0

    def lacks(self, level: int = OLDEST_LEVEL) -> bool:
        """True: call NODE_INFO first, and pass its result to `check`."""
        return self.known < level

    def check(self, info: Any, level: int = OLDEST_LEVEL) -> HoldfastError | None:
        """info: a NodeInfo, or the error in its place. Returns None if the call may go on."""
        if isinstance(info, HoldfastError):
            return _unsent(info)
        if (version := _VERSION.match(info.version)) is None:
            return _unsent(foreign(self._endpoint, "no version"))
        node = f"{self._endpoint} has version {info.version}"
        if tuple(map(int, version.groups())) < OLDEST_VERSION:
            oldest = ".".join(map(str, OLDEST_VERSION))
            return _too_old(
                f"{node}, but this library needs {oldest} or later. Upgrade the servers first"
            )
        # The oldest version reports no level. A newer node with a lower one is being raised.
        self.known = max(info.feature_level, OLDEST_LEVEL)
        if not self.lacks(level):
            return None
        return _too_old(
            f"the call needs feature level {level}, but {node} and a lower level. Upgrade the "
            "servers first, and run `holdfast cluster upgrade`"
        )
