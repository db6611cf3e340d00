"""Channels to one node: keepalive, sizes, TLS and the token."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any, Callable

import grpc

from .._model import _checks
from .._model._errors import Unavailable
from . import _green
from ._inherited_sockets import prepare_channel
from ._roots import default_roots

MESSAGE_BYTES_MAX = 128 << 20

_OPTIONS: dict[str, Any] = {
    "grpc.max_receive_message_length": MESSAGE_BYTES_MAX,
    "grpc.max_send_message_length": MESSAGE_BYTES_MAX,
    # A silent node is noticed after 13 s. The server allows one ping in 5 s.
    "grpc.keepalive_time_ms": 8000,
    "grpc.keepalive_timeout_ms": 5000,
    "grpc.http2.ping_timeout_ms": 5000,  # Newer versions of gRPC use this one instead.
    "grpc.keepalive_permit_without_calls": 1,
    "grpc.http2.max_pings_without_data": 0,
    # A worker keeps its connection for calls, even if it has needed only its socket for a while.
    "grpc.client_idle_timeout_ms": 2**31 - 1,
    # A node that starts is found at once, also under a new address.
    "grpc.initial_reconnect_backoff_ms": 50,
    "grpc.max_reconnect_backoff_ms": 1000,
    "grpc.min_reconnect_backoff_ms": 2000,  # this is also how long a connection may take
    "grpc.dns_min_time_between_resolutions_ms": 50,
    # Our own retries carry request ids. gRPC's can hang a stream after a proxy's error page.
    "grpc.enable_retries": 0,
    "grpc.enable_http_proxy": 0,
    # Closing one client's channel ends no connection of another.
    "grpc.use_local_subchannel_pool": 1,
}


def tls_credentials(tls: Any) -> Any:
    """Turns {"ca", "cert", "key"} into gRPC's credentials. Other values stay as they are."""
    if not isinstance(tls, (Mapping, grpc.ChannelCredentials)):
        if tls and tls != 1:
            raise _checks.wrong_type("tls", tls, "True, a dict or grpc.ChannelCredentials")
        return bool(tls)
    if not isinstance(tls, Mapping):
        return tls
    if set(tls) - {"ca", "cert", "key"} or ("cert" in tls) != ("key" in tls):
        raise ValueError('tls takes "ca", and "cert" together with "key"')
    pems = {name: text.encode() if isinstance(text, str) else text for name, text in tls.items()}
    for name, pem in pems.items():
        if not isinstance(pem, bytes) or b"-----BEGIN " not in pem:
            raise ValueError(f'tls["{name}"] must be the contents of a PEM file')
    roots = pems.get("ca") or default_roots()
    return grpc.ssl_channel_credentials(roots, pems.get("key"), pems.get("cert"))


def pem_of(tls: Any, *names: str) -> bytes | None:
    """Joins these parts of `tls`, if it has them. Requires that tls_credentials takes it."""
    parts = [tls[name] for name in names if isinstance(tls, Mapping) and name in tls]
    return b"\n".join(one.encode() if isinstance(one, str) else one for one in parts) or None


def bearer(token: str) -> tuple[tuple[str, str], ...]:
    """Tokens often come from files, with a line break. gRPC's error would print the token."""
    token = token.lstrip("\ufeff").strip()
    if not (token.isascii() and token.isprintable()):
        raise ValueError("the token must be one line of ASCII text")
    return (("authorization", f"Bearer {token}"),) if token else ()


@dataclass(frozen=True)
class ChannelOptions:
    """tls: True trusts gRPC's and the system's CAs. token: sent as `authorization: Bearer`.

    ca, identity: if `tls` was made from PEM, its roots, and its certificate with the key.
    server_name: the name in the node's certificate; "": the endpoint's host.
    headers: sent with all calls but Work.
    """

    tls: bool | grpc.ChannelCredentials = False
    token: str | Callable[[], str] = field(default="", repr=False)
    extra: tuple[tuple[str, Any], ...] = ()
    ca: bytes | None = field(default=None, repr=False)
    identity: bytes | None = field(default=None, repr=False)
    server_name: str = ""
    headers: tuple[tuple[str, str], ...] = ()

    def __post_init__(self) -> None:
        if callable(self.token):
            _checks.plain_function(self.token, "token")
        elif not isinstance(self.token, str):  # The message must not show the value.
            raise TypeError(
                f"token must be a string or a function, not {type(self.token).__name__}"
            )
        else:
            bearer(self.token)

    @property
    def metadata(self) -> tuple[tuple[str, str], ...]:
        return self.authorization + self.headers

    @property
    def authorization(self) -> tuple[tuple[str, str], ...]:
        try:
            return bearer(self.token() if callable(self.token) else self.token)
        except Exception as error:  # Any other exception would end a thread of the worker.
            message = f"the token function failed: {error}"
            raise Unavailable(
                message, reason="NOT_AUTHENTICATED", retryable=True, outcome_known=True
            ) from error


def open_channel(endpoint: str, options: ChannelOptions) -> Any:
    """Connects at its first call."""
    _green.prepare_grpc()
    target = "dns:///" + endpoint.replace("%", "%25").replace("[", "%5B").replace("]", "%5D")
    arguments = list({**_OPTIONS, **prepare_channel(), **dict(options.extra)}.items())
    if not options.tls:
        return grpc.insecure_channel(target, options=arguments)
    if options.server_name:
        arguments.append(("grpc.ssl_target_name_override", options.server_name))
    credentials = tls_credentials({}) if options.tls is True else options.tls
    return grpc.secure_channel(target, credentials, options=arguments)
