"""The role `warn` of tests/clients/CONTRACT.md."""

from __future__ import annotations

import json
import queue
from collections.abc import Iterable
from typing import Any

from conformance_features import say

from holdfast_queue import Client, Event, HoldfastError, Job, Worker


def _complete_one(client: Client, line: dict[str, Any]) -> None:
    events: queue.SimpleQueue[Event] = queue.SimpleQueue()
    worker = Worker(client, max_attempts=line.get("max_attempts") or None, on_event=events.put)

    @worker.job(line["queue"])
    def handle(job: Job) -> None:
        if line.get("follow_up"):
            job.follow_up(line["follow_up"], job.data)

    with worker:
        while events.get().kind not in ("done", "refused"):
            pass
    if error := worker.status().error:
        raise error


def warn(client: Client, lines: Iterable[str]) -> None:
    for line in map(json.loads, lines):
        try:
            if line.get("work"):
                _complete_one(client, line)
            else:
                delay, ttl = (line.get(name, 0) / 1000 or None for name in ("delay_ms", "ttl_ms"))
                client.enqueue(line["queue"], line, delay=delay, ttl=ttl)
        except HoldfastError as error:
            say("rejected", n=line["n"], reason=error.reason, message=str(error))
        else:
            say("done" if line.get("work") else "added", n=line["n"])
