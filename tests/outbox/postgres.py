"""Debian's PostgreSQL and PgBouncer on loopback."""

import contextlib
import glob
import os
import pathlib
import shutil
import signal
import subprocess
import uuid
from collections.abc import Iterator

import psycopg

from tests.harness import ports
from tests.harness.process import Process, temporary_folder
from tests.harness.wait import wait_until

# Both programs refuse to run as root.
_AS_USER = {"user": "nobody", "cwd": "/"} if os.geteuid() == 0 else {}


def _program(name: str) -> str:
    found = sorted(glob.glob(f"/usr/lib/postgresql/*/bin/{name}") + glob.glob(f"/usr/sbin/{name}"))
    if not found:
        raise SystemExit(f"{name} is missing: install the packages postgresql and pgbouncer")
    return found[-1]


class Postgres:
    """A server that syncs its commits. It runs until close()."""

    def __init__(self) -> None:
        self._temporary = temporary_folder()
        self.folder = pathlib.Path(self._temporary.name)
        self.port = ports.reserve_port()
        self.password = uuid.uuid4().hex
        if _AS_USER:
            shutil.chown(self.folder, _AS_USER["user"])
        data, secret = self.folder / "data", self.folder / "password"
        secret.write_text(self.password)
        subprocess.run([_program("initdb"), "--no-sync", "--no-locale", "--encoding=UTF8",
                        "--auth=md5", "--username=test", f"--pwfile={secret}", data],
                       check=True, stdout=subprocess.DEVNULL, **_AS_USER)
        self._server = Process(
            [_program("postgres"), "-D", data, "-h", ports.HOST, "-p", self.port, "-k", "",
             "--dynamic_shared_memory_type=mmap", "--timezone=Asia/Kathmandu"], **_AS_USER)
        self.start()

    def url(self, database: str = "postgres") -> str:
        return f"postgresql://test:{self.password}@{ports.HOST}:{self.port}/{database}"

    def create_database(self, options: str = "") -> str:
        """Returns its URL."""
        name = "test_" + uuid.uuid4().hex
        with psycopg.connect(self.url(), autocommit=True) as connection:
            connection.execute(f"CREATE DATABASE {name} {options}")
        return self.url(name)

    def start(self) -> None:
        def connect() -> psycopg.Connection:
            # After a kill, it refuses to start until its old children have ended.
            if not self._server.running():
                self._server.start()
            return psycopg.connect(self.url())

        wait_until(connect, "PostgreSQL to start", ignore=psycopg.OperationalError).close()

    def kill(self) -> None:
        """Kills the children too, so that nothing flushes the WAL's buffers."""
        pid = self._server.pid
        self._server.signal(signal.SIGSTOP)
        for stat in pathlib.Path("/proc").glob("[0-9]*/stat"):
            with contextlib.suppress(OSError):
                if int(stat.read_text().rpartition(")")[2].split()[1]) == pid:
                    os.kill(int(stat.parent.name), signal.SIGKILL)
        self._server.kill()

    def close(self) -> None:
        self._server.signal(signal.SIGQUIT)
        self._server.wait()
        self._server.close()
        self._temporary.cleanup()

    @contextlib.contextmanager
    def bouncer(self, url: str) -> Iterator[str]:
        """Yields the URL of the same database through a pool in transaction mode."""
        port = ports.reserve_port()
        users, config = self.folder / "users", self.folder / "pgbouncer.ini"
        users.write_text(f'"test" "{self.password}"\n')
        config.write_text(
            f"[databases]\n* = host={ports.HOST} port={self.port}\n[pgbouncer]\n"
            f"listen_addr = {ports.HOST}\nlisten_port = {port}\nunix_socket_dir =\n"
            f"auth_file = {users}\npool_mode = transaction\nserver_round_robin = 1\n")
        with Process([_program("pgbouncer"), config], **_AS_USER) as bouncer:
            bouncer.wait_until(lambda: ports.accepts(f"{ports.HOST}:{port}"))
            yield url.replace(f":{self.port}/", f":{port}/")
