"""Handles jobs until SIGTERM: worker.py QUEUE..."""

import os
import signal
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from socket import gethostbyname
from threading import Event, Thread

import grpc
from basic_pb2 import DeleteRequest, FailRequest, ReserveRequest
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
reserve = ReserveRequest(queues=sys.argv[1:], slots=int(os.getenv("QUEUE_SLOTS", "1")))
queue, held, stop = JobQueueStub(channel), set(), Event()


def handle(job):  # Put your work here. It may block, and an exception fails the job.
    print(f"started {job.id}\n", end="", flush=True)
    time.sleep(int(job.body))
    print(f"finished {job.id}\n", end="", flush=True)


def is_final(error):  # A proxy can send these codes too, but only Holdfast adds details.
    trailers = dict(error.trailing_metadata() or ())
    final = error.code().name in FINAL and "grpc-status-details-bin" in trailers
    print("rejected:" if final else "trying again after", error.details(), file=sys.stderr)
    return final


def run(job):
    try:
        handle(job)
        settle, request = queue.Delete, DeleteRequest(lease=job.lease)
    except Exception as error:
        settle, request = queue.Fail, FailRequest(lease=job.lease, error=repr(error))
    request.last = stop.is_set()
    while (error := settle.future(request, 15, metadata).exception()) and not is_final(error):
        time.sleep(1)
    held.remove(job.lease)


def cancel_at_stop(call):
    # Without a name, as below feature level 10, the call must stay open to keep its jobs.
    while call.is_active() and not (stop.is_set() and (reserve.previous_call or not held)):
        time.sleep(0.1)
    call.cancel()


signal.signal(signal.SIGTERM, lambda *_: stop.set())
with ThreadPoolExecutor(reserve.slots) as pool:  # Its end waits for the handlers.
    while not (stopping := stop.is_set()) or reserve.previous_call:
        reserve.leases[:], reserve.stopping = list(held), stopping
        try:
            for number, response in enumerate(call := queue.Reserve(reserve, metadata=metadata)):
                reserve.previous_call = response.call
                for job in response.jobs:
                    held.add(job.lease)
                    pool.submit(run, job)
                if number == 0 and not stopping:  # An earlier cancel would lose the call's name.
                    Thread(target=cancel_at_stop, args=[call], daemon=True).start()
            break
        except grpc.RpcError as error:
            if not call.cancelled() and is_final(error):
                raise
            if stopping and not held:
                break
            time.sleep(0 if call.cancelled() else 1)
