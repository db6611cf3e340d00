"""The worker of workflow_failover_test.py: workflow_failover_worker.py ENDPOINTS QUEUE...

A job's data says what to do, so that each queue can run each kind of job.
"""

import random
import sys

from holdfast_queue import Client, Job, Worker

# A tree's levels alternate between two shards.
BELOW = {"roots": "branches", "branches": "trees"}


async def handle(job: Job) -> object:
    kind, number = job.data["kind"], job.data["number"]
    if kind == "square":
        return number * number
    square = {"kind": "square", "number": number}
    if kind == "call":
        return await job.call(job.data["queue"], square, name="only", on_failure="wait")
    if kind == "sleep":
        await job.sleep("1h")
        return number * number
    # If the step runs again, it has another value. The children of the first run must not count.
    seed = await job.step("seed", lambda: random.randrange(1_000_000))
    below = BELOW[job.queue]
    parts = await job.map(below, [{"kind": "tree" if below in BELOW else "square", "number": part}
                                  for part in (seed, seed + 1)])
    return {"seed": seed, "parts": parts, "own": await job.call("branches", square)}


worker = Worker(Client(sys.argv[1]), concurrency=8, lease="1h", on_disconnect="release")
for queue in sys.argv[2:]:
    worker.job(queue)(handle)
worker.run()
