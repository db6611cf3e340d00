"""Debian's MariaDB on loopback."""

import os
import pathlib
import shutil
from typing import Any, Self

from tests.harness import ports
from tests.harness.process import Process, temporary_folder

_PROGRAM = "/usr/sbin/mariadbd"


class MariaDb(Process):
    """It has the database `shop`, and accepts any user. A `with` block waits until it listens."""

    def __init__(self) -> None:
        if not os.path.exists(_PROGRAM):
            raise SystemExit(f"{_PROGRAM} is missing: install the package mariadb-server-core")
        self.port = ports.reserve_port()
        folder = temporary_folder()
        data = pathlib.Path(folder.name)
        (data / "shop").mkdir()
        as_user: dict[str, Any] = {}
        if os.geteuid() == 0:  # It refuses to run as root.
            as_user = {"user": "nobody", "cwd": "/"}
            for path in (data, data / "shop"):
                shutil.chown(path, "nobody")
        super().__init__(
            [_PROGRAM, "--no-defaults", f"--datadir={data}", f"--socket={data}/socket",
             f"--bind-address={ports.HOST}", f"--port={self.port}", "--skip-grant-tables",
             "--innodb-log-file-size=8M"], **as_user)
        self._cleanup.enter_context(folder)

    def __enter__(self) -> Self:
        try:
            self.wait_until(lambda: ports.accepts(f"{ports.HOST}:{self.port}"), "MariaDB to start")
        except BaseException:
            self.close()
            raise
        return self
