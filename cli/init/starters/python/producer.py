import os
import sys

from holdfast_queue import Client

nodes = os.getenv("HOLDFAST_ENDPOINT") or "127.0.0.1:7400,127.0.0.1:7401,127.0.0.1:7402"
with Client(nodes, token=os.getenv("HOLDFAST_TOKEN", "")) as hf:
    print("added job", hf.enqueue("mail", {"to": sys.argv[1] if len(sys.argv) > 1 else "anna"}))
