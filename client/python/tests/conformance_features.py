"""The roles `serve`, `plain`, `pair`, `hoard` and `drive` of tests/clients/CONTRACT.md."""

from __future__ import annotations

import asyncio
import json
import os
import subprocess
import threading
import time
from collections.abc import Iterable
from typing import Any, Callable

from conformance_abilities import Abilities

from holdfast_queue import (
    AsyncClient,
    Bury,
    Client,
    FollowUp,
    HoldfastError,
    Item,
    Job,
    Retry,
    Snooze,
    Worker,
)

IS_ASYNC = os.environ.get("ENQUEUE_FORM") == "async"
_output = threading.Lock()


def say(event: str, **facts: Any) -> None:
    with _output:
        # One write, because child processes share the pipe.
        print(json.dumps({"event": event, **facts}) + "\n", end="", flush=True)


def handle(job: Job) -> Any:
    n, kind, gate, text = (job.data[name] for name in ("n", "kind", "gate", "text"))
    say("start", n=n)
    if kind == "progress":
        job.progress(0.5, text)
    while gate and not os.path.exists(gate):
        time.sleep(0.01)
    say("end", n=n)
    if kind in ("chain", "chain_fail"):
        job.follow_up(f"{job.queue}.next", job.data, group=text)
    if kind in ("fail", "rescue", "chain_fail"):
        raise RuntimeError(text)
    if kind == "describe":
        text = f"{job.id} {job.queue} {job.attempt} {job.group} {job.attributes['note']}"
    if kind == "summary":
        text = f"{job.ended_batch.done}/{job.ended_batch.failed}/{job.ended_batch.total}"
    return {
        "bury": Bury(text),
        "snooze": Snooze("1h"),
        "retry": Retry(text, delay="1h"),
        "hold_group": Snooze(hold_group="30m"),
        "hold_queue": Snooze(hold_queue="30m"),
    }.get(kind, {"text": text})


def surround(job: Job, run: Callable[[], Any]) -> None:
    say("before", n=job.data["n"])
    if job.data["kind"] == "veto":
        raise Bury(job.data["text"])
    try:
        run()
    except RuntimeError:
        if job.data["kind"] != "rescue":
            raise
    finally:
        say("after", n=job.data["n"])


def serve(client: Client, queue: str) -> None:
    worker = Worker(client, concurrency=32, stop_timeout=120, middleware=[surround])
    worker.job(queue)(handle)
    worker.run()


def plain(client: Client, queue: str) -> None:
    worker = Worker(client)
    worker.job(queue)(handle)
    say("defaults", timeout_s=worker.handlers.of(Job(0, queue, b"")).timeout)
    worker.run()


def pair(client: Client, queue: str) -> None:
    worker = Worker(client, concurrency=2, queue_concurrency={f"{queue}.one": 1})
    worker.job(queue)(handle)
    worker.job(f"{queue}.one")(handle)
    worker.job(f"{queue}.three", concurrency=3)(handle)
    worker.run()


def hoard(client: Client, queue: str) -> None:
    worker = Worker(client, concurrency=1)

    @worker.job(queue)
    def hold(job: Job) -> None:
        held = b"h" * (20 << 20)
        say("held", n=job.data["n"])
        if job.data["kind"] == "fail":
            raise RuntimeError(f"failed with {len(held)} bytes")
        if job.data["kind"] == "snooze":
            raise Snooze("1h")
        if job.data["kind"] == "program":
            subprocess.run(["conformance-program"], check=True)
        if job.data["kind"] == "suspend":
            job.call(f"{queue}.children", job.data).result()

    worker.run()


def data_of(item: dict[str, Any]) -> Any:
    return bytes.fromhex(item["hex"]) if "hex" in item else item["data"]


def options_of(item: dict[str, Any]) -> dict[str, Any]:
    options = {name: item.get(name) for name in ("priority", "group", "dedup_key", "attributes")}
    return {**options, "delay": item["delay_ms"] / 1000} if "delay_ms" in item else options


def execute(client: Client, queue: str, op: str, **command: Any) -> dict[str, Any]:
    if op == "enqueue":
        producer = AsyncClient(client) if IS_ASYNC else client
        added = producer.enqueue_with_result(queue, data_of(command), **options_of(command))
        added = asyncio.run(added) if IS_ASYNC else added
        return {"id": added.id, "duplicate": added.duplicate}
    if op == "many":
        items = [Item(data_of(item), **options_of(item)) for item in command["items"]]
        return {"ids": client.enqueue_many(queue, items)}
    if op == "wait":
        return client.wait_for_job(
            command["id"],
            on_progress=lambda seen: say("progress", fraction=seen.fraction, text=seen.text),
        )
    if op == "call":
        return client.enqueue_and_wait(queue, command["data"])
    if op == "batch":
        with client.batch(queue, command["name"], on_end=FollowUp(queue, command["data"])) as batch:
            batch.add_many(map(data_of, command["items"]))
    elif op == "schedule":
        client.put_schedule(queue, **command)
    else:
        client.delete_schedule(queue, command["name"])
    return {}


def drive(client: Client, queue: str, lines: Iterable[str]) -> None:
    abilities = Abilities(client, queue)
    for command in map(json.loads, lines):
        op = command.pop("op")
        try:
            if hasattr(abilities, op):
                say("answer", **(getattr(abilities, op)(**command) or {}))
            else:
                say("answer", **execute(client, queue, op, **command))
        except (HoldfastError, TypeError, ValueError) as error:
            say("answer", error=str(error))
