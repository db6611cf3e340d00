"""The worker of workflow_kills_test.py: workflow_kills_worker.py ENDPOINTS FOLDER

It pauses once at each point of a workflow: it creates FOLDER/POINT.JOB_ID.paused, and continues
when the test has created FOLDER/POINT.seen.
"""

import pathlib
import sys
import time
from collections.abc import Awaitable, Callable

from holdfast_queue import Client, Job, Worker

Handler = Callable[[Job], Awaitable[object]]

PAUSE_S_MAX = 120
FOLDER = pathlib.Path(sys.argv[2])
hf = Client(sys.argv[1])
worker = Worker(hf, concurrency=1, lease="3s", on_disconnect="release")


def pause(job: Job, moment: str) -> None:
    """The number of rows tells a job's replays apart."""
    rows = len(list(hf.list_steps(job.id)))
    point = f"{job.queue} {job.step_name or 'root'} {rows} {moment}"
    seen, deadline = FOLDER / f"{point}.seen", time.monotonic() + PAUSE_S_MAX
    if not seen.exists():
        (FOLDER / f"{point}.{job.id}.paused").touch()
    while not seen.exists() and time.monotonic() < deadline:
        time.sleep(0.001)


def register(queue: str) -> Callable[[Handler], None]:
    def add(handler: Handler) -> None:
        @worker.job(queue)
        async def with_pauses(job: Job) -> object:
            pause(job, "starts")
            try:
                return await handler(job)
            finally:
                pause(job, "ends")

    return add


def sizes_of(job: Job) -> list[int]:
    pause(job, "probes")
    return [480, 1080]


@register("video")
async def video(job: Job) -> object:
    sizes = await job.step("probe", lambda: sizes_of(job))
    files = await job.map("transcode", [[job.data, size] for size in sizes])
    return await job.call("publish", {"name": job.data, "files": files})


@register("import")
async def diamond(job: Job) -> object:
    dump = await job.call("fetch", job.data)
    users, orders = job.call("users", dump), job.call("orders", dump)
    return await job.call("link", [await users, await orders])


async def leaf(job: Job) -> object:
    return {job.queue: job.data}


for name in ("transcode", "publish", "fetch", "users", "orders", "link"):
    register(name)(leaf)
worker.run()
