"""Waits for a signature, and sends a reminder if there is none after a day."""

from typing import Any

from holdfast_queue import Job, Worker


def register(worker: Worker, mail: Any) -> None:
    @worker.job("contracts")
    async def contract(job: Job) -> str:
        signature = job.receive("signed")
        if await job.first(signature, job.timer("1d")) is not signature:
            await job.step("remind", lambda: mail.remind(job.data))
        return await signature
