"""Tells a rejected COMMIT from one whose outcome is unknown."""

from __future__ import annotations

_DOUBTFUL_SQLSTATES = ("08", "40003")  # connection errors, and "completion unknown"
_DOUBTFUL_MYSQL_CODES = (1180, 2006, 2013)  # error during commit, server gone, server lost


def hides_outcome(error: BaseException) -> bool:
    """error: the driver's. A proxy can lose the database, and keep its client's connection."""
    state = getattr(error, "sqlstate", None) or getattr(error, "pgcode", None)
    return str(state).startswith(_DOUBTFUL_SQLSTATES) or any(
        code in _DOUBTFUL_MYSQL_CODES for code in error.args[:1]
    )
