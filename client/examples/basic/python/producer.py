"""Adds a job for each body: producer.py QUEUE BODY..."""

import sys
import uuid

import nodes
from basic_pb2 import EnqueueRequest

queue, *bodies = sys.argv[1:]
for body in bodies:
    # With this key, a repeat adds no second job.
    request = EnqueueRequest(queue=queue, body=body.encode(), dedup_key=str(uuid.uuid4()))
    print("added", nodes.call("Enqueue", request).id, flush=True)
