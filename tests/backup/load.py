"""A backup of a large backlog under load: what it costs, and whether it restores."""

import concurrent.futures
import hashlib
import statistics
import threading
import time
from collections.abc import Iterator
from typing import Any

from tests.backup.lab import Lab, Server, add_samples, require

# Queues that the load does not touch.
KEPT = "kept"


def api_digest(server: Server) -> str:
    digest = hashlib.sha256()
    for part in server.contents(KEPT):
        digest.update(len(part).to_bytes(8, "little") + part)
    return digest.hexdigest()[:32]


def describe(windows: list[Any]) -> str:
    p99 = [window["latency_micros"]["p99"] / 1000 for window in windows]
    rate = statistics.mean(window["jobs_per_second"] for window in windows)
    return (f"{rate:.0f} cycles/s, p99 {statistics.median(p99):.1f} ms "
            f"(median of {len(p99)} windows; worst {max(p99):.1f} ms)")


def run_window(lab: Lab, server: Server, options: Any) -> Any:
    return lab.ask("bench", options.scenario, "--endpoint", server.address, "--queue", "load",
                   "--rate", options.cycles, "--seconds", options.window, "--yes")


def run_load(lab: Lab, options: Any) -> Iterator[str]:
    nodes = lab.cluster(options.nodes)
    source = nodes[-1]
    lab.run("bench", "enqueue-stream", "--endpoint", nodes[0].address, "--queue", KEPT,
            "--queues", 32, "--jobs", options.jobs, "--seconds", 0, "--body-bytes", 100)

    def window() -> Any:
        return run_window(lab, nodes[0], options)

    def back_up() -> tuple[Any, float]:
        threading.Event().wait(options.window / 5)  # the load is under way by then
        add_samples(nodes[0], KEPT + "-last")
        begin = time.monotonic()
        return lab.back_up(source, "backup", "--rate", options.rate), time.monotonic() - begin

    window()  # compaction catches up with the fill
    yield f"before:  {describe([window() for _ in range(5)])}"
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        running = pool.submit(back_up)
        during = [window()]
        while not running.done():
            during.append(window())
    backup, seconds = running.result()
    yield f"during:  {describe(during)}"
    yield f"backup:  {backup['jobs']} jobs, {backup['bytes'] / 2**20:.1f} MiB, {seconds:.1f} s"
    require(backup["jobs"] > options.jobs, "jobs are missing")

    expected = api_digest(source)
    for node in nodes:
        node.kill()
    begin = time.monotonic()
    restored = lab.restore("backup", "restored")
    yield f"restore: {time.monotonic() - begin:.1f} s until the node serves"
    for what, old, new in (
            ("of all queues, from a backup of each", backup["digest"],
             lab.back_up(restored, "again", "--rate", "0")["digest"]),
            ("of all but the load's queue, through the API", expected, api_digest(restored))):
        yield f"digest {what}:\n  original {old}\n  restored {new}"
        require(old == new, "the digests differ")
