"""An expense waits up to three days for a manager's decision."""

from typing import Any

from holdfast_queue import Client, Job, ReceiveTimeout, Worker


def register(worker: Worker, mail: Any) -> None:
    @worker.job("expenses")
    async def expense(job: Job) -> str:
        await job.step("ask", lambda: mail.ask(job.id))
        try:
            return await job.receive("decision", timeout="3d")
        except ReceiveTimeout:
            return "no answer"


def decide(hf: Client, expense: int, decision: str) -> None:
    hf.send(expense, name="decision", data=decision)
