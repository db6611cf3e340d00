"""A payment's webhook may arrive before the order waits for it, and may arrive twice."""

from typing import Any

from holdfast_queue import Client, Job, Worker


def register(worker: Worker, provider: Any) -> None:
    @worker.job("invoices")
    async def invoice(job: Job) -> int:
        await job.step("request", lambda: provider.request(job.id))
        paid = 0
        while paid < job.data:
            paid += await job.receive("paid")
        return paid


def webhook(hf: Client, invoice: int, event_id: str, amount: int) -> None:
    hf.send(invoice, name="paid", data=amount, message_id=event_id)
