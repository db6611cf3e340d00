"""Takes a job through its life with TLS and a token."""

from holdfast_queue import Client

hf = Client.from_environment()
hf.enqueue("mail", {"to": "anna"})

(job,) = hf.reserve("mail")
hf.delete(job)
print("to", job.data["to"])
