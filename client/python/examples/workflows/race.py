"""Asks several suppliers, and takes the first offer. The others are cancelled."""

from typing import Any

from holdfast_queue import Job, Worker


def register(worker: Worker, suppliers: Any) -> None:
    @worker.job("tenders")
    async def tender(job: Job) -> str:
        offers = [job.call("offers", supplier, name=supplier["name"]) for supplier in job.data]
        winner = await job.first(*offers)
        return await winner

    @worker.job("offers")
    async def offer(job: Job) -> str:
        await job.sleep(job.data["lead_time"])
        return await job.step("quote", lambda: suppliers.quote(job.data["name"]))
