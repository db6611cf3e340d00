"""Connections beside gRPC's, for `h2`. They trust and present the same certificates."""

from __future__ import annotations

import contextlib
import functools
import os
import signal
import socket
import ssl

import grpc

from .._model._forks import is_uwsgi_master
from . import _green
from ._channel import ChannelOptions
from ._roots import default_roots, grpc_roots

# Only gRPC can follow these variables.
_TLS_VARIABLES = ("GRPC_SSL_CIPHER_SUITES", "GRPC_USE_SYSTEM_ROOTS_OVER_LANGUAGE_CALLBACK")


def can_use_sockets(options: ChannelOptions) -> bool:
    """False: leave the connection to gRPC."""
    # A write to a broken connection would kill the process, and `ssl` takes no MSG_NOSIGNAL.
    if hasattr(signal, "SIGPIPE") and signal.getsignal(signal.SIGPIPE) != signal.SIG_IGN:
        return False
    # A socket of gevent or eventlet belongs to one thread, and a plain one stops all greenlets.
    if _green.uses_gevent() or _green.uses_eventlet() or socket.socket.__module__ != "socket":
        return False
    if options.extra or is_uwsgi_master() or _is_instrumented():
        return False
    if not options.tls:
        return True
    if any(map(os.environ.get, _TLS_VARIABLES)):
        return False
    if options.identity is not None:
        return hasattr(os, "memfd_create")
    return options.tls is True or options.ca is not None  # gRPC's credentials are opaque.


def connect(endpoint: str, options: ChannelOptions, timeout: float) -> socket.socket:
    """Requires can_use_sockets. timeout: for each step. Raises OSError or ValueError."""
    host, _, port = endpoint.rpartition(":")
    host = host.strip("[]")
    context = _context(options.ca, options.identity) if options.tls else None
    with contextlib.ExitStack() as on_error:
        connection = on_error.enter_context(socket.create_connection((host, int(port)), timeout))
        connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        if context is not None:
            name = options.server_name or host
            connection = context.wrap_socket(connection, server_hostname=name)
        on_error.pop_all()
    return connection


def _is_instrumented() -> bool:
    """Tracers wrap these functions to add their interceptors."""
    return any(
        hasattr(one, "__wrapped__") or getattr(one, "__module__", "") != "grpc"
        for one in (grpc.insecure_channel, grpc.secure_channel)
    )


@functools.lru_cache(maxsize=8)
def _context(ca: bytes | None, identity: bytes | None) -> ssl.SSLContext:
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.minimum_version = ssl.TLSVersion.TLSv1_2
    roots = ca or default_roots() or grpc_roots()
    context.load_verify_locations(cadata=roots.decode("ascii", "ignore"))
    context.set_alpn_protocols(["h2"])
    if identity is not None:
        # `ssl` reads a key only from a file, and this one never reaches a disk.
        with open(os.memfd_create("holdfast-tls"), "wb") as file:
            file.write(identity)
            file.flush()
            # Without a password, OpenSSL would prompt for that of an encrypted key.
            context.load_cert_chain(f"/proc/self/fd/{file.fileno()}", password="")
    return context
