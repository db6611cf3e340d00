"""The network between regions: a proxy on loopback that tests/harness/regions.py starts.

    region_links.py FOLDER ROUND_TRIP_S

It reads one command from each line of its input, responds with one line, and exits at the end:

    route PORT TARGET_PORT REGION NODE   forwards PORT to a node of that region
    up|cut|silent REGION                 sets the state of all links into and out of the region
    up|cut|silent NODE NODE              sets the state of the link between two nodes

All nodes dial a node at the same address, so the proxy finds the dialer's region from the process
that owns the other end of the connection. That works with TLS too. FOLDER has a file for each
process in a region, named after its pid, with its region and node. Other dialers get no delay.
"""

import asyncio
import collections
import contextlib
import functools
import os
import pathlib
import socket
import struct
import sys
from typing import cast

HOST = "127.0.0.1"
_HELD_BYTES_MAX = 8 << 20  # for each direction of a connection, like a TCP window
_NETLINK_SOCK_DIAG = 4
_SOCK_DIAG_BY_FAMILY = 20
_INODE_OFFSET = 16 + 68  # of idiag_inode, after the netlink header


def socket_inode(port: int, peer_port: int) -> int:
    """The inode of a connected loopback socket, or 0 if it is gone."""
    # Dialers give up when the proxy is behind, so a socket that is gone must cost little.
    return (inode_from_sock_diag if has_sock_diag() else inode_from_proc)(port, peer_port)


@functools.cache
def has_sock_diag() -> bool:
    """A kernel without it either fails the call or reports that the socket is gone."""
    with (contextlib.suppress(OSError), socket.create_server((HOST, 0)) as server,
          socket.create_connection(server.getsockname()) as client):
        return inode_from_sock_diag(client.getsockname()[1], server.getsockname()[1]) != 0
    return False


def inode_from_proc(port: int, peer_port: int) -> int:
    """Slow, because it lists all sockets. gRPC's are in tcp6, with IPv4 addresses at the end."""
    host = int.from_bytes(socket.inet_aton(HOST), sys.byteorder)
    own, peer = (f"{host:08X}:{number:04X}" for number in (port, peer_port))
    for table in ("tcp", "tcp6"):
        with contextlib.suppress(FileNotFoundError):
            for line in pathlib.Path("/proc/net", table).read_text().splitlines():
                row = line.split()
                if row[1].endswith(own) and row[2].endswith(peer) and row[9] != "0":
                    return int(row[9])
    return 0


def inode_from_sock_diag(port: int, peer_port: int) -> int:
    """See sock_diag(7)."""
    host = socket.inet_aton(HOST)
    request = struct.pack("=BBxxI", socket.AF_INET, socket.IPPROTO_TCP, 0xFFFFFFFF)
    request += struct.pack("!HH16s16sIq", port, peer_port, host, host, 0, -1)
    with socket.socket(socket.AF_NETLINK, socket.SOCK_DGRAM, _NETLINK_SOCK_DIAG) as kernel:
        kernel.send(struct.pack("=IHHII", 16 + len(request), _SOCK_DIAG_BY_FAMILY, 1, 0, 0)
                    + request)
        response = kernel.recv(4096)
    if struct.unpack_from("=H", response, 4)[0] != _SOCK_DIAG_BY_FAMILY:
        return 0
    return int(struct.unpack_from("=I", response, _INODE_OFFSET)[0])


def owns_socket(pid: str, inode: int) -> bool:
    with contextlib.suppress(OSError):
        for descriptor in os.listdir(f"/proc/{pid}/fd"):
            with contextlib.suppress(OSError):
                if os.readlink(f"/proc/{pid}/fd/{descriptor}") == f"socket:[{inode}]":
                    # In a long run, a thread of another node can get the pid of a dead one.
                    return f"\nTgid:\t{pid}\n" in pathlib.Path(f"/proc/{pid}/status").read_text()
    return False


class Link:
    """The two ends of a connection, each as a region and a node. Either may be ""."""

    def __init__(self, *ends: list[str]) -> None:
        regions, nodes = (frozenset(part) for part in zip(*ends, strict=True))
        self.is_distant = len(regions - {""}) > 1
        # The keys of the states that apply to it.
        self.keys = [nodes, *(frozenset([region]) for region in regions if len(regions) > 1)]


class Network:
    """The states of the regions, and all open connections."""

    def __init__(self, folder: pathlib.Path, round_trip_s: float) -> None:
        self.folder = folder
        self.one_way_s = round_trip_s / 2
        self.states: dict[frozenset[str], str] = {}
        self.ends: set[End] = set()

    def place_of(self, port: int, peer_port: int) -> list[str]:
        """The region and the node of the process that owns a socket."""
        inode = socket_inode(port, peer_port)
        for entry in self.folder.iterdir() if inode else ():
            if owns_socket(entry.name, inode):
                return entry.read_text().split()
        return ["", ""]

    def has_state(self, link: Link, state: str) -> bool:
        return any(self.states.get(key) == state for key in link.keys)

    async def obey(self, command: str, *words: str) -> None:
        if command == "route":
            accept = functools.partial(AcceptedEnd, self, int(words[1]), list(words[2:]))
            await asyncio.get_running_loop().create_server(accept, HOST, int(words[0]))
            return
        self.states[frozenset(words)] = command
        for end in list(self.ends):
            end.deliver()


class End(asyncio.Protocol):
    """One of the two sockets of a proxied connection. It holds its input until that is due."""

    transport: asyncio.Transport

    def __init__(self, network: Network, link: Link) -> None:
        self.network = network
        self.link = link
        self.loop = asyncio.get_running_loop()
        self.other: End | None = None
        self.is_full = False  # its socket takes no more
        self._held: collections.deque[tuple[float, bytes]] = collections.deque()
        self._held_bytes = 0
        self._timer: asyncio.TimerHandle | None = None

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        self.transport = cast(asyncio.Transport, transport)
        self.network.ends.add(self)

    def data_received(self, data: bytes) -> None:
        """Empty `data` marks the end of the input."""
        self._held.append((self.loop.time() + self.network.one_way_s * self.link.is_distant, data))
        self._held_bytes += len(data)
        if self._held_bytes > _HELD_BYTES_MAX:
            self.transport.pause_reading()
        if self._timer is None:
            self.deliver()

    def connection_lost(self, exc: Exception | None) -> None:
        self.data_received(b"")

    def pause_writing(self) -> None:
        self.is_full = True

    def resume_writing(self) -> None:
        self.is_full = False
        if self.other:
            self.other.deliver()

    def drop(self) -> None:
        self._held.clear()
        self.network.ends.discard(self)
        self.transport.abort()

    def deliver(self) -> None:
        """Passes on all input that is due, as far as the state of the link allows."""
        if self._timer:
            self._timer.cancel()
            self._timer = None
        if self.network.has_state(self.link, "cut"):
            return self.drop()
        if self.other is None or self.network.has_state(self.link, "silent"):
            return
        while self._held and (not self.other.is_full or self.other.transport.is_closing()):
            if self._held[0][0] > self.loop.time():
                self._timer = self.loop.call_at(self._held[0][0], self.deliver)
                break
            data = self._held.popleft()[1]
            self._held_bytes -= len(data)
            if not data:
                self.network.ends.discard(self)
                self.other.transport.close()
            elif not self.other.transport.is_closing():
                self.other.transport.write(data)
        if self._held_bytes <= _HELD_BYTES_MAX:
            self.transport.resume_reading()


class AcceptedEnd(End):
    """The dialer's side, which opens the node's side."""

    def __init__(self, network: Network, target_port: int, place: list[str]) -> None:
        super().__init__(network, Link(place))
        self._target_port = target_port
        self._place = place

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        super().connection_made(transport)
        dialer, own = transport.get_extra_info("peername"), transport.get_extra_info("sockname")
        if dialer is None:
            return self.drop()
        self.link = Link(self._place, self.network.place_of(dialer[1], own[1]))
        if self.network.has_state(self.link, "cut"):
            return self.drop()
        self._dial_task = self.loop.create_task(self._dial())

    async def _dial(self) -> None:
        other = End(self.network, self.link)
        other.other = self
        try:
            await self.loop.create_connection(lambda: other, HOST, self._target_port)
        except OSError:
            # A silent region must not reveal that its node is down.
            while self.network.has_state(self.link, "silent") and self in self.network.ends:
                await asyncio.sleep(0.1)
            return self.drop()
        if self not in self.network.ends:
            return other.drop()
        self.other = other
        self.deliver()


async def main() -> None:
    network = Network(pathlib.Path(sys.argv[1]), float(sys.argv[2]))
    while line := await asyncio.to_thread(sys.stdin.readline):
        await network.obey(*line.split())
        print("done", flush=True)


if __name__ == "__main__":
    asyncio.run(main())
