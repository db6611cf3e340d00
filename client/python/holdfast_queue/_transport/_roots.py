"""The CAs that a client trusts unless it has its own: those of gRPC, and the system's.

docs/reference/install.md lists the same places for the `holdfast` command.
"""

from __future__ import annotations

import contextlib
import functools
import glob
import os
import pathlib
import pkgutil
import re
import ssl

_BUNDLES = (
    "/etc/ssl/certs/ca-certificates.crt",
    "/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem",
    "/etc/pki/tls/certs/ca-bundle.crt",
    "/etc/ssl/ca-bundle.pem",
    "/etc/ssl/cert.pem",
)
_FOLDER = "/etc/ssl/certs"
# OpenSSL trusts only these links in a folder, which may also hold other certificates.
_HASHED = "[0-9a-f]" * 8 + ".[0-9]*"
_CERTIFICATE = re.compile(rb"-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----")
# With these, a program has told gRPC which CAs to trust.
_GRPC_FILE = "GRPC_DEFAULT_SSL_ROOTS_FILE_PATH"
_GRPC_CHOICES = (_GRPC_FILE, "GRPC_USE_SYSTEM_ROOTS_OVER_LANGUAGE_CALLBACK")


def grpc_roots() -> bytes:
    """The PEM that gRPC trusts by itself. Raises OSError."""
    if path := os.environ.get(_GRPC_FILE):
        return pathlib.Path(path).read_bytes()
    return _bundled_roots()


def default_roots() -> bytes | None:
    """Returns PEM, or None if gRPC's own CAs are all. A process reads the files once."""
    if any(map(os.environ.get, _GRPC_CHOICES)):
        return None
    return _with_system(os.environ.get("SSL_CERT_FILE", ""), os.environ.get("SSL_CERT_DIR", ""))


def _bundled_roots() -> bytes:
    return pkgutil.get_data("grpc._cython", "_credentials/roots.pem") or b""


@functools.lru_cache(maxsize=1)
def _with_system(file: str, folders: str) -> bytes | None:
    paths = [next(filter(os.path.isfile, _BUNDLES), ""), file]
    for folder in filter(None, (_FOLDER, *folders.split(os.pathsep))):
        paths += sorted(glob.glob(os.path.join(glob.escape(folder), _HASHED)))
    known: dict[bytes, bytes] = {}
    with contextlib.suppress(OSError):  # Some distributions build gRPC without CAs.
        known = _certificates(_bundled_roots())
    found: dict[bytes, bytes] = {}
    for path in filter(os.path.isfile, paths):
        with contextlib.suppress(OSError):
            found.update(_certificates(pathlib.Path(path).read_bytes()))
    added = [pem for key, pem in found.items() if key not in known and _is_readable(pem)]
    return b"\n".join([*known.values(), *added, b""]) if added else None


def _certificates(text: bytes) -> dict[bytes, bytes]:
    """The keys have no line breaks, which differ between copies."""
    return {b"".join(pem.split()): pem for pem in _CERTIFICATE.findall(text)}


def _is_readable(pem: bytes) -> bool:
    """A damaged certificate would hide the later ones from gRPC, and all from `ssl`."""
    try:
        ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT).load_verify_locations(cadata=pem.decode("ascii"))
    except (ssl.SSLError, ValueError):
        return False
    return True
