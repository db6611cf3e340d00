"""Runs the generated workflows of tests/clients/workflows: interpreter.py ENDPOINT QUEUE

With INTERPRETER_FORM=sync, the handler is a `def`, and its branches are threads. The library of
0.3.0 can run it too, as long as a workflow has only the operations of that version.
"""

from __future__ import annotations

import asyncio
import contextlib
import os
import pathlib
import random
import sys
import time
import traceback
import types
from collections import Counter
from collections.abc import Coroutine
from concurrent.futures import ThreadPoolExecutor
from typing import Any

from holdfast_queue import Bury, ChildFailed, Client, Job, Worker

IS_SYNC = os.environ.get("INTERPRETER_FORM") == "sync"
HOUR = 3600
Op = dict[str, Any]
counts: Counter[tuple[str, str]] = Counter()


class Declined(Exception):
    pass


def without_loop(work: Coroutine[Any, Any, str]) -> str:
    """In the sync form, no coroutine ever yields."""
    try:
        work.send(None)
    except StopIteration as end:
        return end.value
    raise AssertionError("a `def` handler has awaited something")


async def outcome(returned: Any) -> Any:
    return returned if IS_SYNC else await returned


def options(op: Op) -> dict[str, Any]:
    given = {key: op[key] for key in ("concurrency", "attempts") if key in op}
    return given | ({"timeout": op["timeout"] * HOUR} if "timeout" in op else {})


async def winner_of(tasks: list[asyncio.Task[Any]]) -> int:
    done, _ = await asyncio.wait(tasks, return_when=asyncio.FIRST_COMPLETED)
    return min(map(tasks.index, done))


class Interpreter:
    """One run of a handler. A method op_NAME returns the new `last`, or None to keep it."""

    def __init__(self, job: Job) -> None:
        self.job, self.id = job, job.data["id"]
        self.handles: dict[str, Any] = {}
        self.version = random.choice(pathlib.Path(os.environ["INTERPRETER_VERSIONS"]).read_text())

    async def run(self, ops: list[Op], last: str) -> str:
        for op in ops:
            value = await getattr(self, f"op_{op['op']}")(op, last)
            last = last if value is None else value
        return last

    def count(self, name: str) -> int:
        counts[self.id, name] += 1
        return counts[self.id, name]

    def effect(self, op: Op, last: str) -> str:
        os.write(1, f"{self.id} {op['name']} {last}\n".encode())
        if self.count(op["name"]) <= op.get("fails", 0):
            error = Declined(op["name"])
            if "status" in op:
                error.response = types.SimpleNamespace(status_code=op["status"], text="empty")
            raise error
        return f"{op['name']}({last})"

    def start(self, op: Op, last: str) -> Any:
        job, path = self.job, f"{self.id}/{op['name']}"
        name = None if op.get("unnamed") else op["name"]
        if op["op"] == "timer":
            return job.timer(op["hours"] * HOUR, name=name)
        if op["op"] == "receive":
            return job.receive(op["message"], **options(op))
        if op["op"] == "call":
            data = {"id": path, "last": last, "body": op["body"]}
            return job.call(job.queue, data, name=name, **options(op))
        bodies = enumerate(op["bodies"])
        items = [{"id": f"{path}.{i}", "last": last, "body": body} for i, body in bodies]
        return job.map(job.queue, items, name=name, **options(op))

    async def value_of(self, handle: Any) -> str:
        value = handle.result() if IS_SYNC else await handle
        if isinstance(value, list):
            return "+".join(value)
        return "fired" if value is None else value

    async def op_call(self, op: Op, last: str) -> str:
        return await self.value_of(self.start(op, last))

    op_map = op_timer = op_receive = op_call

    async def op_start(self, op: Op, last: str) -> None:
        self.handles[op["source"]["name"]] = self.start(op["source"], last)

    async def op_await(self, op: Op, last: str) -> str:
        return await self.value_of(self.handles[op["handle"]])

    async def op_step(self, op: Op, last: str) -> str:
        async def cancelled() -> str:
            client.cancel_job(self.job.id)
            end = time.monotonic() + 0.05
            while (left := end - time.monotonic()) > 0:
                with contextlib.suppress(BaseException):
                    await outcome((time.sleep if IS_SYNC else asyncio.sleep)(left))
            return self.effect(op, last)

        def work() -> Any:
            if not op.get("cancels"):
                return self.effect(op, last)
            return without_loop(cancelled()) if IS_SYNC else cancelled()

        return await outcome(self.job.step(op["name"], work, **options(op)))

    async def op_patched(self, op: Op, last: str) -> str:
        is_new = self.job.patched(op["name"]) if self.version == "2" else self.version == "3"
        return await self.run(op["then" if is_new else "else"], last)

    async def op_on_abort(self, op: Op, last: str) -> None:
        data = {"id": f"{self.id}/cleanup", "last": last, "body": op["body"]}
        self.job.on_abort(self.job.queue, data)

    async def op_sleep(self, op: Op, last: str) -> None:
        name = None if op.get("unnamed") else op["name"]
        await outcome(self.job.sleep(op["hours"] * HOUR, name=name))

    async def op_try(self, op: Op, last: str) -> str:
        try:
            return await self.run(op["body"], last)
        except Declined as error:
            caught = f"declined:{error}"
            if op.get("reads") == "log":
                traceback.format_exc(), repr(error), repr(vars(error))
            elif "reads" in op:
                is_status = op["reads"] == "status"
                caught += f":{error.response.status_code if is_status else error.response.text}"
        except TimeoutError:
            caught = "timeout"
        except ChildFailed as error:
            caught = "timeout" if error.outcome == "timeout" else f"child:{error.outcome}"
        return await self.run(op["catch"], caught)

    async def op_if(self, op: Op, last: str) -> str:
        return await self.run(op["then" if last == op["equals"] else "else"], last)

    async def op_all(self, op: Op, last: str) -> str:
        branches = [self.run(branch, last) for branch in op["branches"]]
        if not IS_SYNC:
            return "+".join(await asyncio.gather(*branches))
        with ThreadPoolExecutor(len(branches)) as pool:
            futures = [pool.submit(without_loop, branch) for branch in branches]
        return "+".join(future.result() for future in futures)

    async def op_bury(self, op: Op, last: str) -> None:
        if "name" not in op or self.count(op["name"]) == 1:
            raise Bury("buried")

    async def op_crash(self, op: Op, last: str) -> None:
        if self.count(op["name"]) == 1:
            raise RuntimeError("crashed")

    async def op_first(self, op: Op, last: str) -> str:
        handles = [self.handles[key] for key in op["handles"]]
        winner = await outcome(self.job.first(*handles, name=op["name"]))
        return op["handles"][handles.index(winner)]

    async def op_cancel(self, op: Op, last: str) -> None:
        self.handles[op["handle"]].cancel()

    async def op_restart(self, op: Op, last: str) -> None:
        self.job.restart({"id": self.id, "last": last, "body": op["body"]})

    async def op_any(self, op: Op, last: str) -> str:
        tasks = [asyncio.ensure_future(self.handles[key]) for key in op["handles"]]
        return op["handles"][await winner_of(tasks)]

    async def op_race(self, op: Op, last: str) -> str:
        tasks = [asyncio.create_task(self.run(branch, last)) for branch in op["branches"]]
        value = await self.run(op["then"], str(await winner_of(tasks)))
        await asyncio.gather(*tasks)
        return value

    async def op_duel(self, op: Op, last: str) -> str:
        gate = asyncio.Event()

        async def work(name: str) -> str:
            if name != op["names"][op["fast"]]:
                await gate.wait()
            return self.effect({"name": name}, last)

        steps = [self.job.step(name, lambda name=name: work(name)) for name in op["names"]]
        tasks = [asyncio.create_task(step) for step in steps]
        winner = await winner_of(tasks)
        gate.set()
        await asyncio.gather(*tasks)
        return op["names"][winner]


async def handle_async(job: Job) -> str:
    return await Interpreter(job).run(job.data["body"], job.data["last"])


def handle(job: Job) -> str:
    return without_loop(handle_async(job))


if __name__ == "__main__":
    client = Client(sys.argv[1])
    worker = Worker(client, concurrency=16)
    worker.job(sys.argv[2])(handle if IS_SYNC else handle_async)
    worker.run()
