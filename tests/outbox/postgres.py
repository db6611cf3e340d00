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
from tests.harness.process import Process, run, temporary_folder
from tests.harness.wait import wait_until

# Both programs refuse to run as root.
_AS_USER = {"user": "nobody", "cwd": "/"} if os.geteuid() == 0 else {}


def _program(name: str) -> str:
    found = sorted(glob.glob(f"/usr/lib/postgresql/*/bin/{name}") + glob.glob(f"/usr/sbin/{name}"))
    if not found:
        raise SystemExit(f"{name} is missing: install the packages postgresql and pgbouncer")
    return found[-1]


class Postgres:
    """A server that syncs its commits. It runs until close().

    With `original`, it starts from a physical copy of that server, and with `standby` follows it.
    With `unix_socket`, it also listens in `folder`.
    """

    def __init__(self, original: "Postgres | None" = None, *, standby: bool = False,
                 unix_socket: bool = False) -> None:
        self._temporary = temporary_folder()
        self.folder = pathlib.Path(self._temporary.name)
        self.port = ports.reserve_port()
        self.password: str = original.password if original else uuid.uuid4().hex
        if _AS_USER:
            shutil.chown(self.folder, _AS_USER["user"])
        data, secret = self.folder / "data", self.folder / "password"
        secret.write_text(self.password)
        if original:
            create = [_program("pg_basebackup"), "--checkpoint=fast", "--no-manifest",
                      "--dbname", original.url(), *["--write-recovery-conf"] * standby]
        else:
            create = [_program("initdb"), "--no-locale", "--encoding=UTF8", "--auth=md5",
                      "--username=test", f"--pwfile={secret}"]
        subprocess.run([*create, "--no-sync", "-D", str(data)], check=True,
                       stdout=subprocess.DEVNULL, **_AS_USER)
        self._server = Process(
            [_program("postgres"), "-D", data, "-h", ports.HOST, "-p", self.port,
             "-k", self.folder if unix_socket else "",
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

    def copy_from_template(self, url: str) -> str:
        """Ends the connections to a database, and returns the URL of a copy."""
        name = url.rpartition("/")[2]
        with psycopg.connect(self.url(), autocommit=True) as connection:
            connection.execute(f"ALTER DATABASE {name} ALLOW_CONNECTIONS false")
            wait_until(lambda: not connection.execute(
                "SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE datname = %s",
                [name]).fetchall())
            copy = self.create_database(f"TEMPLATE {name}")
            connection.execute(f"ALTER DATABASE {name} ALLOW_CONNECTIONS true")
        return copy

    def copy_from_dump(self, url: str) -> str:
        """Returns the URL of a new database with the contents of another."""
        copy = self.create_database()
        dump = run(_program("pg_dump"), url).stdout
        run(_program("psql"), "-X", "--set=ON_ERROR_STOP=1", copy, stdin=dump)
        return copy

    def same_database(self, url: str) -> str:
        """Returns the URL of this server's copy of another server's database."""
        return self.url(url.rpartition("/")[2])

    def start(self) -> None:
        def connect() -> psycopg.Connection:
            # After a kill, it refuses to start until its old children have ended.
            if not self._server.running():
                self._server.start()
            return psycopg.connect(self.url())

        wait_until(connect, "PostgreSQL to start", ignore=psycopg.OperationalError).close()

    def restart(self) -> None:
        self._server.signal(signal.SIGINT)
        self._server.wait()
        self.start()

    def kill(self) -> None:
        """Kills the children too, so that nothing flushes the WAL's buffers."""
        self._server.signal(signal.SIGSTOP)
        self._signal_children(signal.SIGKILL)
        self._server.kill()

    @contextlib.contextmanager
    def frozen(self) -> Iterator[None]:
        """Connections stay open, but get no response."""
        self._server.signal(signal.SIGSTOP)
        try:
            self._signal_children(signal.SIGSTOP)
            yield
        finally:
            self._signal_children(signal.SIGCONT)
            self._server.signal(signal.SIGCONT)

    def _signal_children(self, number: int) -> None:
        pid = self._server.pid
        for stat in pathlib.Path("/proc").glob("[0-9]*/stat"):
            with contextlib.suppress(OSError):
                if int(stat.read_text().rpartition(")")[2].split()[1]) == pid:
                    os.kill(int(stat.parent.name), number)

    def close(self) -> None:
        self._server.signal(signal.SIGQUIT)
        self._server.wait()
        self._server.close()
        self._temporary.cleanup()

    @contextlib.contextmanager
    def bouncer(self, url: str, mode: str = "transaction", *,
                round_robin: bool = True) -> Iterator[str]:
        """Yields the URL of the same database through a pool."""
        port = ports.reserve_port()
        users, config = self.folder / "users", self.folder / "pgbouncer.ini"
        users.write_text(f'"test" "{self.password}"\n')
        config.write_text(
            f"[databases]\n* = host={ports.HOST} port={self.port}\n[pgbouncer]\n"
            f"listen_addr = {ports.HOST}\nlisten_port = {port}\nunix_socket_dir =\n"
            f"auth_file = {users}\npool_mode = {mode}\nserver_round_robin = {round_robin:d}\n")
        with Process([_program("pgbouncer"), config], **_AS_USER) as bouncer:
            bouncer.wait_until(lambda: ports.accepts(f"{ports.HOST}:{port}"))
            yield url.replace(f":{self.port}/", f":{port}/")
