"""Adds a job for each body: producer.py QUEUE BODY..."""

import os
import sys
import time
import uuid
from socket import gethostbyname

import grpc
from basic_pb2 import EnqueueRequest
from basic_pb2_grpc import JobQueueStub

FINAL = {"ABORTED", "INVALID_ARGUMENT", "NOT_FOUND", "PERMISSION_DENIED", "UNAUTHENTICATED"}
CONFIG = """{"loadBalancingConfig": [{"round_robin": {}}], "healthCheckConfig": {"serviceName": ""},
  "methodConfig": [{"name": [{}], "retryPolicy": {"maxAttempts": 5, "initialBackoff": "0.2s",
    "maxBackoff": "1s", "backoffMultiplier": 2, "retryableStatusCodes": ["UNAVAILABLE"]}}]}"""
options = [("grpc.service_config", CONFIG), ("grpc.max_receive_message_length", -1),
           ("grpc.keepalive_time_ms", 10_000), ("grpc.http2.max_pings_without_data", 0),
           ("grpc.max_reconnect_backoff_ms", 5000)]
if "," in (nodes := os.getenv("QUEUE_NODES", "127.0.0.1:7400")):  # A list needs IP addresses.
    pairs = [node.split(":") for node in nodes.split(",")]
    nodes = "ipv4:" + ",".join(f"{gethostbyname(host)}:{port}" for host, port in pairs)
    options.append(("grpc.default_authority", "localhost"))  # It is in every node's certificate.
tls = (ca := os.getenv("QUEUE_CA")) and grpc.ssl_channel_credentials(open(ca, "rb").read())
channel = grpc.secure_channel(nodes, tls, options) if tls else grpc.insecure_channel(nodes, options)
metadata = [("authorization", f"Bearer {token}")] if (token := os.getenv("QUEUE_TOKEN")) else []
queue = JobQueueStub(channel)


def enqueue(request):
    while True:  # gRPC gives up after five attempts.
        try:
            return queue.Enqueue(request, timeout=15, metadata=metadata, wait_for_ready=True)
        except grpc.RpcError as error:
            # A proxy can send these codes too, but only Holdfast adds details.
            trailers = dict(error.trailing_metadata() or ())
            if error.code().name in FINAL and "grpc-status-details-bin" in trailers:
                raise
            print("trying again after", error.details(), file=sys.stderr)
            time.sleep(1)


name, *bodies = sys.argv[1:]
for body in bodies:
    # With this key, a repeat adds no second job.
    response = enqueue(EnqueueRequest(queue=name, body=body.encode(), dedup_key=str(uuid.uuid4())))
    print("added", response.id, flush=True)
