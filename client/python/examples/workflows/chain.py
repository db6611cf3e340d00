"""An order calls a payment, which is a workflow itself, and then a shipment."""

from typing import Any

from holdfast_queue import Job, Worker


def register(worker: Worker, shop: Any) -> None:
    @worker.job("orders")
    async def order(job: Job) -> str:
        receipt = await job.call("payments", job.data)
        return await job.call("shipments", receipt)

    @worker.job("payments")
    async def payment(job: Job) -> str:
        hold = await job.step("authorize", lambda: shop.authorize(job.data))
        return await job.step("capture", lambda: shop.capture(hold))

    @worker.job("shipments")
    def shipment(job: Job) -> str:
        return shop.ship(job.data)
