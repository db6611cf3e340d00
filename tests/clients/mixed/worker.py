"""Serves the queues OWN.*, and calls the queues OTHER.*: worker.py OWN ENDPOINT OTHER"""

import sys

from holdfast_queue import Bury, ChildFailed, Client, Job, Worker

OWN, ENDPOINT, OTHER = sys.argv[1:]
VALUES = {"nothing": None, "null": None, "empty": "", "text": "null",
          "json": {"list": [1, 2.5, False]}}

worker = Worker(Client(ENDPOINT))
worker.job(f"{OWN}.value")(lambda job: VALUES[job.data])
worker.job(f"{OWN}.bytes")(lambda job: job.body)
worker.job(f"{OWN}.echo")(lambda job: job.data)
worker.job(f"{OWN}.nested")(lambda job: job.map(f"{OTHER}.value", job.data))
worker.job(f"{OWN}.broken")(lambda job: Bury("no stock"))


@worker.job(f"{OWN}.parent")
async def parent(job: Job) -> dict[str, object]:
    failure = None
    try:
        await job.call(f"{OTHER}.broken", 0, name="broken")
    except ChildFailed as error:
        failure = [error.step, error.outcome, error.cause_message]
    return {
        "values": await job.map(f"{OTHER}.value", list(VALUES)),
        "bytes": list(await job.call(f"{OTHER}.bytes", b"\0\xff")),
        "echo": await job.call(f"{OTHER}.echo", job.data),
        "nested": await job.call(f"{OTHER}.nested", ["nothing", "null"]),
        "failure": failure,
    }


worker.run()
