"""Several nodes that form a cluster on loopback."""

import contextlib
import pathlib
from collections.abc import Iterator
from typing import Any, Self

from tests.harness import ports
from tests.harness.node import Node, create_certificates
from tests.harness.process import StrPath, temporary_folder
from tests.harness.wait import PATIENCE_S


def member_settings(size: int) -> list[dict[str, Any]]:
    """Reserves the addresses of a new cluster. Returns the settings of each Node."""
    addresses = dict(enumerate((ports.reserve_address() for _ in range(size)), 1))
    if size == 1:
        # With --node-id, a new single node would first wait for members of an earlier cluster.
        return [{"listen": addresses[1]}]
    members = ",".join(f"{node}={address}" for node, address in addresses.items())
    return [{"node_id": node, "listen": address, "initial_cluster": members}
            for node, address in addresses.items()]


class Cluster:
    """Nodes with the ids 1 to `size`; cluster[0] is node 1.

    They start at once; wait_ready() or a `with` block waits until all of them serve. Node N has
    the folder `folder`/N. Without `folder`, close() removes all files. With `tls`, the cluster
    gets its own CA and requires TLS. `flags` and `options` go to each `node_class`.
    """

    def __init__(self, binary: StrPath, size: int = 3, *flags: object,
                 folder: StrPath | None = None, tls: bool = False, node_class: type[Node] = Node,
                 **options: Any) -> None:
        self.nodes: list[Any] = []
        with contextlib.ExitStack() as cleanup:
            self.folder = pathlib.Path(folder or cleanup.enter_context(temporary_folder()))
            if tls:
                options["tls_dir"] = create_certificates(binary, self.folder / "tls", size)
            for number, settings in enumerate(member_settings(size), 1):
                cleanup.callback(ports.release_port, ports.split_address(settings["listen"])[1])
                node = node_class(binary, *flags, folder=self.folder / str(number),
                                  **(settings | options))
                cleanup.callback(node.close)
                self.nodes.append(node)
            self._cleanup = cleanup.pop_all()

    def __enter__(self) -> Self:
        try:
            return self.wait_ready()
        except BaseException:
            self.close()
            raise

    def __exit__(self, *_: object) -> None:
        self.close()

    def __getitem__(self, index: int) -> Any:
        return self.nodes[index]

    def __iter__(self) -> Iterator[Any]:
        return iter(self.nodes)

    @property
    def endpoints(self) -> str:
        """The gRPC addresses of all nodes, as --endpoint takes them."""
        return ",".join(node.address for node in self.nodes)

    def wait_ready(self, timeout_s: float = PATIENCE_S) -> Self:
        for node in self.nodes:
            node.wait_ready(timeout_s)
        return self

    def close(self) -> None:
        self._cleanup.close()
