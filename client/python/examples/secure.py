"""Takes a job through its life with TLS and a token."""

import os
from pathlib import Path

from holdfast_queue import Client

hf = Client(
    os.environ["HOLDFAST_ENDPOINT"],
    tls={"ca": Path(os.environ["HOLDFAST_CA"]).read_bytes()},
    token=os.environ["HOLDFAST_TOKEN"],
)
hf.enqueue("mail", {"to": "anna"})

(job,) = hf.reserve("mail")
hf.delete(job)
print("to", job.data["to"])
