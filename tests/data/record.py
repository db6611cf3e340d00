"""Makes the recorded data directories of one feature level, with the binary of its release.

    tests/data/record.py HOLDFAST FOLDER

tools/record-data builds the release and runs this.
"""

import functools
import pathlib
import shutil
import signal
import sys
import tempfile
import threading
from typing import Any

import grpc

from tests.api.contract.stubs import v1
from tests.data.beanstalk import drop_in
from tests.data.record_features import (
    record_backlog,
    record_features,
    record_placed,
    record_secured,
    record_standbys,
)
from tests.data.recording import (
    CALL_S,
    Node,
    address_of,
    jobs_of,
    options_of,
    pack,
    replicas_are_equal,
    write_json,
)
from tests.harness.wait import wait_until

SHARDS = "4"
YEARS = 3000 * 86400
BUSY_DELETES = 100


def span(seconds: float) -> Any:
    duration = v1.JobSpec().lease
    duration.FromMicroseconds(int(seconds * 1e6))
    return duration


# --- A cluster with something of everything.


def fill(nodes: list[Node]) -> None:
    """Jobs of every state, queues with every option, remembered requests, dedup keys, sessions."""
    first, second = nodes[0].jobs, nodes[1].jobs
    queue = v1.Queue(
        name="orders",
        default_lease=span(90),
        retry_policy=v1.RetryPolicy(max_attempts=3, backoff_min=span(1), backoff_max=span(60)),
        ttl=span(YEARS),
        expiry_action=v1.EXPIRY_ACTION_DELETE,
        max_jobs=5000,
        max_bytes=1 << 30,
        max_reserved=50,
        dedup_window=span(30 * 86400),
    )
    paths = "default_lease retry_policy ttl expiry_action max_jobs max_bytes max_reserved"
    update = v1.UpdateQueueRequest(queue=queue)
    update.update_mask.paths.extend(paths.split() + ["dedup_window"])
    first.UpdateQueue(update, timeout=CALL_S)

    specs = [
        v1.JobSpec(
            body=f"order {i}".encode(),
            priority=1000 + i % 7,
            attributes={"Kind": "héllo", "number": str(i)},
            dedup_key=f"order-{i}",
        )
        for i in range(40)
    ]
    specs += [v1.JobSpec(body=b"later", delay=span(YEARS)), v1.JobSpec(body=b"soon", delay=span(5))]
    specs += [v1.JobSpec(body=bytes(range(256)) * 300), v1.JobSpec(body=b"", buried=True)]
    for i, client in enumerate([first, second] * 4):
        name = f"tube-{i}" if i else "orders"
        request = v1.EnqueueRequest(
            queue=name, jobs=specs, request_id=f"filled-{i}", request_id_lifetime=span(300)
        )
        client.Enqueue(request, timeout=CALL_S)
        leases = [
            v1.Lease(job_id=job.id, token=job.lease.token)
            for job in client.Reserve(
                v1.ReserveRequest(queues=[name], max_jobs=12, lease=span(7200)), timeout=CALL_S
            ).jobs
        ]
        client.Delete(v1.DeleteRequest(leases=leases[:3], request_id=f"d{i}"), timeout=CALL_S)
        client.Bury(v1.BuryRequest(leases=leases[3:6]), timeout=CALL_S)
        failed = v1.ReleaseRequest(leases=leases[6:8], mode=v1.RELEASE_MODE_FAIL)
        client.Release(failed, timeout=CALL_S)
        client.Release(v1.ReleaseRequest(leases=leases[8:9], delay=span(YEARS)), timeout=CALL_S)
    first.PauseQueue(v1.PauseQueueRequest(queue="tube-1"), timeout=CALL_S)
    first.PurgeQueue(v1.PurgeQueueRequest(queue="tube-2"), timeout=CALL_S)
    second.DeleteQueue(v1.DeleteQueueRequest(name="tube-3"), timeout=CALL_S)


def cut_a_log(nodes: list[Node], start: Any) -> None:
    """A leader logs what nobody else gets, ends, and takes it back when it returns."""
    lost, others = nodes[0], nodes[1:]
    transfer = v1.TransferLeadershipRequest(node_id=lost.number)
    lost.cluster.TransferLeadership(transfer, timeout=CALL_S)
    wait_until(
        lambda: any(
            r.leading
            for r in lost.admin.ListReplicas(v1.ListReplicasRequest(), timeout=CALL_S).replicas
        ),
        f"node {lost.number} to lead",
    )
    for node in others:
        node.signal(signal.SIGSTOP)
    for i in range(20):
        request = v1.EnqueueRequest(queue=f"cut-{i}", jobs=[v1.JobSpec(body=b"never acknowledged")])
        try:
            lost.jobs.Enqueue(request, timeout=0.05)
        except grpc.RpcError:
            continue
        raise RuntimeError("a job was acknowledged without a majority")
    lost.close()
    for node in others:
        node.signal(signal.SIGCONT)
    for i in range(20):
        request = v1.EnqueueRequest(queue=f"cut-{i}", jobs=[v1.JobSpec(body=b"acknowledged")])
        enqueue = functools.partial(others[i % 2].jobs.Enqueue, request, timeout=CALL_S)
        wait_until(enqueue, "a new leader", ignore=grpc.RpcError)
    nodes[0] = start(lost.number)
    nodes[0].wait_ready()


def record_cluster(binary: str, data: pathlib.Path, out: pathlib.Path) -> None:
    initial = ",".join(f"{i}={address_of(i)}" for i in (1, 2, 3))

    def start(number: int, *flags: str) -> Node:
        return Node(binary, data, number, "--shards", SHARDS, *flags)

    nodes = [start(i, "--initial-cluster", initial) for i in (1, 2, 3)]
    try:
        for node in nodes:
            node.wait_ready()
        first = nodes[0].cluster
        first.AddMember(v1.AddMemberRequest(node_id=4, address=address_of(4)), timeout=CALL_S)
        nodes.append(start(4, "--join", address_of(1)))
        nodes[3].wait_ready()
        first.RemoveMember(v1.RemoveMemberRequest(node_id=3), timeout=CALL_S)
        nodes[2].wait()
        nodes.pop(2).close()
        fill(nodes)
        cut_a_log(nodes, start)
        wait_until(lambda: replicas_are_equal(nodes), "equal replicas")
        write_json(
            out / "cluster.json", {"jobs": jobs_of(nodes[0]), "options": options_of(nodes[0])}
        )
        for node in nodes:
            node.stop()
    finally:
        for node in nodes:
            node.close()
    pack(data, ["1", "2", "4"], out / "cluster.tar.xz")


# --- A node that is killed while clients are busy.


def record_killed(binary: str, data: pathlib.Path, out: pathlib.Path) -> None:
    node = Node(binary, data, 1, "--shards", SHARDS)
    added: dict[int, str] = {}
    deleted: list[int] = []
    open_ended: set[int] = set()  # a delete without an answer

    def add() -> None:
        for i in range(100_000):
            bodies = [f"killed {i} {j}" for j in range(5)]
            request = v1.EnqueueRequest(
                queue=f"busy-{i % 9}", jobs=[v1.JobSpec(body=body.encode()) for body in bodies]
            )
            try:
                results = node.jobs.Enqueue(request, timeout=CALL_S).results
            except grpc.RpcError:
                return
            added.update(zip((r.job_id for r in results), bodies, strict=True))

    def work() -> None:
        for i in range(100_000):
            request = v1.ReserveRequest(queues=[f"busy-{i % 9}"], max_jobs=3)
            try:
                jobs = node.jobs.Reserve(request, timeout=CALL_S).jobs
                leases = [v1.Lease(job_id=job.id, token=job.lease.token) for job in jobs[:2]]
                if not leases:
                    continue
                ids = {lease.job_id for lease in leases}
                open_ended.update(ids)
                node.jobs.Delete(v1.DeleteRequest(leases=leases), timeout=CALL_S)
            except grpc.RpcError:
                return
            open_ended.difference_update(ids)
            deleted.extend(ids)

    try:
        node.wait_ready()
        clients = [threading.Thread(target=target) for target in (add, add, work)]
        for client in clients:
            client.start()
        wait_until(lambda: len(deleted) >= BUSY_DELETES, "the clients to be busy")
    finally:
        node.kill()
    for client in clients:
        client.join()
    node.close()
    # A deleted job may have been added by a call whose answer is lost: it is in neither.
    must_have = {job: body for job, body in added.items() if job not in open_ended}
    for job in deleted:
        must_have.pop(job, None)
    write_json(out / "killed.json", {"jobs": must_have, "deleted": sorted(deleted)})
    pack(data, ["1"], out / "killed.tar.xz")


# --- In the place of beanstalkd.


def record_beanstalkd(binary: str, data: pathlib.Path, out: pathlib.Path) -> None:
    with drop_in(binary, data / "binlog") as client:
        states = ("ready", "buried", "reserved")
        ids = {state: client.put(state, state.encode()) for state in states}
        ids["delayed"] = client.put("delayed", b"delayed", delay=YEARS)
        client.reserve("buried")
        client.ask(f"bury {ids['buried']} 7")
        client.reserve("reserved")
    write_json(out / "beanstalkd.json", ids)
    pack(data, ["binlog"], out / "beanstalkd.tar.xz")


def main() -> None:
    if len(sys.argv) != 3:
        sys.exit(__doc__)
    binary, out = sys.argv[1], pathlib.Path(sys.argv[2])
    if out.exists():
        sys.exit(f"{out} exists, and the recording of a released level never changes")
    records = (record_features, record_backlog, record_placed, record_standbys, record_secured,
               record_cluster, record_killed, record_beanstalkd)
    with tempfile.TemporaryDirectory(prefix="holdfast-recording-") as recording:
        for record in records:
            with tempfile.TemporaryDirectory(prefix="holdfast-record-") as data:
                record(binary, pathlib.Path(data), pathlib.Path(recording))
                print(record.__name__, "done", flush=True)
        shutil.copytree(recording, out)


if __name__ == "__main__":
    main()
