"""Bills every 30 days until the customer cancels. Each restart drops the month's steps."""

from typing import Any

from holdfast_queue import Job, Worker


def register(worker: Worker, bank: Any) -> None:
    @worker.job("subscriptions")
    async def subscription(job: Job) -> int:
        month = job.data
        await job.step("charge", lambda: bank.charge(job.step_key("charge")))
        cancel = job.receive("cancel")
        if await job.first(cancel, job.timer("30d")) is not cancel:
            job.restart(month + 1)
        return month
