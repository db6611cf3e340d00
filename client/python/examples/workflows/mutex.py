"""Each database has one migration at a time, even while that migration waits."""

from typing import Any

from holdfast_queue import Client, Job, Worker


def register(worker: Worker, databases: Any) -> None:
    @worker.job("migrations")
    async def migration(job: Job) -> None:
        await job.step("expand", lambda: databases.expand(job.data))
        await job.sleep("1d")
        await job.step("contract", lambda: databases.contract(job.data))


def set_up(hf: Client) -> None:
    hf.update_queue("migrations", group_max_reserved=1, group_failure="wait")


def migrate(hf: Client, database: str, change: str) -> None:
    hf.enqueue("migrations", change, group=database)
