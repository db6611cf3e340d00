"""Runs transactions until SIGTERM. An order's name is PROCESS.THREAD.NUMBER/PART."""

import logging
import random
import signal
import threading
import time
from concurrent.futures import ThreadPoolExecutor

from django.db import connection, transaction
from holdfast_queue import HoldfastError

from orders.tasks import note, ship

THREADS = 3
TRANSACTIONS_MAX = 100_000
LONG_S = 66  # A pending job lasts 60 s without a renewal.
_current = threading.local()


def _note_lost_cancel(record: logging.LogRecord) -> bool:
    if record.getMessage().startswith("could not cancel"):
        note("unconfirmed", _current.name)
    return True


def _order(name: str) -> None:
    with connection.cursor() as cursor:
        cursor.execute("INSERT INTO orders VALUES (%s)", [name])
    try:
        ship.enqueue(name)
    except HoldfastError:
        note("unreachable", name)
        raise


def _transact(name: str, dice: random.Random) -> None:
    _current.name = name
    try:
        with transaction.atomic():
            _order(f"{name}/outer")
            if dice.random() < 0.2:
                with transaction.atomic():
                    _order(f"{name}/inner")
                    transaction.set_rollback(dice.random() < 0.5)
            time.sleep(dice.random() / 50)  # the rest of the view
            if dice.random() < 0.25:
                raise LookupError
    except (HoldfastError, LookupError):
        note("rolled_back", name)
    note("ended", name)


def serve(process: int, seed: int) -> None:
    stop = threading.Event()
    signal.signal(signal.SIGTERM, lambda *_: stop.set())
    logging.getLogger("holdfast_queue").addFilter(_note_lost_cancel)

    def loop(thread: int) -> None:
        dice = random.Random(f"{seed} {process} {thread}")
        for number in range(TRANSACTIONS_MAX):
            if stop.is_set():
                return
            _transact(f"{process}.{thread}.{number}", dice)

    note("started", str(process))
    with ThreadPoolExecutor(THREADS) as pool:
        list(pool.map(loop, range(THREADS)))


def long_transaction() -> None:
    with transaction.atomic():
        _order("long/outer")
        time.sleep(LONG_S)
