"""Calls that outlast a change of leaders."""

import itertools
import uuid
from collections.abc import Iterable
from typing import Any

import grpc

from tests.api.contract.nodes import Node
from tests.api.contract.stubs import v1
from tests.harness.wait import PATIENCE_S, Failed, wait_until

HOUR = {"seconds": 3600}
DAY_S = 86_400
REPLACING = {"dedup_key": "k", "dedup_scope": v1.DEDUP_SCOPE_DONE,
             "on_repeat": v1.ON_REPEAT_REPLACE}


class Caller:
    """Sends each call to the nodes in turn, under one request id, until one of them answers."""

    def __init__(self, nodes: Iterable[Node]) -> None:
        self.nodes = list(nodes)

    def call(self, method: str, **fields: Any) -> Any:
        """Fails if an item of the answer has an error."""
        request = getattr(v1, method + "Request")(**fields)
        if hasattr(request, "request_id") and not request.request_id:
            request.request_id = uuid.uuid4().hex
        turns = itertools.cycle(self.nodes)
        (answer,) = wait_until(
            lambda: [getattr(next(turns).stubs[0], method)(request, timeout=PATIENCE_S)],
            method, ignore=grpc.RpcError)
        if any(item.error.code for item in getattr(answer, "results", [])):
            raise Failed(f"{method}: {answer}")
        return answer

    def ask(self, *words: object) -> Any:
        """Runs a command, and returns its JSON."""
        endpoints = ",".join(node.address for node in self.nodes)
        return self.nodes[0].ask("--endpoint", endpoints, f"--timeout={PATIENCE_S}s", *words)

    def add(self, queue: str, **spec: Any) -> int:
        return int(self.call("Enqueue", queue=queue, jobs=[spec]).results[0].job_id)

    def take(self, queue: str) -> Any:
        return wait_until(lambda: self.call("Reserve", queues=[queue], lease=HOUR,
                                            wait={"seconds": 1}).jobs)[0]

    def lease(self, queue: str, **spec: Any) -> Any:
        self.add(queue, **spec)
        return self.take(queue).lease

    def peek(self, job_id: int) -> Any:
        return self.call("Peek", job_id=job_id, with_finished=True).job

    def jobs(self, queue: str, state: int) -> list[Any]:
        pages = [self.call("ListJobs", queue=queue, state=state, view=v1.JOB_VIEW_FULL)]
        while token := pages[-1].next_page_token:
            pages.append(self.call("ListJobs", queue=queue, state=state, view=v1.JOB_VIEW_FULL,
                                   page_token=token))
        return [job for page in pages for job in page.jobs]


def begin_wait(node: Node, job_id: int) -> Any:
    """Returns the future of a wait that the node has accepted."""
    def attempt() -> list[Any]:
        send = node.stubs[0].WaitForJob
        waiting = send.future(v1.WaitForJobRequest(job_id=job_id, wait=HOUR), timeout=PATIENCE_S)
        # This one follows it on their connection.
        send(v1.WaitForJobRequest(job_id=job_id), timeout=PATIENCE_S)
        return [] if waiting.done() else [waiting]

    return wait_until(attempt, ignore=grpc.RpcError)[0]


def lead(node: Node, number: int, shard: int = 0) -> None:
    """Makes the node, whose id is `number`, the leader of the shard."""
    def leads() -> bool:
        node.cli("cluster", "transfer", number, "--shard", shard, codes=range(256))
        return bool(node.stubs[1].ListReplicas(v1.ListReplicasRequest()).replicas[shard].leading)

    node.wait_until(leads, ignore=grpc.RpcError)
