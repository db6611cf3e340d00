"""A backlog of slow videos does not delay the mail."""

import time

from holdfast_queue import Client, Worker

hf = Client("127.0.0.1:7400")
hf.enqueue_many("video", [{"seconds": 0.5}] * 100)
hf.enqueue("mail", {"to": "anna"})

worker = Worker(hf, concurrency=8)


@worker.job("video", concurrency=2)
def transcode(job):
    time.sleep(job.data["seconds"])


@worker.job("mail")
def send(job):
    print("to", job.data["to"])


worker.run()
