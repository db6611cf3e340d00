"""If the card is declined, the wallet pays. A replay does not try the card again."""

from typing import Any

from holdfast_queue import Job, Worker


class Declined(Exception):
    """The bank has rejected a payment."""


def register(worker: Worker, shop: Any) -> None:
    @worker.job("checkouts")
    async def checkout(job: Job) -> str:
        try:
            receipt = await job.step("card", shop.charge_card)
        except Declined:
            receipt = await job.step("wallet", shop.charge_wallet)
        await job.sleep("1d")
        return await job.step("ship", lambda: shop.ship(receipt))
