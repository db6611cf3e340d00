"""Creates the outbox tables at the end of each `migrate`, and never changes or drops them.

A migration could not do this. It runs only once, but the tables depend on settings that can change
later. It could also run before a project's own migration that creates the same tables.
"""

from __future__ import annotations

import logging
import re
import sys
from typing import Any

from django.core.management.base import CommandError
from django.db import DatabaseError, connections, router, transaction
from django.db.migrations.executor import MigrationExecutor

from ._backend import HoldfastBackend
from ._framework import task_backends
from ._outbox_sql import SCHEMA

log = logging.getLogger("holdfast_queue")

_DEFAULT_TABLE = "holdfast_outbox"
_OBJECT_NAME = re.compile(rf"(INDEX |TRIGGER )?{_DEFAULT_TABLE}(\w*)")
# Unlike to_regclass, this needs no privilege on the schema.
_EXISTING = """
    SELECT relname FROM pg_class JOIN pg_namespace ON pg_namespace.oid = relnamespace
    WHERE relname IN (%(name)s, %(claims)s) AND CASE %(schema)s
        WHEN '' THEN pg_table_is_visible(pg_class.oid) ELSE nspname = %(schema)s END"""


def schema_of(table: str) -> str:
    """What `holdfast-relay schema --table TABLE` prints. Requires a valid name."""
    schema, _, name = table.rpartition(".")

    def rename(found: re.Match[str]) -> str:
        # An index or a trigger takes the schema of its table.
        before = found[1] or (f'"{schema}".' if schema else "")
        return f'{before}"{name}{found[2]}"'

    return SCHEMA if table == _DEFAULT_TABLE else _OBJECT_NAME.sub(rename, SCHEMA)


def _is_same_database(migrated: Any, alias: str) -> bool:
    """A project may migrate through another alias, and tests migrate only one of equal aliases."""
    if alias == migrated.alias or alias not in connections:
        return bool(alias == migrated.alias)
    one, other = migrated.settings_dict, connections[alias].settings_dict
    names = (other["NAME"], other["TEST"]["NAME"] or f"test_{other['NAME']}")
    is_same_server = all(one[key] == other[key] for key in ("HOST", "PORT", "OPTIONS"))
    return is_same_server and one["NAME"] in names


def _tables_in(connection: Any) -> list[str]:
    if connection.vendor != "postgresql":
        return []
    users = [
        backend.settings
        for backend in task_backends.all()
        if isinstance(backend, HoldfastBackend) and backend.options.get("OUTBOX_DATABASE")
    ]
    return sorted({one.table for one in users if _is_same_database(connection, one.database)})


def _create(connection: Any, table: str) -> bool:
    """Returns whether it has created the tables. Existing ones need no privilege."""
    schema, _, name = table.rpartition(".")
    claims = f"{name}_claims"
    with transaction.atomic(connection.alias), connection.cursor() as cursor:
        # `holdfast-relay migrate` takes the same lock.
        cursor.execute("SELECT pg_advisory_xact_lock(hashtext(%s))", [name])
        cursor.execute(_EXISTING, {"schema": schema, "name": name, "claims": claims})
        missing = {name, claims} - {row[0] for row in cursor.fetchall()}
        if not missing:
            return False
        if not router.allow_migrate(connection.alias, "holdfast"):
            log.warning(
                "did not create the outbox table %s: a router keeps the app holdfast out of "
                "the database %r",
                table,
                connection.alias,
            )
            return False
        if len(missing) == 1:
            raise CommandError(
                f"could not use the outbox table {table}: only one of {name} and {claims} exists. "
                f"If {missing.pop()} was dropped, run `holdfast-relay migrate --table {table}`. "
                "Otherwise choose another OUTBOX_TABLE"
            )
        # Even with IF NOT EXISTS, CREATE SCHEMA needs a privilege on the database.
        cursor.execute("SELECT 1 FROM pg_namespace WHERE nspname = %s", [schema])
        if schema and not cursor.fetchone():
            cursor.execute(f'CREATE SCHEMA "{schema}"')
        cursor.execute(schema_of(table))
    return True


def _create_all(connection: Any) -> list[str]:
    created = []
    for table in _tables_in(connection):
        try:
            if _create(connection, table):
                created.append(table)
        except DatabaseError as error:
            cause = str(error).partition("\n")[0]
            raise CommandError(
                f"could not create the outbox table {table}: {cause}. With a role that may create "
                f"it, run `holdfast-relay migrate --table {table}`"
            ) from error
    return created


def create_outbox(apps: Any, schema_editor: Any) -> None:
    """Creates missing outbox tables at once, for a migration that enqueues or grants privileges.

    migrations.RunPython(create_outbox, migrations.RunPython.noop)
    """
    _create_all(schema_editor.connection)


def _has_unapplied_migrations(connection: Any) -> bool:
    executor = MigrationExecutor(connection)
    return bool(executor.migration_plan(executor.loader.graph.leaf_nodes()))


def after_migrate(using: str, verbosity: int = 1, plan: Any = None, **details: Any) -> None:
    """Receives post_migrate, which `flush` also sends."""
    # A backward step may have dropped the tables on purpose, and its forward step recreates them.
    if any(is_backward for _, is_backward in plan or ()):
        return
    connection = connections[using]
    # One of the project's own migrations may still create the tables, and would fail if they exist.
    if plan is not None and _tables_in(connection) and _has_unapplied_migrations(connection):
        return
    for table in _create_all(connection):
        if verbosity > 0:
            output = details.get("stdout") or sys.stdout
            output.write(f"Created the outbox table {table}\n")
