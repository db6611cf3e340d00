"""Books a trip. If a booking fails, it undoes the earlier ones, and the job is buried."""

from typing import Any

from holdfast_queue import Job, Worker


def register(worker: Worker, agency: Any) -> None:
    @worker.job("trips")
    async def trip(job: Job) -> None:
        flight = await job.step("flight", agency.book_flight)
        try:
            await job.step("hotel", agency.book_hotel)
        except Exception:
            await job.step("undo-flight", lambda: agency.cancel(flight))
            raise
