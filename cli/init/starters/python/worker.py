import os
from pathlib import Path

from holdfast_queue import Client, Job, Worker

nodes = os.getenv("HOLDFAST_ENDPOINT") or "127.0.0.1:7400"
files = {name: os.getenv(f"HOLDFAST_{name.upper()}") for name in ("ca", "cert", "key")}
pems = {name: Path(file).read_bytes() for name, file in files.items() if file}
use_tls = os.getenv("HOLDFAST_USE_TLS", "").lower() not in ("", "0", "false", "no", "off")
worker = Worker(Client(nodes, tls=pems or use_tls, token=os.getenv("HOLDFAST_TOKEN", "")))


@worker.job("mail")
def send(job: Job) -> None:
    """If the handler raises an exception, the job is retried later."""
    print("to", job.data["to"], flush=True)


worker.run()  # until SIGTERM or Ctrl-C
