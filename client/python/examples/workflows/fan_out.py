"""Upgrades a fleet, two hosts at a time. Each host then soaks for some days."""

from typing import Any

from holdfast_queue import Job, Worker


def register(worker: Worker, fleet: Any) -> None:
    @worker.job("rollouts")
    async def rollout(job: Job) -> list[str]:
        return await job.map("upgrades", job.data, key=lambda host: host["name"], concurrency=2)

    @worker.job("upgrades")
    async def upgrade(job: Job) -> str:
        await job.step("install", lambda: fleet.install(job.data["name"]))
        await job.sleep(job.data["soak"])
        return job.data["name"]
