"""A daily export. While one is still at work or asleep, the schedule skips its ticks."""

from typing import Any

from holdfast_queue import Client, Job, Worker


def register(worker: Worker, warehouse: Any) -> None:
    @worker.job("exports")
    async def export(job: Job) -> None:
        await job.step("begin", warehouse.begin)
        await job.receive("uploaded")
        await job.step("publish", warehouse.publish)


def schedule(hf: Client) -> None:
    hf.put_schedule("exports", "daily", None, every="1d", no_overlap=True)
