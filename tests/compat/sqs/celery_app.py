"""A Celery application. Its tasks append what they do to the file that EVENTS names."""

import json
import os
import signal
import time
from typing import Any

import celery

app = celery.Celery("shop", broker=os.environ["BROKER_URL"])
app.conf.update(
    task_acks_late=True, task_reject_on_worker_lost=True,
    broker_transport_options={"region": "us-east-1", "is_secure": False, "polling_interval": 0.05,
                              "wait_time_seconds": 1, "visibility_timeout": 3600})


@app.task(name="record")
def record(name: str, value: Any = None) -> None:
    with open(os.environ["EVENTS"], "a", encoding="utf-8") as events:
        events.write(json.dumps({"name": name, "value": value, "time": time.time()}) + "\n")


@app.task(name="flaky", bind=True, max_retries=2)
def flaky(task: Any, name: str, failures: int) -> None:
    record(name, task.request.retries)
    if task.request.retries < failures:
        raise task.retry(countdown=0.5)


@app.task(name="die_once")
def die_once(name: str) -> None:
    record(name)
    mark = f"{os.environ['EVENTS']}.{name}"
    if not os.path.exists(mark):
        os.mkdir(mark)
        os.kill(os.getpid(), signal.SIGKILL)
