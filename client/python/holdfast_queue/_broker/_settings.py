"""Which cluster a Celery application uses, and the names of its queues there."""

from __future__ import annotations

import hashlib
import re
from dataclasses import dataclass, field

from .._client._client import Client
from .._transport._environment import read_file

_NAME_BYTES_MAX = 200
_ILLEGAL = re.compile(r"^-|[^A-Za-z0-9+/;._()-]")


@dataclass(frozen=True)
class Settings:
    """Empty fields fall back to the variables of Client.from_environment.

    ca, cert, key: the names of PEM files. namespace: begins the name of every queue.
    """

    endpoints: tuple[str, ...] = ()
    token: str = field(default="", repr=False)
    tls: bool = False
    ca: str = ""
    cert: str = ""
    key: str = ""
    server_name: str = ""
    namespace: str = ""

    def connect(self) -> Client:
        files = {"ca": self.ca, "cert": self.cert, "key": self.key}
        pems = {name: read_file(path) for name, path in files.items() if path}
        return Client.from_environment(
            endpoints=self.endpoints or None,
            token=self.token or None,
            tls=pems or self.tls or None,
            server_name=self.server_name or None,
        )

    def queue(self, name: str) -> str:
        """Returns the cluster's name for a queue. Different names stay different."""
        full = f"{self.namespace}.{name}" if self.namespace else name
        legal = _ILLEGAL.sub(lambda found: "$" + found[0].encode().hex("$"), full)
        if len(legal) <= _NAME_BYTES_MAX:
            return legal
        digest = hashlib.sha256(full.encode()).hexdigest()[:32]
        return f"{legal[: _NAME_BYTES_MAX - len(digest) - 1]}${digest}"
