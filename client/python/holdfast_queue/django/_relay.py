"""Finds holdfast-relay, and translates Django's settings into its environment variables.

Secrets travel only in variables and in files without a name, because other users can read a
command line.
"""

from __future__ import annotations

import contextlib
import os
import shutil
import tempfile
from collections.abc import Mapping
from importlib import metadata
from typing import Any

from django.core.management.base import CommandError

from ._settings import Settings

_PROGRAM = "holdfast-relay"
_CLUSTER_VARIABLES = ("USE_TLS", "CA", "CERT", "KEY", "SERVER_NAME", "TOKEN", "TOKEN_FILE")
# These only tune psycopg or libpq.
_IGNORED = {
    "autocommit",
    "connection_factory",
    "context",
    "cursor_factory",
    "prepare_threshold",
    "row_factory",
    "tcp_user_timeout",
}
# Without these, the relay would connect elsewhere, or less securely than Django does.
_UNSUPPORTED = {
    "hostaddr",
    "requirepeer",
    "requiressl",
    "ssl_max_protocol_version",
    "ssl_min_protocol_version",
    "sslcrl",
    "sslcrldir",
}


def find_program() -> str:
    """Prefers the package holdfast-server, even if its virtual environment is not activated."""
    with contextlib.suppress(metadata.PackageNotFoundError):
        for file in metadata.files("holdfast-server") or ():
            if file.name == _PROGRAM and (packaged := shutil.which(str(file.locate()))):
                return os.path.normpath(packaged)
    if found := shutil.which(_PROGRAM):
        return found
    raise CommandError(
        f"could not find {_PROGRAM}; install the package holdfast-server, or put it on the PATH"
    )


def _quote(value: Any) -> str:
    return "'" + str(value).replace("\\", "\\\\").replace("'", "\\'") + "'"


def connection_string(connection: Any) -> str:
    """The parameters with which Django connects, as libpq's key='value' pairs."""
    given = connection.get_connection_params()
    params = {key: given[key] for key in given.keys() - _IGNORED if given[key] not in (None, "")}
    if "hostaddr" in params and "host" not in params:
        params["host"] = params.pop("hostaddr")
    if params.get("ssl_min_protocol_version") == "TLSv1.2":  # The relay's own minimum.
        del params["ssl_min_protocol_version"]
    if unsupported := sorted(params.keys() & _UNSUPPORTED):
        raise CommandError(
            f"the relay does not support {', '.join(unsupported)} in the OPTIONS of "
            f"DATABASES[{connection.alias!r}]; name another alias with --database"
        )
    if role := connection.settings_dict["OPTIONS"].get("assume_role"):
        params["role"] = role
    return " ".join(f"{key}={_quote(value)}" for key, value in sorted(params.items()))


def _inherited_file(content: str | bytes) -> str:
    """Returns a path that stays valid after exec. The file vanishes with the process."""
    if hasattr(os, "memfd_create"):  # A container may have no writable folder.
        descriptor = os.memfd_create("pem")
    else:
        with tempfile.TemporaryFile() as temporary:
            descriptor = os.dup(temporary.fileno())
    with open(descriptor, "wb", closefd=False) as file:
        file.write(content.encode() if isinstance(content, str) else content)
        file.seek(0)
    os.set_inheritable(descriptor, True)
    return f"/dev/fd/{descriptor}"


def _tls_variables(tls: Any) -> dict[str, str]:
    if isinstance(tls, Mapping):
        files = {f"HOLDFAST_{name.upper()}": _inherited_file(pem) for name, pem in tls.items()}
    elif not tls:
        return {}
    elif tls == 1:
        files = {}
    else:
        raise CommandError(
            "the relay cannot use grpc.ChannelCredentials; set the option TLS to True, or to a "
            'dict with "ca", "cert" and "key"'
        )
    # Python's gRPC trusts this file if the settings name no CA.
    roots = os.environ.get("GRPC_DEFAULT_SSL_ROOTS_FILE_PATH", "")
    return {"HOLDFAST_USE_TLS": "true", "HOLDFAST_CA": roots, **files}


def environment(settings: Settings, connection: Any, token_file: str) -> dict[str, str]:
    """This process's variables, in which the settings replace all that name a cluster."""
    if callable(settings.token) and not token_file:
        raise CommandError("the relay cannot call the function in TOKEN; pass --token-file")
    return {
        **os.environ,
        **{f"HOLDFAST_{name}": "" for name in _CLUSTER_VARIABLES},
        **_tls_variables(settings.tls),
        "DATABASE_URL": connection_string(connection),
        "HOLDFAST_ENDPOINT": ",".join(settings.client.endpoints),
        "HOLDFAST_SILENCE_WARNINGS": ",".join(sorted(settings.client._warnings.silenced)),
        "HOLDFAST_TOKEN": "" if token_file else settings.token or "",
        "HOLDFAST_TOKEN_FILE": token_file,
    }
