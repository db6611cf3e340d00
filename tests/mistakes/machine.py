"""A machine with its own network and paths, so that default ports and directories harm nothing.

The process must have been started with SANDBOX, and must have only one thread.
"""

import contextlib
import ctypes
import os
import pathlib
import shutil
import socket
import subprocess
from collections.abc import Iterator

from tests.harness.process import ProcessFailed, run

# All processes and mounts end with the first process.
SANDBOX = ["unshare", "--map-root-user", "--net", "--mount", "--pid", "--kill-child",
           "--mount-proc"]
ISOLATED = 99  # the number of the machine that has only loopback
HOME = "/var/lib/operator"
_MOUNTS = ("/etc", "/var/lib", "/var/backups")
_SYSTEM_FILES = ("ld.so.cache", "passwd", "group")


def host_of(number: int) -> str:
    """The manual's address of a machine. Each also has its number in the other regions."""
    return f"10.{int(number >= 10)}.0.{number}"


def create_network() -> None:
    if os.getpid() != 1:
        raise ProcessFailed("this must run in its own namespaces: use tests/mistakes/run")
    run("ip", "link", "add", "name", "switch", "up", "type", "bridge")


class Machine:
    """Its /etc, /var/lib and /var/backups are below `folder`."""

    def __init__(self, number: int, folder: pathlib.Path) -> None:
        self.folder = folder
        for path in ("/etc/holdfast", "/var/backups/holdfast", HOME):
            self.path(path).mkdir(parents=True, exist_ok=True)
        for name in _SYSTEM_FILES:
            shutil.copy(f"/etc/{name}", self.path("/etc"))
        links = ["link set lo up"]
        if number != ISOLATED:
            links += [f"link add name eth0 up type veth peer name port{number} netns 1",
                      *(f"address add 10.{region}.0.{number}/8 dev eth0" for region in range(3))]
        script = ['echo "$1" | ip -batch -',
                  *(f'mount -n --bind ".{path}" {path}' for path in _MOUNTS), "echo", "read line"]
        self._holder = subprocess.Popen(
            ["unshare", "--net", "--mount", "sh", "-ec", "\n".join(script), "sh", "\n".join(links)],
            cwd=folder, stdin=subprocess.PIPE, stdout=subprocess.PIPE)
        if not (self._holder.stdout and self._holder.stdout.readline()):
            raise ProcessFailed(f"could not create the namespaces of machine {number}")
        if number != ISOLATED:
            run("ip", "link", "set", f"port{number}", "master", "switch", "up")

    def path(self, path: str) -> pathlib.Path:
        """Where the test finds a file of the machine."""
        return self.folder / os.path.join(HOME, path).lstrip("/")

    def shell(self, line: str) -> list[str]:
        """The command that runs a line on the machine. A simple line keeps its pid."""
        prefix = "exec " if line.startswith("holdfast ") else ""
        return ["nsenter", f"--target={self._holder.pid}", "--net", "--mount", "sh", "-c",
                f"cd {HOME} && {prefix}{line}"]

    @contextlib.contextmanager
    def connect(self, address: tuple[str, int], timeout_s: float) -> Iterator[socket.socket]:
        with open("/proc/self/ns/net") as own, open(f"/proc/{self._holder.pid}/ns/net") as other:
            _enter(other.fileno())
            connection = socket.socket()
            _enter(own.fileno())
        with connection:
            connection.settimeout(timeout_s)
            connection.connect(address)
            yield connection


def _enter(namespace: int) -> None:
    if ctypes.CDLL(None, use_errno=True).setns(namespace, 0) != 0:
        raise ProcessFailed(f"setns: {os.strerror(ctypes.get_errno())}")
