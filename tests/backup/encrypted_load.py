"""What encryption costs: plain and encrypted backups of one backlog, in turns."""

import concurrent.futures
import random
import shutil
import statistics
import subprocess
import time
from collections.abc import Iterator
from typing import Any

from tests.backup.lab import Lab, Server, require
from tests.backup.load import run_window

TURNS = 3
BATCH = 1000
BODY = b'{"task":"send_receipt","order":"%032x","customer":%09d,"cents":%06d}'


def fill(server: Server, options: Any) -> None:
    """The bodies of `holdfast bench` repeat one byte, which would make compression look cheap."""
    draw = random.Random(options.seed)
    for number, done in enumerate(range(0, options.jobs, BATCH)):
        server.enqueue(f"kept{number % 32}", *(
            {"body": BODY % (draw.getrandbits(128), draw.getrandbits(29), draw.getrandbits(19))}
            for _ in range(min(BATCH, options.jobs - done))))


def compare(what: str, seconds: dict[str, list[float]], goal: float) -> str:
    plain, encrypted = (statistics.median(seconds[kind]) for kind in ("plain", "encrypted"))
    return (f"{what:8} {encrypted / plain:.2f} times the plain time (goal: {goal:.2f}): "
            f"{encrypted:.1f} s and {plain:.1f} s, medians of {TURNS}")


def compare_sizes(lab: Lab) -> str:
    plain, encrypted = (sorted((lab.folder / kind).iterdir()) for kind in ("plain", "encrypted"))
    with subprocess.Popen(["cat", *plain], stdout=subprocess.PIPE) as stream, \
            (lab.folder / "plain.gz").open("wb") as output:
        subprocess.run(["gzip", "-1"], stdin=stream.stdout, stdout=output, check=True)
    sealed, zipped, whole = (sum(file.stat().st_size for file in files) / 2**20
                             for files in (encrypted, [lab.folder / "plain.gz"], plain))
    return (f"size:    {sealed / zipped:.2f} times that of gzip -1 (goal: 1.10): "
            f"{sealed:.1f} MiB and {zipped:.1f} MiB, of {whole:.1f} MiB")


def run_encrypted_load(lab: Lab, options: Any) -> Iterator[str]:
    nodes = lab.cluster(options.nodes)
    fill(nodes[0], options)
    flags = {"plain": (), "encrypted": lab.new_key("backup.key")}
    turns = list(flags) * TURNS
    digests = {}

    def back_up() -> dict[str, list[float]]:
        seconds: dict[str, list[float]] = {kind: [] for kind in flags}
        for kind in turns:
            shutil.rmtree(lab.folder / kind, ignore_errors=True)
            begin = time.monotonic()
            backup = lab.back_up(nodes[-1], kind, "--rate", options.rate, *flags[kind])
            seconds[kind].append(time.monotonic() - begin)
            require(backup["jobs"] >= options.jobs, "jobs are missing")
            digests[kind] = backup["digest"]
        return seconds

    run_window(lab, nodes[0], options)  # compaction catches up with the fill
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        running = pool.submit(back_up)
        while not running.done():
            run_window(lab, nodes[0], options)
    yield compare("backup:", running.result(), 1.1)

    for node in nodes:
        node.kill()
    restores: dict[str, list[float]] = {kind: [] for kind in flags}
    for kind in turns:
        shutil.rmtree(lab.folder / "restored", ignore_errors=True)
        begin = time.monotonic()
        lab.run("backup", "restore", kind, "--data-dir", "restored", *flags[kind])
        restores[kind].append(time.monotonic() - begin)
    yield compare("restore:", restores, 1.25)
    yield compare_sizes(lab)

    again = lab.back_up(lab.start("restored").wait_ready(), "again", "--rate", "0")
    yield f"digest:  {digests['encrypted']} encrypted, {again['digest']} restored"
    require(again["digest"] == digests["encrypted"], "the digests differ")
