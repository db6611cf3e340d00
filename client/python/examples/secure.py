"""Takes a job through its life with TLS and a token."""

import os
from pathlib import Path

from holdfast_queue import Client

ca = os.getenv("HOLDFAST_CA")
hf = Client(
    os.environ["HOLDFAST_ENDPOINT"],
    tls={"ca": Path(ca).read_bytes()} if ca else True,  # True: the system's certificates
    token=os.environ["HOLDFAST_TOKEN"],
)
hf.enqueue("mail", {"to": "anna"})

(job,) = hf.reserve("mail")
hf.delete(job)
print("to", job.data["to"])
