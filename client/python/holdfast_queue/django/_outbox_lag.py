"""Warns in a worker's log of tasks that no relay moves out of the outbox."""

from __future__ import annotations

import contextlib
import logging
import threading
import time

from django.db import connections

from ._settings import Settings

log = logging.getLogger("holdfast_queue")

_LAG_MAX_S = 60.0
# The view holdfast_outbox_status would read the whole table.
_OLDEST = """
    SELECT extract(epoch FROM clock_timestamp() - created_at) FROM {}
    WHERE refusal IS NULL ORDER BY id LIMIT 1"""


def check_lag(settings: Settings) -> None:
    """Uses its own connection, without a pool, which a later fork would inherit."""
    table = ".".join(f'"{part}"' for part in settings.table.split("."))
    try:
        connection = connections.create_connection(settings.database)
        given = connection.settings_dict
        options = {name: value for name, value in given["OPTIONS"].items() if name != "pool"}
        connection.settings_dict = {**given, "OPTIONS": options}
        with contextlib.closing(connection), connection.cursor() as cursor:
            cursor.execute(_OLDEST.format(table))
            row = cursor.fetchone()
    except Exception as error:  # The table may not exist yet, or the role may have only INSERT.
        log.debug("could not read the outbox table %s: %s", settings.table, error)
        return
    if row is not None and row[0] >= _LAG_MAX_S:
        log.warning(
            "a task has waited in the table %s for %d s; start `manage.py holdfast_relay`, or ask "
            "`holdfast-relay status` why it waits",
            settings.table,
            row[0],
        )


def watch_lag(settings: Settings) -> None:
    """Checks once a minute, until the process ends. Call it after the worker's fork."""

    def watch() -> None:
        while True:
            time.sleep(_LAG_MAX_S)
            check_lag(settings)

    threading.Thread(target=watch, name="holdfast-outbox", daemon=True).start()
