"""A customer's first item starts a cart. After two idle days, it sends a reminder and empties."""

from typing import Any

from holdfast_queue import Client, Item, Job, ReceiveTimeout, Worker


def register(worker: Worker, mail: Any) -> None:
    @worker.job("carts")
    async def cart(job: Job) -> None:
        items = [await job.receive("add")]
        try:
            while True:
                items.append(await job.receive("add", timeout="2d"))
        except ReceiveTimeout:
            await job.step("remind", lambda: mail.remind(job.data, items))
        # A return would drop an item that arrives during the reminder. A restart keeps it.
        job.restart(job.data)


def add(hf: Client, user: str, item: str) -> int:
    return hf.send(queue="carts", dedup_key=user, name="add", data=item, or_enqueue=Item(user))
