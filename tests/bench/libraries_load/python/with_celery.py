"""Celery's producer, and the application that its worker imports."""

import os

import celery
import load
import redis

URL = f"redis://{os.environ['ADDRESS']}"
app = celery.Celery("jobs", broker=URL)
app.conf.update(task_acks_late=True, task_ignore_result=True, broker_pool_limit=64)
task = app.task(name="job")(load.ran)

if __name__ == "__main__":
    store = redis.Redis.from_url(URL)
    load.produce(
        load.on_threads(lambda queue, data: task.apply_async((data,), queue=queue)),
        lambda queue, jobs: celery.group(task.s(data) for data in jobs).apply_async(queue=queue),
        lambda queue: store.llen(queue) + store.hlen("unacked"))
