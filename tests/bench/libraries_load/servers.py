"""Starts each system's server on loopback."""

import contextlib
import ctypes
import fcntl
import os
import pathlib
import pwd
import signal
import socket
import struct
import urllib.request
from typing import Any, NamedTuple

from tests.bench.libraries_load.cache import Cache
from tests.bench.libraries_load.plan import System
from tests.harness import ports
from tests.harness.cluster import Cluster
from tests.harness.process import Process, run
from tests.harness.wait import Failed

_CLONE_NEWNET, _CLONE_NEWUSER, _SIOCSIFFLAGS, _IFF_UP = 0x40000000, 0x10000000, 0x8914, 1


class Site(NamedTuple):
    """Where a system runs. `folder` holds its data, and `stack` stops its processes."""

    system: System
    folder: pathlib.Path
    cache: Cache
    stack: contextlib.ExitStack


class Server(NamedTuple):
    pids: list[int]
    client_env: dict[str, str]


def isolate() -> bool:
    """Drops the user's settings, and enters a network with only loopback. False if it cannot."""
    for name in list(os.environ):
        if name.lower().endswith("_proxy") or name.startswith(("HOLDFAST_", "PYTHON")):
            del os.environ[name]
    os.environ.update(DO_NOT_TRACK="1", NODE_ENV="production")
    uid, gid = os.geteuid(), os.getegid()
    if ctypes.CDLL(None).unshare(_CLONE_NEWNET | (_CLONE_NEWUSER if uid else 0)):
        return False
    if uid:
        maps = {"setgroups": "deny", "uid_map": f"{uid} {uid} 1", "gid_map": f"{gid} {gid} 1"}
        for name, text in maps.items():
            pathlib.Path("/proc/self", name).write_text(text)
    with socket.socket() as handle:
        fcntl.ioctl(handle, _SIOCSIFFLAGS, struct.pack("16sH22x", b"lo", _IFF_UP))
    return True


def _holdfast(site: Site, binary: pathlib.Path) -> Server:
    is_secure = site.system.setup == "secure"
    nodes = site.stack.enter_context(Cluster(binary, 3 if is_secure else 1, folder=site.folder,
                                             tls=is_secure, auth="required" if is_secure else None))
    env = {**nodes[0].client_env, "HOLDFAST_ENDPOINT": nodes.endpoints}
    if is_secure:
        admin = nodes[0].cli("token", "create", "root", "--allow", "admin",
                             "--data-dir", nodes[0].data)
        own = nodes[0].cli("token", "create", "bench", "--allow", "enqueue:*,work:*,inspect:*",
                           env={"HOLDFAST_TOKEN": admin.stdout.strip()})
        env["HOLDFAST_TOKEN"] = own.stdout.strip()
    return Server([node.pid for node in nodes], env)


def _redis(site: Site) -> Server:
    port = ports.reserve_port()
    server = site.stack.enter_context(Process(
        [site.cache.bin / "redis-server", "--bind", ports.HOST, "--port", port,
         "--dir", site.folder, "--save", "", "--appendonly", "yes",
         "--appendfsync", "everysec" if site.system.setup == "1s" else "always"]))
    server.wait_until(lambda: ports.accepts(f"{ports.HOST}:{port}"))
    return Server([server.pid], {"ADDRESS": f"{ports.HOST}:{port}"})


def _postgres(site: Site) -> Server:
    port, data, programs = ports.reserve_port(), site.folder / "data", site.cache.bin
    how: dict[str, Any] = {"cwd": site.folder}
    if os.geteuid() == 0:  # PostgreSQL does not run as root.
        how["user"] = pwd.getpwnam("nobody").pw_uid
        os.chown(site.folder, how["user"], -1)
    with Process([programs / "initdb", "-U", "postgres", "-A", "trust", "-E", "UTF8",
                  "--no-locale", "--no-sync", data], **how) as initdb:
        if initdb.wait():
            raise Failed(f"initdb failed:\n{initdb.log_tail()}")
    server = site.stack.enter_context(Process(
        [programs / "postgres", "-D", data, "-h", ports.HOST, "-p", port, "-k", "", "-N", 200],
        **how))
    # SIGKILL would leave its children and its shared memory behind.
    site.stack.callback(server.wait)
    site.stack.callback(server.signal, signal.SIGQUIT)
    server.wait_until(lambda: run(programs / "pg_isready", "-h", ports.HOST, "-p", port),
                      ignore=Failed)
    return Server([server.pid], {"ADDRESS": f"{ports.HOST}:{port}"})


def _restate(site: Site) -> Server:
    address, admin = ports.reserve_address(), ports.reserve_address()
    [program] = site.cache.home(site.system).glob(
        "node_modules/@restatedev/restate-server-linux-*/bin/restate-server")
    # Its check for updates has no switch. For this process alone, that host is our own loopback.
    hosts = site.folder / "hosts"
    hosts.write_text(f"{ports.HOST} localhost api.github.com\n")
    server = site.stack.enter_context(Process(
        ["unshare", "-rm", "sh", "-c", 'mount --bind "$0" /etc/hosts && exec "$@"', hosts, program,
         "--base-dir", site.folder / "data", "--listen-mode", "tcp", "--bind-ip", ports.HOST,
         "--bind-port", ports.reserve_port(), "--advertised-host", ports.HOST,
         "--log-filter", "warn", "--default-num-partitions", 4],
        env={"RESTATE_INGRESS__BIND_ADDRESS": address, "RESTATE_ADMIN__BIND_ADDRESS": admin,
             "RESTATE_DISABLE_TELEMETRY": "true"}))
    probes = (f"http://{admin}/health", f"http://{address}/restate/health")
    server.wait_until(lambda: all(urllib.request.urlopen(url, timeout=5).status == 200
                                  for url in probes), ignore=OSError)
    return Server([server.pid], {"ADDRESS": address, "ADMIN": admin, "RESTATE_LOGGING": "ERROR"})


def start(site: Site, holdfast: pathlib.Path) -> Server:
    """Waits until the server is ready."""
    if site.system.is_ours:
        return _holdfast(site, holdfast)
    return {"redis": _redis, "postgres": _postgres, "restate": _restate}[site.system.server](site)
