"""A Work stream that breaks while it holds leases."""

import contextlib
import queue
from typing import Any

import grpc

from tests.api.contract.stubs import v1
from tests.data.features.feature import DAY
from tests.harness.wait import PATIENCE_S


def take_and_break(address: str, name: str, count: int, **fields: Any) -> tuple[bytes, list[Any]]:
    """Leases `count` jobs for a day. Returns the key of the cancelled stream, and its jobs."""
    request = v1.WorkRequest(subscribe={"queues": [name], "credits": count, **fields})
    request.subscribe.lease.FromJsonString(DAY)
    requests: queue.SimpleQueue[Any] = queue.SimpleQueue()
    requests.put(request)
    key, jobs = b"", []
    with contextlib.closing(grpc.insecure_channel(address)) as channel:
        stream = v1.HoldfastStub(channel).Work(iter(requests.get, None), timeout=PATIENCE_S)
        while len(jobs) < count:
            response = next(stream)
            key = key or response.window.stream_key
            jobs += response.jobs
        stream.cancel()
        requests.put(None)
    return key, jobs
