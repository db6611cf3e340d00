"""Words the error of a call that has run out of time."""

from __future__ import annotations

import copy

from .._model._errors import HoldfastError, Unavailable

# Ends the message of an enqueue that has timed out with an unknown outcome.
MAY_BE_ADDED = "; the job may still be added"


class Cause:
    """The latest explanation that a node has given for a failed attempt.

    The last attempt often goes to a dead endpoint, while a live node knows that the shard has
    stopped, and why. Until a node has given one, the first foreign response takes its place.
    """

    def __init__(self) -> None:
        self.explanation = ""

    def note(self, error: HoldfastError) -> None:
        if error._is_from_node or (error._is_foreign and not self.explanation):
            self.explanation = error.args[0]

    def beside(self, last: str = "") -> str:
        """The end of a message. last: the error of the last attempt, if there was one."""
        explained = f": {self.explanation}" if self.explanation not in ("", last) else ""
        return explained + (f", last with: {last}" if last else "")


def _message(name: str, waited: float, why: str) -> str:
    return f"{name} failed for {round(waited, 2 if waited < 1 else 1):g} s{why}"


def given_up(
    name: str, waited: float, cause: Cause, last: HoldfastError, maybe_done: bool
) -> HoldfastError:
    why = cause.beside(last.args[0])
    if maybe_done and name == "Enqueue":
        why += MAY_BE_ADDED
    elif not (maybe_done or cause.explanation) and last.reason == "NODE_UNAVAILABLE":
        why += "; nothing was sent. Check the address, or start a node with `holdfast serve`"
    error = Unavailable(
        _message(name, waited, why),
        reason="OUTCOME_UNKNOWN" if maybe_done else last.reason,
        code=last.code,
        retryable=True,
        outcome_known=not maybe_done,
        retry_after=last.retry_after,
    )
    error._why = why
    return error


def with_wait(error: HoldfastError, name: str, waited: float) -> HoldfastError:
    """An error of given_up, for a caller that had already waited when the call began."""
    if not error._why:
        return error
    own = copy.copy(error)
    own.args = (_message(name, waited, error._why),)
    return own
