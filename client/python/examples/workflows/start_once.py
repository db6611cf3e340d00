"""Starts one onboarding for a customer, however often the form is submitted meanwhile."""

from typing import Any

from holdfast_queue import Client, Job, Worker


def register(worker: Worker, mail: Any) -> None:
    @worker.job("onboardings")
    async def onboarding(job: Job) -> None:
        await job.step("welcome", lambda: mail.welcome(job.data))
        await job.sleep("7d")
        await job.step("survey", lambda: mail.survey(job.data))


def start(hf: Client, customer: str) -> int:
    return hf.enqueue("onboardings", customer, dedup_key=customer, dedup_scope="done")
