"""The task, and the journal that all processes share."""

import os

from django.db import connection
from django_tasks import task

_journal = os.open(os.environ["JOURNAL"], os.O_WRONLY | os.O_APPEND)


def note(event: str, name: str) -> None:
    os.write(_journal, f"{event} {name}\n".encode())


@task
def ship(order: str) -> None:
    with connection.cursor() as cursor:
        cursor.execute("SELECT 1 FROM orders WHERE name = %s", [order])
        note("shipped" if cursor.fetchone() else "missing", order)
