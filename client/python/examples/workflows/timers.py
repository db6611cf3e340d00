"""Sends tips 1, 3 and 7 days after a sign-up."""

import asyncio
from typing import Any

from holdfast_queue import Job, Worker


def register(worker: Worker, mail: Any) -> None:
    @worker.job("sign-ups")
    async def sign_up(job: Job) -> None:
        async def tip(days: int) -> None:
            await job.sleep(f"{days}d", name=f"wait-{days}")
            await job.step(f"tip-{days}", lambda: mail.tip(days))

        await asyncio.gather(tip(1), tip(3), tip(7))
