"""Short and long transactions that ignore a stop, as stops.py describes them."""

import os
import random
import time

from django.db import connection, transaction
from django_tasks import task

NAME, SEED = os.environ["NAME"], os.environ["SEED"]
LANE = 10_000  # so many numbers for each series of transactions


def say(event: str, name: str) -> None:
    os.write(1, f"<{event} {name}>\n".encode())


@task(queue_name="mail")
def mail(key: str) -> None:
    pass


def transact(number: int, sizes: list[int]) -> None:
    dice, name = random.Random(f"{SEED} {number}"), f"{NAME}.{number}"
    say("begun", name)
    with transaction.atomic(), connection.cursor() as cursor:
        for row in range(size := dice.choice(sizes)):
            cursor.execute("INSERT INTO orders VALUES (%s)", [f"{name}/{row}"])
            mail.enqueue(f"{name}/{row}")
            time.sleep(dice.random() * (0.02 if size < 3 else 0.5))
        if dice.random() < 0.2:
            transaction.set_rollback(True)
        else:
            say("committing", name)
    say("ended", name)


@task
def work(number: int) -> None:
    transact(number, [1, 2, 10, 1000])
    work.using(queue_name=NAME).enqueue(number + 1)


def serve(first: int) -> None:
    for number in range(first, first + LANE):
        transact(number, [1, 2])
