import os

from holdfast_queue import Client, Job, Worker

nodes = os.getenv("HOLDFAST_ENDPOINT") or "127.0.0.1:7400,127.0.0.1:7401,127.0.0.1:7402"
worker = Worker(Client(nodes, token=os.getenv("HOLDFAST_TOKEN", "")))


@worker.job("mail")
def send(job: Job) -> None:
    """If the handler raises an exception, the job is retried later."""
    print("to", job.data["to"], flush=True)


worker.run()  # until SIGTERM or Ctrl-C
