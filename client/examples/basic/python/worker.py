"""Handles jobs until SIGTERM: worker.py QUEUE"""

import logging
import signal
import sys
import threading
import time

import grpc
import nodes
from basic_pb2 import DeleteRequest, FailRequest, ReserveRequest

stopping = threading.Event()


def handle(job):
    """Put your work here. It may block, and an exception fails the job."""
    print("started", job.id, flush=True)
    time.sleep(int(job.body))
    print("finished", job.id, flush=True)


def settle(method, request):
    request.last = stopping.is_set()  # A stopping worker gets no further job.
    try:
        nodes.call(method, request)
    except grpc.RpcError as error:
        if error.code() != grpc.StatusCode.ABORTED:
            raise
        logging.warning("too late: %s", error.details())


def work(stub):
    for response in stub.Reserve(ReserveRequest(queues=sys.argv[1:]), metadata=nodes.metadata):
        for job in response.jobs:
            idle = signal.signal(signal.SIGTERM, lambda *_: stopping.set())  # Finish this job.
            try:
                handle(job)
            except Exception as error:
                settle("Fail", FailRequest(lease=job.lease, error=repr(error)))
            else:
                settle("Delete", DeleteRequest(lease=job.lease))
            signal.signal(signal.SIGTERM, idle)
            if stopping.is_set():
                return


signal.signal(signal.SIGTERM, lambda *_: sys.exit())  # An idle worker exits at once.
nodes.repeat(work)
