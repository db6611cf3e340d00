"""The loads of workflows. node/flows.mjs runs them, and checks each result."""

from typing import NamedTuple

from tests.bench.libraries_load import meter
from tests.bench.libraries_load.plan import Figures
from tests.bench.libraries_load.program import Program
from tests.bench.libraries_load.servers import Server, Site


class _Load(NamedTuple):
    """With `seconds`, it counts the workflows in that time. Otherwise it counts one's steps."""

    kind: str
    size: int
    width: int = 1
    seconds: float = 0


_LOADS = {
    "steps": _Load("steps", 3, 64, 1),
    "steps1": _Load("steps", 3, 1, 0.5),
    "children": _Load("children", 3, 64, 1),
    "children1": _Load("children", 3, 1, 0.5),
    "fan": _Load("fan", 1000),
    "long": _Load("steps", 1000),
    "chain": _Load("children", 500),
}


class Flows:
    """One system's application. It has run `total` steps, and `repeats` of them again."""

    def __init__(self, site: Site, server: Server) -> None:
        self.total = self.repeats = 0
        self._server = server
        self._app = Program(site.cache.command(site.system), site.cache.home(site.system),
                            server.client_env)
        site.stack.callback(self._app.close)
        self._run(_Load("steps", 1), 1)

    def turn(self, loads: list[str], scale: float) -> dict[str, Figures]:
        self._run(_Load("steps", 1, 64), 1)  # Reopens the connections that pools have closed.
        return {load: self._run(_LOADS[load], scale) for load in loads}

    def _run(self, load: _Load, scale: float) -> Figures:
        size = load.size if load.seconds else max(1, int(load.size * scale))
        used = meter.Meter(self._app.pid, self._server.pids)
        response = self._app.ask(kind=load.kind, size=size, width=load.width,
                                 seconds=load.seconds * scale)
        self.total += size * len(response["ms"])
        self.repeats += response["repeats"]
        count = len(response["ms"]) if load.seconds else size
        return {"rate": count / response["seconds"], **used.per(count),
                **meter.percentiles(response["ms"]), "mib": meter.resident_mib(self._app.pid)}
