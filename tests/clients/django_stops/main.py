"""Runs stops.py with Django: main.py HOLDFAST STOPS SEED"""

import contextlib
import pathlib
import sys

from tests.clients import stops
from tests.outbox.postgres import Postgres

APPLICATION = pathlib.Path(__file__).with_name("application.py")
MODES = ("threads", "processes", "threads", "script", "threads")


def command(number: int) -> list[object]:
    return [sys.executable, APPLICATION, MODES[number % len(MODES)]]


if __name__ == "__main__":
    with contextlib.closing(Postgres()) as postgres:
        url, count, seed = postgres.create_database(), int(sys.argv[2]), int(sys.argv[3])
        print("django:", stops.check(sys.argv[1], url, command, count, seed))
