"""A host name with three loopback addresses that lead to one node, and can hang."""

import asyncio
import collections
import contextlib
import pathlib
import socket
import threading

from tests.harness import ports

NAME = "queue.test"
HOSTS = ("127.0.0.11", "127.0.0.12", "127.0.0.13")


class HangingName:
    """Forwards bytes until close(). Thread-safe.

    A hung address acts like a frozen process: it accepts connections, and neither responds nor
    closes them. Resolvers sort addresses differently, so the first one to get a connection hangs.
    Only a command that begins with `prefix` sees the name.
    """

    def __init__(self, node: str, hosts_file: pathlib.Path) -> None:
        port = ports.reserve_port()
        hosts_file.write_text("127.0.0.1 localhost\n" + "".join(f"{one} {NAME}\n" for one in HOSTS))
        self.endpoint = f"{NAME}:{port}"
        self.prefix = ["env", "RESOLV_MULTI=on", "unshare", "--map-root-user", "--mount",
                       "sh", "-c", 'mount --bind "$0" /etc/hosts && exec "$@"', str(hosts_file)]
        self.hung: set[str] = set()
        self._node = ports.split_address(node)
        self._bytes = collections.Counter(dict.fromkeys(HOSTS, 0))
        self._listeners = [socket.create_server((host, port)) for host in HOSTS]
        self._closing = asyncio.Event()
        self._loop = asyncio.new_event_loop()
        self._thread = threading.Thread(target=self._run, daemon=True)
        self._thread.start()

    def hang_busiest(self) -> None:
        """Hangs the working address that has carried the most."""
        self.hung.add(max(set(HOSTS) - self.hung, key=self._bytes.__getitem__))

    def close(self) -> None:
        self._loop.call_soon_threadsafe(self._closing.set)
        self._thread.join()

    def _run(self) -> None:
        with asyncio.Runner(loop_factory=lambda: self._loop) as runner:
            runner.run(self._serve())

    async def _serve(self) -> None:
        servers = [await asyncio.start_server(self._link, sock=one) for one in self._listeners]
        await self._closing.wait()
        for server in servers:
            server.close()

    async def _link(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        host = writer.get_extra_info("sockname")[0]
        if not self.hung:
            self.hung.add(host)
        with contextlib.closing(writer), contextlib.suppress(OSError, asyncio.CancelledError):
            from_node, to_node = await asyncio.open_connection(*self._node)
            await asyncio.gather(self._copy(host, reader, to_node),
                                 self._copy(host, from_node, writer))

    async def _copy(self, host: str, source: asyncio.StreamReader,
                    sink: asyncio.StreamWriter) -> None:
        with contextlib.closing(sink):
            with contextlib.suppress(OSError):
                while (data := await source.read(1 << 16)) and host not in self.hung:
                    self._bytes[host] += len(data)
                    sink.write(data)
                    await sink.drain()
            if host in self.hung:
                await self._closing.wait()
