"""Reads the variables of the `holdfast` command, with its rules. docs/cli.md lists them."""

from __future__ import annotations

import codecs
import contextlib
import os
import re
from collections.abc import Iterator, Mapping
from typing import Any, Callable

from ._channel import bearer
from ._endpoints import parse_endpoints, parse_server_name

_FILE_BYTES_MAX = 4 << 20
_PEM_VARIABLES = {"ca": "HOLDFAST_CA", "cert": "HOLDFAST_CERT", "key": "HOLDFAST_KEY"}
_SECRET = re.compile(r"^\W*(Bearer +)?(hf_|eyJ|LS0t)|-----|\n")


def _text(variable: str) -> str:
    """An empty variable counts as unset."""
    return os.environ.get(variable, "").strip()


@contextlib.contextmanager
def _blaming(variable: str) -> Iterator[None]:
    try:
        yield
    except ValueError as error:
        raise ValueError(f"{variable}: {error}") from None


def read_file(path: str) -> str:
    """Returns the file's lines that have text, without the spaces around them."""
    try:
        with open(path, "rb") as file:
            data = file.read(_FILE_BYTES_MAX + 1)
    except OSError as error:
        if _SECRET.search(path):
            raise ValueError("it takes the name of a readable file, not its contents") from None
        raise ValueError(f"could not read {path!r}: {error.strerror}") from None
    if len(data) > _FILE_BYTES_MAX:
        raise ValueError(f"{path!r} is larger than 4 MiB")
    is_wide = data.startswith((codecs.BOM_UTF16_LE, codecs.BOM_UTF16_BE))  # from PowerShell's `>`
    lines = data.decode("utf-16" if is_wide else "utf-8-sig", "replace").splitlines()
    text = "".join(f"{line}\n" for line in map(str.strip, lines) if line)
    if not text:
        raise ValueError(f"{path!r} is empty")
    return text


def _read_token(path: str) -> str:
    token = read_file(path)
    bearer(token)
    return token


class _RenewedJwt:
    """A file whose JWT is replaced before it expires, as in Kubernetes. Thread-safe."""

    def __init__(self, path: str, token: str) -> None:
        self._path = os.path.abspath(path)
        self._token = token

    def __call__(self) -> str:
        with contextlib.suppress(ValueError):  # While the file is missing or empty, the JWT stays.
            self._token = _read_token(self._path)
        return self._token


def _token() -> str | Callable[[], str]:
    if path := _text("HOLDFAST_TOKEN_FILE"):
        with _blaming("HOLDFAST_TOKEN_FILE"):
            token = _read_token(path)
        # Only a JWT gets a function, which slows calls down. A pipe can be read only once.
        is_renewed = token.startswith("eyJ") and os.path.isfile(path)
        return _RenewedJwt(path, token) if is_renewed else token
    with _blaming("HOLDFAST_TOKEN"):
        bearer(token := _text("HOLDFAST_TOKEN"))
    return token


def _uses_tls() -> bool:
    value = _text("HOLDFAST_USE_TLS")
    if value.lower() in ("true", "1", "yes", "on"):
        return True
    if value.lower() in ("false", "0", "no", "off", ""):
        return False
    raise ValueError(f"HOLDFAST_USE_TLS is {value!r}, but must be true or false")


def _pems(given: Mapping[str, Any]) -> dict[str, Any]:
    """Adds the parts that `given` lacks. A certificate and its key are one part."""
    has_pair = "cert" in given or "key" in given
    if not has_pair and bool(_text("HOLDFAST_CERT")) != bool(_text("HOLDFAST_KEY")):
        raise ValueError("HOLDFAST_CERT and HOLDFAST_KEY work only together")
    pems = dict(given)
    for name, variable in _PEM_VARIABLES.items():
        is_given = name in given if name == "ca" else has_pair
        if not is_given and (path := _text(variable)):
            with _blaming(variable):
                pems[name] = read_file(path)
                if "-----BEGIN " not in pems[name]:
                    raise ValueError(f"{path!r} is not a PEM file")
    return pems


def with_environment(explicit: dict[str, Any]) -> dict[str, Any]:
    """Returns the arguments of a Client. It reads no variable that `explicit` overrides."""
    options = {name: value for name, value in explicit.items() if value is not None}
    if "endpoints" not in options and (endpoints := _text("HOLDFAST_ENDPOINT")):
        with _blaming("HOLDFAST_ENDPOINT"):
            options["endpoints"] = parse_endpoints(endpoints)
    if "server_name" not in options and options.get("tls") not in (False, ""):
        with _blaming("HOLDFAST_SERVER_NAME"):
            options["server_name"] = parse_server_name(_text("HOLDFAST_SERVER_NAME"))
    if "tls" not in options:
        uses_tls = _uses_tls() or bool(options["server_name"])
        options["tls"] = _pems({}) or uses_tls
    elif isinstance(tls := options["tls"], Mapping):
        options["tls"] = _pems(tls)
    elif tls == 1:
        options["tls"] = _pems({}) or True
    if "token" not in options:
        options["token"] = _token()
    return options
