"""A web page shows the stage at which a delivery waits."""

from holdfast_queue import Client, Job, Worker


def register(worker: Worker) -> None:
    @worker.job("deliveries")
    async def delivery(job: Job) -> None:
        job.progress(text="unpaid")
        await job.receive("paid")
        job.progress(text="packing")
        await job.receive("packed")
        job.progress(text="shipped")
        await job.sleep("7d")


def status(hf: Client, delivery: int) -> str:
    progress = hf.get_job(delivery).progress
    return "new" if progress is None else progress.text
