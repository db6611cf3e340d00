"""A Celery application. As a program, it sends the tasks 0 to COUNT - 1: shop_tasks.py COUNT."""

import sys
from typing import Any

from celery import Celery

app = Celery("shop_tasks")
app.config_from_object("celeryconfig")


@app.task(bind=True, name="record")
def record(task: Any, number: int) -> None:
    if number % 50 == 1 and task.request.retries == 0:
        raise task.retry(countdown=1)
    with open("finished", "a", encoding="ascii") as file:
        file.write(f"{number}\n")


if __name__ == "__main__":
    for each in range(int(sys.argv[1])):
        record.apply_async([each], countdown=1 if each % 50 == 2 else None)
