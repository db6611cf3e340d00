"""Fits Django's connection pools to a worker's threads.

A task keeps its connection until it ends. So in a small pool, later tasks fail with PoolTimeout.
"""

from __future__ import annotations

import logging

from django.db import connections

log = logging.getLogger("holdfast_queue")

_DEFAULT_SIZE = 4  # of psycopg_pool


def fit_pools(slots: int) -> None:
    """Lets a pool without a size grow on demand. Warns of a chosen size that is too small."""
    for alias, database in connections.settings.items():
        pool = database["OPTIONS"].get("pool")
        if not pool or not hasattr(connections[alias], "close_pool"):
            continue
        pool = {} if pool is True else pool
        size = pool.get("max_size") or pool.get("min_size")
        if size is None:
            connections[alias].close_pool()
            # Async middleware and abandoned tasks use further threads.
            larger = {**pool, "max_size": max(2 * slots, _DEFAULT_SIZE)}
            database["OPTIONS"] = {**database["OPTIONS"], "pool": larger}
        elif size < slots:
            log.warning(
                "the connection pool of the database %r has %d connections, but the worker runs "
                "%d tasks at once. A task that waits too long for one fails with PoolTimeout. "
                "Raise the pool's max_size, or lower --concurrency",
                alias,
                size,
                slots,
            )
