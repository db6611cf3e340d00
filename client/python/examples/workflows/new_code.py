"""A deployment adds a fraud check. Loans that were already paid out must not get it late."""

from typing import Any

from holdfast_queue import Job, Worker


def register(worker: Worker, bank: Any) -> None:
    @worker.job("loans")
    async def loan(job: Job) -> None:
        if job.patched("fraud-check"):
            await job.step("check", lambda: bank.check(job.data))
        await job.step("pay", lambda: bank.pay(job.data))
        await job.sleep("30d")
        await job.step("collect", lambda: bank.collect(job.data))
