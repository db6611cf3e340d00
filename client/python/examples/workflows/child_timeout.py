"""A render gets one day. Then it is cancelled, even while it runs, and a draft is used."""

from typing import Any

from holdfast_queue import ChildFailed, Job, Worker


def register(worker: Worker, studio: Any) -> None:
    @worker.job("films")
    async def film(job: Job) -> str:
        try:
            return await job.call("renders", job.data, timeout="1d", lease="7d")
        except ChildFailed as error:
            if error.outcome != "timeout":
                raise
            return await job.step("draft", studio.draft)

    @worker.job("renders")
    def render(job: Job) -> str:
        return studio.render(stop=job.cancelled)
