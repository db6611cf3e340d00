"""Enqueues inside a PostgreSQL transaction: a job exists exactly if the transaction commits.

    with transaction.atomic():
        user = User.objects.create(name="anna")
        Outbox().enqueue(connection, "mail", {"user": user.id})

The calls write to the outbox table, and holdfast-relay moves its rows to the cluster. See
docs/transactions.md.
"""

from __future__ import annotations

import importlib
import inspect
from collections.abc import Coroutine, Iterable
from typing import TYPE_CHECKING, Any

from ._client._aio import _at_once
from ._job._tracing import trace_attributes
from ._model import _checks
from ._model._codecs import Codec, check_codec
from ._model._job_fields import JobOptions
from ._model._outbox_rows import NO_ROWS, insert_statement, to_rows
from ._model._read_back import codec_for
from ._model._specs import Item, make_spec, make_specs
from ._model._typed_queue import D, TypedQueue

if TYPE_CHECKING:
    from typing_extensions import Unpack

__all__ = ["AsyncOutbox", "Outbox"]


def _is_from(package: str, value: object) -> bool:
    return any(kind.__module__.partition(".")[0] == package for kind in value.__class__.__mro__)


def _is_asyncpg(connection: object) -> bool:
    """False for a pool, which would run the statement outside the caller's transaction."""
    return hasattr(connection, "is_in_transaction")


def _is_async(connection: object) -> bool:
    execute = getattr(connection, "execute", None)
    return inspect.iscoroutinefunction(execute) or _is_asyncpg(connection)


def _new_cursor(given: Any) -> Any:
    """A cursor that the caller passes may have unread rows, so only its connection is used."""
    connection = given.connection if hasattr(given, "fetchone") else given
    if not hasattr(connection, "cursor"):
        raise _checks.wrong_type("connection", given, "the transaction's connection or session")
    if (vendor := getattr(connection, "vendor", "postgresql")) != "postgresql":
        raise ValueError(f"the outbox table requires PostgreSQL, but this database is {vendor}")
    return connection.cursor()


class _Table:
    def __init__(self, table: str = "holdfast_outbox", *, codec: Codec | None = None) -> None:
        self._insert = insert_statement(table)
        self._codec = check_codec(codec)

    def _for_sqlalchemy(self) -> Any:
        return importlib.import_module("sqlalchemy").text(self._insert.format(":rows"))


class Outbox(_Table):
    """Writes jobs to an outbox table. It holds no connection. Thread-safe.

    table: NAME or SCHEMA.NAME, in lower case. codec: as for Client.
    """

    def enqueue(
        self,
        connection: Any,
        queue: str | TypedQueue[D, Any],
        data: D | Item,
        **options: Unpack[JobOptions],
    ) -> None:
        """Adds a job in the connection's transaction. The job gets its id after the commit.

        connection: a connection of Django, a Session or Connection of SQLAlchemy, or a connection
        or cursor of psycopg or psycopg2. In autocommit mode, the row commits at once.
        data, options: see Client.enqueue.

        A TypeError or ValueError leaves the transaction usable. Other errors are the driver's.
        """
        spec = make_spec(codec_for(queue, self._codec), data, options, trace_attributes())
        self._write(connection, to_rows(queue, [spec]))

    def enqueue_many(
        self,
        connection: Any,
        queue: str | TypedQueue[D, Any],
        items: Iterable[D | Item],
        **options: Unpack[JobOptions],
    ) -> None:
        """Adds a job for each item, in order and with one statement. See Client.enqueue_many."""
        specs = make_specs(codec_for(queue, self._codec), items, options, trace_attributes())
        self._write(connection, to_rows(queue, specs))

    def _write(self, connection: Any, rows: str) -> None:
        if _is_async(connection):
            raise TypeError("the connection is asynchronous; use AsyncOutbox")
        if rows == NO_ROWS:
            return
        if _is_from("sqlalchemy", connection) and hasattr(connection, "begin_nested"):
            connection.execute(self._for_sqlalchemy(), {"rows": rows})
        else:
            with _new_cursor(connection) as cursor:
                cursor.execute(self._insert.format("%s"), [rows])


class AsyncOutbox(_Table):
    """An Outbox whose methods are coroutines; see there.

    They take an AsyncSession or AsyncConnection of SQLAlchemy, an AsyncConnection or AsyncCursor
    of psycopg, or a connection of asyncpg.
    """

    @_at_once
    def enqueue(
        self,
        connection: Any,
        queue: str | TypedQueue[D, Any],
        data: D | Item,
        **options: Unpack[JobOptions],
    ) -> Coroutine[Any, Any, None]:
        """See Outbox.enqueue."""
        spec = make_spec(codec_for(queue, self._codec), data, options, trace_attributes())
        return self._write(connection, to_rows(queue, [spec]))

    @_at_once
    def enqueue_many(
        self,
        connection: Any,
        queue: str | TypedQueue[D, Any],
        items: Iterable[D | Item],
        **options: Unpack[JobOptions],
    ) -> Coroutine[Any, Any, None]:
        """See Outbox.enqueue_many."""
        specs = make_specs(codec_for(queue, self._codec), items, options, trace_attributes())
        return self._write(connection, to_rows(queue, specs))

    async def _write(self, connection: Any, rows: str) -> None:
        if not _is_async(connection):
            raise _checks.wrong_type("connection", connection, "an async connection or session")
        if rows == NO_ROWS:
            return
        if _is_asyncpg(connection):
            await connection.execute(self._insert.format("$1"), rows)
        elif _is_from("sqlalchemy", connection):
            await connection.execute(self._for_sqlalchemy(), {"rows": rows})
        else:
            async with _new_cursor(connection) as cursor:
                await cursor.execute(self._insert.format("%s"), [rows])
