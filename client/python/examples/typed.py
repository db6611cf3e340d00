"""A queue whose data and results have types."""

from dataclasses import dataclass
from datetime import date
from decimal import Decimal

from holdfast_queue import Client, Job, TypedQueue, Worker

hf = Client("127.0.0.1:7400")
worker = Worker(hf)


@dataclass
class Bill:
    due: date
    amount: Decimal


TAXES = TypedQueue("taxes", Bill, Decimal)  # the types of its data and its results


@worker.job(TAXES)
def add_tax(job: Job[Bill]) -> Decimal:
    return job.data.amount * Decimal("1.2")


with worker:
    total = hf.enqueue_and_wait(TAXES, Bill(date(2027, 1, 5), Decimal("9.9")))
print(repr(total))
