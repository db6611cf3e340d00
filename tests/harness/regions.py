"""A cluster whose nodes are in regions, with a delay between regions and none within one.

    with Regions(binary, shards=2) as regions:   # the voters 1, 2 and 3 in "east"
        regions.add_standby(10)                  # in "west"
        regions.wait_protected(10)
        regions.lose("east")
        regions.fail_over(10).cli("queue", "list")

Each node advertises a port of a proxy (region_links.py), so this needs no privileges. A node's
`address` is its own port: a test reaches it without a delay, even if its region is cut off.
"""

import contextlib
import pathlib
import re
import subprocess
import sys
from collections.abc import Sequence
from typing import Any, Self

from tests.harness import ports
from tests.harness.node import Node, create_certificates
from tests.harness.process import ProcessFailed, StrPath, run, temporary_folder

ANY_CODE = range(256)
_CERTIFIED_NODES = 12
# A process names its region before it can dial.
_ENTER_REGION = 'echo "$1" > "$0/$$" && shift && exec "$@"'


class Regions:
    """A new cluster, with one voter for each item of `voters`. regions[1] is node 1.

    The voters start at once; wait_ready() or a `with` block waits until they serve. The region of
    a node is also its zone. `folder`, `tls` and `node_class` are as in Cluster, and `settings` go
    to every node. With `tls`, the ids of nodes must be at most 12.
    """

    def __init__(self, binary: StrPath, voters: Sequence[str] = ("east",) * 3, *,
                 round_trip_s: float = 0.07, folder: StrPath | None = None, tls: bool = False,
                 node_class: type[Node] = Node, **settings: Any) -> None:
        self.nodes: dict[int, Any] = {}
        self.advertised: dict[int, str] = {}  # the addresses at which other nodes dial them
        self.region_of: dict[int, str] = {}
        self._listen: dict[int, str] = {}
        self._binary, self._node_class, self._settings = binary, node_class, settings
        self._cleanup = contextlib.ExitStack()
        try:
            self.folder = pathlib.Path(folder or self._cleanup.enter_context(temporary_folder()))
            (self.folder / "pids").mkdir(parents=True)
            self._links = self._cleanup.enter_context(subprocess.Popen(
                [sys.executable, pathlib.Path(__file__).with_name("region_links.py"),
                 self.folder / "pids", str(round_trip_s)],
                stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True, bufsize=1))
            if tls:
                settings["tls_dir"] = create_certificates(binary, self.folder / "tls",
                                                          _CERTIFIED_NODES)
            members = ",".join(f"{node}={self.place(node, region)}"
                               for node, region in enumerate(voters, 1))
            for node in list(self.advertised):
                self.start(node, initial_cluster=members)
        except BaseException:
            self.close()
            raise

    def __enter__(self) -> Self:
        try:
            return self.wait_ready()
        except BaseException:
            self.close()
            raise

    def __exit__(self, *_: object) -> None:
        self.close()

    def __getitem__(self, node: int) -> Any:
        return self.nodes[node]

    def close(self) -> None:
        self._cleanup.close()

    def wait_ready(self) -> Self:
        for node in self.nodes.values():
            node.wait_ready()
        return self

    def nodes_in(self, region: str) -> list[Any]:
        return [node for number, node in self.nodes.items() if self.region_of[number] == region]

    def prefix(self, region: str, node: int = 0) -> list[object]:
        """What a command line begins with to run in a region, or on the machine of a node."""
        return ["/bin/sh", "-c", _ENTER_REGION, self.folder / "pids", f"{region} {node}"]

    def place(self, node: int, region: str) -> str:
        """Gives a node its addresses, unless it has them. Returns the one that it advertises."""
        if node not in self.advertised:
            outer, inner = ports.reserve_port(), ports.reserve_port()
            for port in (outer, inner):
                self._cleanup.callback(ports.release_port, port)
            self._command("route", outer, inner, region, node)
            self.advertised[node] = f"{ports.HOST}:{outer}"
            self._listen[node] = f"{ports.HOST}:{inner}"
            self.region_of[node] = region
        return self.advertised[node]

    def start(self, node: int, **settings: Any) -> Any:
        """Starts a placed node on the data in `folder`/ID/data. It replaces an earlier process."""
        if node in self.nodes:
            self.nodes[node].close()
        region = self.region_of[node]
        own: dict[str, Any] = {
            "node_id": node, "listen": self._listen[node], "advertise": self.advertised[node],
            "zone": region, "folder": self.folder / str(node), "prefix": self.prefix(region, node)}
        self.nodes[node] = self._node_class(self._binary, **(own | self._settings | settings))
        self._cleanup.callback(self.nodes[node].close)
        return self.nodes[node]

    def add(self, node: int, region: str, *flags: str, via: int = 1, **settings: Any) -> Any:
        """Runs `cluster add` with `flags` at the node `via`, and starts the new node.

        A node that comes back keeps its addresses, and needs an empty data directory.
        """
        address = self.place(node, region)
        self[via].wait_until(lambda: self[via].cli("cluster", "add", node, address, *flags),
                             ignore=ProcessFailed)
        return self.start(node, join=self.advertised[via], **settings)

    def add_standby(self, node: int = 10, region: str = "west", *, via: int = 1,
                    **settings: Any) -> Any:
        return self.add(node, region, "--standby", via=via, **settings)

    def is_protected(self, standby: int, via: int = 1) -> bool:
        """What `cluster status` at the node `via` says of the standby. Repeats a failed command."""
        def verdict() -> re.Match[str] | None:
            status = self[via].cli("cluster", "status", codes=ANY_CODE).stdout
            return re.search(rf"^standby {standby}: (protected)?", status, re.MULTILINE)

        return bool(self[via].wait_until(verdict, f"the status of standby {standby}")[1])

    def wait_protected(self, standby: int = 10, via: int = 1) -> None:
        self[standby].wait_until(lambda: self.is_protected(standby, via),
                                 f"standby {standby} to be protected", pause_s=0.25)

    def wait_copied(self, node: int = 10, via: int = 1, shards: Sequence[int] = ()) -> None:
        """Waits until a node has applied all that is committed now, in `shards` or else in all."""
        wanted: dict[int, int] = {}

        def has_copied() -> bool:
            view = self[via].ask("cluster", "status", codes=ANY_CODE) or {"shards": []}
            rows = [row for row in view["shards"] if not shards or row["shard"] in shards]
            if not rows or not all(row["leader"] and row["commit_index"] for row in rows):
                return False
            for row in rows:
                wanted.setdefault(row["shard"], row["commit_index"])
            applied = {replica["shard"]: replica["applied_index"] for member in view["members"]
                       if member["node_id"] == node and "status" in member
                       for replica in member["status"]["replicas"]}
            return all(applied.get(shard, 0) >= index for shard, index in wanted.items())

        self[node].wait_until(has_copied, f"node {node} to catch up", pause_s=0.1)

    def cut(self, region: str) -> None:
        """Closes the connections into and out of a region, and new ones. Data in flight is lost."""
        self._command("cut", region)

    def silence(self, region: str) -> None:
        """Holds back all data into and out of a region. Connections stay open."""
        self._command("silent", region)

    def heal(self, region: str) -> None:
        self._command("up", region)

    def silence_link(self, node: int, other: int) -> None:
        """Holds back all data between two nodes, for good. They soon use a third node instead."""
        self._command("silent", node, other)

    def lose(self, region: str) -> None:
        """Cuts a region off, and kills its nodes. It stays cut off until heal()."""
        self.cut(region)
        for node in self.nodes_in(region):
            node.kill()

    def recover_line(self, node: int, *flags: object) -> list[object]:
        """The command line of `cluster recover` with `flags`, on a node's machine."""
        tls = ["--tls-dir", self._settings["tls_dir"]] if "tls_dir" in self._settings else []
        return [*self.prefix(self.region_of[node]), self[node].binary, "cluster", "recover",
                "--data-dir", self[node].data, *tls, *flags]

    def recover(self, node: int, *flags: object,
                **options: Any) -> subprocess.CompletedProcess[str]:
        """Runs recover_line() for a stopped node. `options` are those of process.run()."""
        return run(*self.recover_line(node, *flags), **options)

    def fail_over(self, standby: int = 10, *, from_living: bool = False) -> Any:
        """Stops a standby, recovers it with a fence, and returns it when it serves.

        With `from_living`, the old cluster may be healthy, which takes --force.
        """
        self[standby].stop()
        self.recover(standby, "--unsafe", "--fence", *(["--force"] if from_living else []))
        return self[standby].start().wait_ready()

    def _command(self, *words: object) -> None:
        assert self._links.stdin and self._links.stdout
        print(*words, file=self._links.stdin)
        if not self._links.stdout.readline():
            raise ProcessFailed(f"the proxy between the regions ended at {words}")
