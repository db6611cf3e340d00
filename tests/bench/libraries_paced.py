"""The load "one a second" of tests/bench/libraries and tests/bench/asynq.

The libraries run it side by side, each with its own server and its own part of the second.
"""

import contextlib
import json
import pathlib
import subprocess
import time
from collections.abc import Mapping, Sequence

from tests.bench.servers import serve

# Our libraries replace their stream every 20 s, so fewer calls would leave that cost out.
CALLS = 20
START_S = 3


def print_paced(
    commands: Mapping[str, Sequence[str]], holdfast: str, folder: pathlib.Path | None = None
) -> None:
    """commands: by library, a load that ends in its kind.

    Each gets the arguments ADDRESS CALLS START, where START is the Unix time of its first call. It
    warms up before that, and prints its median latency and its CPU time per call in microseconds.
    """
    with contextlib.ExitStack() as stack:
        addresses = [stack.enter_context(serve(load[-1], holdfast)) for load in commands.values()]
        start, programs = time.time() + START_S, []
        for i, (command, address) in enumerate(zip(commands.values(), addresses, strict=True)):
            arguments = [*command, address, str(CALLS), str(start + i / len(commands))]
            program = subprocess.Popen(arguments, cwd=folder, stdout=subprocess.PIPE)
            programs.append(stack.enter_context(program))
            stack.callback(program.kill)
        results = [json.loads(one.communicate(timeout=CALLS + 120)[0]) for one in programs]
    print("| median latency, and client CPU per job |", " | ".join(commands), "|")
    print("| --- " * (len(commands) + 1) + "|")
    cells = [f"{latency_us:,.0f} µs, {cpu_us:,.0f} µs" for latency_us, cpu_us in results]
    print("| enqueue, one a second |", " | ".join(cells), "|\n")
