"""The small clients that `neighbours` times, and the goal that their latencies must meet."""

import contextlib
import multiprocessing
import statistics
import time
from collections.abc import Iterator, Sequence
from multiprocessing.connection import Connection as Pipe

from tests.bench.measured import STEP_SECONDS_MAX
from tests.bench.neighbour_nodes import Connection, put

CYCLE_S = 0.01
SAMPLES_MIN = 2000
P99_LIMIT_MS = 100
CONTROL = "control"
Sample = tuple[float, bool]  # a cycle's milliseconds, and whether a call was refused
Figures = dict[str, float]


def figures_of(samples: Sequence[Sample]) -> Figures:
    took_ms = sorted(ms for ms, _ in samples) or [0.0]
    return {"p50": statistics.median(took_ms), "p99": took_ms[len(took_ms) * 99 // 100],
            "worst": took_ms[-1], "cycles": len(samples),
            "refused": sum(refused for _, refused in samples)}


def verdict(places: dict[str, Figures]) -> str:
    if any(place["refused"] for place in places.values()):
        return "MISSED, calls were refused"
    if min(place["cycles"] for place in places.values()) < SAMPLES_MIN:
        return f"NOT JUDGED, fewer than {SAMPLES_MIN} cycles"
    p99 = max(place["p99"] for where, place in places.items() if where != CONTROL)
    return f"{'met' if p99 < P99_LIMIT_MS else 'MISSED'}, p99 {p99:.1f} ms"


def _cycle(connection: Connection, pipe: Pipe, delay_s: float) -> list[Sample]:
    """Cycles until a message arrives."""
    samples: list[Sample] = []
    due = time.monotonic() + delay_s
    for _ in range(int(STEP_SECONDS_MAX / CYCLE_S)):
        if pipe.poll(max(0, due - time.monotonic())):
            break
        begin = time.monotonic()
        refused = connection.ask(put(b"x"))[0] != b"INSERTED" or not connection.finish_job()
        samples.append(((time.monotonic() - begin) * 1e3, refused))
        due = begin + CYCLE_S
    pipe.recv()
    return samples


def _serve(port: int, tube: str, pipe: Pipe, delay_s: float) -> None:
    connection = Connection(port, tube)
    pipe.send("ready")
    with contextlib.suppress(EOFError):
        while pipe.recv():
            pipe.send(_cycle(connection, pipe, delay_s))


class Neighbours:
    """`clients` processes for each place, which is a port and a tube."""

    def __init__(self, places: dict[str, tuple[int, str]], clients: int) -> None:
        # A fork would keep the load's sockets open.
        context = multiprocessing.get_context("spawn")
        self._samples: dict[str, list[Sample]] = {where: [] for where in places}
        self._pipes: list[tuple[str, Pipe]] = []
        wheres = list(places) * clients
        with contextlib.ExitStack() as stack:
            for number, where in enumerate(wheres):
                ours, theirs = context.Pipe()
                # They begin one after the other, so that their samples cover different moments.
                delay_s = CYCLE_S * number / len(wheres)
                process = context.Process(target=_serve, args=(*places[where], theirs, delay_s))
                process.start()
                stack.callback(process.kill)
                theirs.close()
                self._pipes.append((where, ours))
            for _, pipe in self._pipes:
                pipe.recv()
            self.close = stack.pop_all().close

    @contextlib.contextmanager
    def cycling(self) -> Iterator[None]:
        for _, pipe in self._pipes:
            pipe.send("start")
        yield
        for _, pipe in self._pipes:
            pipe.send("stop")
        for where, pipe in self._pipes:
            self._samples[where] += pipe.recv()

    def fewest_samples(self) -> int:
        return min(len(samples) for samples in self._samples.values())

    def take_figures(self) -> dict[str, Figures]:
        """Also forgets the samples."""
        taken, self._samples = self._samples, {where: [] for where in self._samples}
        return {where: figures_of(samples) for where, samples in taken.items()}
