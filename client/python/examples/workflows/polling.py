"""Asks a carrier that has no webhooks once a day whether a parcel has arrived."""

from typing import Any

from holdfast_queue import Job, Worker


def register(worker: Worker, carrier: Any) -> None:
    @worker.job("parcels")
    async def parcel(job: Job) -> str:
        for day in range(30):
            if await job.step(f"check-{day}", lambda: carrier.has_arrived(job.data), attempts=3):
                return "arrived"
            await job.sleep("1d")
        return "lost"
