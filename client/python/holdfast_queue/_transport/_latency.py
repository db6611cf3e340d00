"""Learns how long the cluster takes, so that a client can tell a slow node from a silent one."""

from __future__ import annotations

LIMIT_MAX_S = 30.0
_MARGIN = 3
_DECAY = 0.7
# Timeouts may also come from several silent nodes, so they leave some time for the next node.
_SHARE_MAX = 0.8


class Latency:
    """For one kind of call. Thread-safe without a lock: a lost update only delays the learning.

    recent: the seconds that the slowest of the last few responses took.
    """

    def __init__(self) -> None:
        self.recent = 0.0
        self._guess = 0.0  # the limit that timeouts suggest

    @property
    def ample(self) -> float:
        """Seconds in which a response very likely arrives, to judge by the last ones."""
        return min(_MARGIN * self.recent, LIMIT_MAX_S)

    def limit(self, usual: float, left: float = float("inf")) -> float:
        """How long one attempt may take. usual: in a fast cluster. left: for all attempts."""
        learned = min(max(self._guess, self.ample), max(_SHARE_MAX * left, 1.5 * self.recent))
        return min(max(usual, learned), left)

    def timed_out(self, waited: float) -> None:
        self._guess = min(max(self._guess, 2 * waited), LIMIT_MAX_S)

    def responded(self, took: float, *, is_repeat: bool = False) -> None:
        """A repeat lowers nothing, because it may find its work done by the earlier attempt."""
        decay = 1.0 if is_repeat else _DECAY
        self.recent = max(min(took, LIMIT_MAX_S), self.recent * decay)
        self._guess *= decay
