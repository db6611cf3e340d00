"""Connects to Holdfast's nodes, and moves to the next one after an error."""

import logging
import os
import time
from pathlib import Path

import grpc
from basic_pb2_grpc import JobQueueStub

REJECTIONS = {"ABORTED", "INVALID_ARGUMENT", "NOT_FOUND", "PERMISSION_DENIED", "UNAUTHENTICATED"}
# Without these, a worker would wait at a frozen node forever.
OPTIONS = [("grpc.keepalive_time_ms", 10_000), ("grpc.http2.max_pings_without_data", 0)]


def connect(address):
    if ca := os.getenv("QUEUE_CA"):
        tls = grpc.ssl_channel_credentials(Path(ca).read_bytes())
        return JobQueueStub(grpc.secure_channel(address, tls, OPTIONS))
    return JobQueueStub(grpc.insecure_channel(address, OPTIONS))


stubs = [connect(address) for address in os.getenv("QUEUE_NODES", "127.0.0.1:7400").split(",")]
metadata = [("authorization", f"Bearer {token}")] if (token := os.getenv("QUEUE_TOKEN")) else []


def repeat(call):
    """Runs call(stub) at one node after another, until it returns or Holdfast rejects it."""
    while True:
        try:
            return call(stubs[0])
        except grpc.RpcError as error:
            # A proxy can send these codes too, but only Holdfast adds details.
            trailers = dict(error.trailing_metadata() or ())
            if error.code().name in REJECTIONS and "grpc-status-details-bin" in trailers:
                raise
            logging.warning("trying the next node after %s: %s", error.code(), error.details())
            stubs.append(stubs.pop(0))
            time.sleep(1)


def call(method, request):
    """Repeats Enqueue, Delete or Fail until Holdfast responds."""
    return repeat(lambda stub: getattr(stub, method)(request, timeout=15, metadata=metadata))
