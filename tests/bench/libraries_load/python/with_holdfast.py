"""Holdfast's producer and worker, on threads."""

import holdfast_queue
import load

hf = holdfast_queue.Client.from_environment()


def left(queue: str) -> int:
    counts = hf.get_queue(queue).counts
    return counts.ready + counts.delayed + counts.reserved + counts.buried


if load.QUEUE:
    worker = holdfast_queue.Worker(hf, **load.worker_options())
    worker.job(load.QUEUE)(lambda job: load.ran(job.data))
    worker.run()
else:
    load.produce(load.on_threads(hf.enqueue), hf.enqueue_many, left)
