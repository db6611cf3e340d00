"""Tasks that leave state behind, and tasks that look for it."""

from collections.abc import Callable
from typing import Any

from asgiref.sync import sync_to_async
from django import urls
from django.core.cache import caches
from django.db import connection, connections, transaction
from django.utils import timezone, translation

from shop.tasks import task


def ask(sql: str, database: str = "default") -> Any:
    with connections[database].cursor() as cursor:
        cursor.execute(sql)
        return cursor.fetchone()[0] if cursor.description else None


def commit(database: str, sql: str) -> Any:
    answer = ask(sql, database)
    transaction.commit(database)
    return answer


def commit_by_hand(job: object, run: Callable[[], object]) -> None:
    transaction.set_autocommit(False)
    run()
    transaction.commit()


@task
def write() -> int:
    return ask("SELECT txid_current()")


@task
def execute(database: str, steps: list[str]) -> None:
    for step in steps:
        if step == "off":
            transaction.set_autocommit(False, database)
        else:
            ask(step, database)


def change_context() -> None:
    translation.activate("de")
    timezone.activate("Europe/Berlin")
    urls.set_urlconf("tenant.urls")
    urls.set_script_prefix("/tenant")


@task
def leave(how: str) -> int:
    change_context()
    caches["default"].was_used = True
    connection.force_debug_cursor = True
    if how == "atomic":
        transaction.atomic().__enter__()
        transaction.atomic().__enter__()
    elif how == "autocommit":
        transaction.set_autocommit(False)
    else:
        ask("BEGIN")
    return ask("SELECT txid_current()")


@task
async def leave_async(how: str) -> int:
    change_context()
    return await sync_to_async(leave.call)(how)


@task
def look() -> dict[str, object]:
    return {
        "queries": len(connection.queries),
        "language": translation.get_language(),
        "zone": timezone.get_current_timezone_name(),
        "urlconf": urls.get_urlconf(),
        "prefix": urls.get_script_prefix(),
        "autocommit": transaction.get_autocommit(),
        "transaction": ask("SELECT txid_current_if_assigned()"),
    }


@task
async def look_async() -> dict[str, object]:
    return await sync_to_async(look.call)()


@task
def has_used_cache() -> bool:
    return hasattr(caches["default"], "was_used")
