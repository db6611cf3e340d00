"""A preview environment is destroyed after a week, or as soon as its job is cancelled."""

from typing import Any

from holdfast_queue import Job, Worker


def register(worker: Worker, cloud: Any) -> None:
    @worker.job("previews")
    async def preview(job: Job) -> None:
        job.on_abort("teardowns", job.data)
        await job.step("create", lambda: cloud.create(job.data))
        await job.sleep("7d")
        job.follow_up("teardowns", job.data)

    @worker.job("teardowns")
    def teardown(job: Job) -> None:
        cloud.destroy(job.data)
