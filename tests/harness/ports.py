"""Loopback ports that no other process can be given.

A reservation is a socket that is bound but does not listen. Linux never picks a bound port for
`bind(0)` or `connect()`. A server that asks for the port by number and sets SO_REUSEADDR can
still listen on it, as often as it restarts. While no server listens, connections are refused.
"""

import socket

HOST = "127.0.0.1"
# For a listener whose address may change at each start: see Node.ports().
ANY_PORT = f"{HOST}:0"

_reserved: dict[int, socket.socket] = {}


def reserve_port() -> int:
    """Returns a port that stays reserved until release_port() or the end of this process."""
    holder = socket.socket()
    holder.bind((HOST, 0))
    # Set after bind(), so that the kernel cannot pick a port that another reservation holds.
    holder.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
    port: int = holder.getsockname()[1]
    _reserved[port] = holder
    return port


def reserve_address() -> str:
    """Like reserve_port(), but returns HOST:PORT."""
    return f"{HOST}:{reserve_port()}"


def release_port(port: int) -> None:
    _reserved.pop(port).close()


def split_address(address: str) -> tuple[str, int]:
    """Turns HOST:PORT into the pair that the socket module takes."""
    host, _, port = address.rpartition(":")
    return host.strip("[]"), int(port)


def accepts(address: str) -> bool:
    """Whether a server listens at HOST:PORT."""
    try:
        socket.create_connection(split_address(address), timeout=5).close()
    except OSError:
        return False
    return True
