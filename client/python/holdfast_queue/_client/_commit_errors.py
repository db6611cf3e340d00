"""Tells a rejected COMMIT from one whose outcome is unknown, and foresees a silent rollback."""

from __future__ import annotations

_DOUBTFUL_SQLSTATES = ("08", "40003")  # connection errors, and "completion unknown"
_DOUBTFUL_MYSQL_CODES = (1180, 2006, 2013)  # error during commit, server gone, server lost
_POSTGRES_IN_ERROR = 3  # libpq's status of a transaction


def hides_outcome(error: BaseException) -> bool:
    """error: the driver's. A proxy can lose the database, and keep its client's connection."""
    state = getattr(error, "sqlstate", None) or getattr(error, "pgcode", None)
    return str(state).startswith(_DOUBTFUL_SQLSTATES) or any(
        code in _DOUBTFUL_MYSQL_CODES for code in error.args[:1]
    )


def will_roll_back(driver: object) -> bool:
    """driver: a connection. After a failed statement, psycopg's commit() silently rolls back."""
    status = getattr(getattr(driver, "info", None), "transaction_status", None)
    return isinstance(status, int) and status == _POSTGRES_IN_ERROR
