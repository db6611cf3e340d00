"""Reads a broker's URL and its options. No error shows the token.

holdfast://[:TOKEN@]HOST[:PORT][,HOST[:PORT]...][/NAMESPACE][?OPTION=VALUE&...]
"""

from __future__ import annotations

import warnings
from collections.abc import Mapping
from typing import Any, NamedTuple
from urllib.parse import parse_qsl, quote, unquote

from .._broker._settings import Settings
from .._model._durations import seconds
from .._model._limits import LEASE_MAX_S
from .._transport._channel import bearer
from .._transport._endpoints import parse_endpoints

SCHEMES = ("holdfast", "holdfasts")
_OPTIONS = ("token", "tls", "ca", "cert", "key", "server_name", "lease", "zero_first")
# The keys of Celery's broker_use_ssl. For Redis, they begin with "ssl_".
_SSL_KEYS = {
    "ca": "ca_certs",
    "cert": "certfile",
    "key": "keyfile",
    "server_name": "server_hostname",
}
# Ignoring these would merge the queues of applications that Redis or SQS kept apart.
_PREFIX_OPTIONS = ("global_keyprefix", "queue_name_prefix")
_REDIS_DEFAULT_PATH = "0"  # There, it is the same as no path.
_LEASE_MIN_S = 1.0
_QUEUE_ORDER = (
    "Holdfast ignores queue_order_strategy, so a worker does not prefer its first queue. Give "
    "urgent tasks a priority in one queue, or their own workers."
)
_FLAGS = {"true": True, "1": True, "yes": True, "false": False, "0": False, "no": False}


class Configuration(NamedTuple):
    """lease: None for each queue's own. zero_first: priorities count as on Redis."""

    settings: Settings
    lease: float | None
    zero_first: bool


def configure(connection: Any) -> Configuration:
    """Reads a kombu Connection, and moves the parts of its URLs to its other attributes.

    Celery logs and reports these attributes, and hides only the password. The result is the same
    for a connection that has been through this before.
    """
    if "://" in (connection.hostname or ""):
        _spread(connection)
    options = connection.transport_options = dict(connection.transport_options)
    connection.password = options.pop("token", None) or connection.password
    hosts = connection.hostname
    if hosts and ":" not in hosts and connection.port:
        hosts = f"{hosts}:{connection.port}"
    ssl = connection.ssl if isinstance(connection.ssl, Mapping) else {}
    tls = {
        name: str(options.get(name) or ssl.get(key) or ssl.get(f"ssl_{key}") or "")
        for name, key in _SSL_KEYS.items()
    }
    prefix = next((options[name] for name in _PREFIX_OPTIONS if options.get(name)), "")
    path = connection.virtual_host.strip("/")
    bearer(token := str(connection.password or ""))
    settings = Settings(
        endpoints=tuple(parse_endpoints(hosts)) if hosts else (),
        token=token,
        tls=bool(connection.ssl or tls["server_name"]) or _flag(options, "tls"),
        namespace=".".join(filter(None, [path != _REDIS_DEFAULT_PATH and path, prefix])),
        **tls,
    )
    has_queue_order = options.get("queue_order_strategy", "round_robin") != "round_robin"
    if has_queue_order:
        warnings.warn(_QUEUE_ORDER, stacklevel=1)
    has_redis_priorities = has_queue_order or "priority_steps" in options
    zero_first = _flag(options, "zero_first", default=has_redis_priorities)
    return Configuration(settings, _lease(options.get("lease")), zero_first)


def _spread(connection: Any) -> None:
    """The library moves between the nodes, so kombu's list of URLs becomes one list of hosts."""
    hosts, options = [], dict(connection.transport_options)
    for url in filter(str.strip, [connection.hostname, *connection.alt]):
        scheme, _, rest = url.strip().rpartition("://")
        if scheme and scheme.lower() not in SCHEMES:
            raise ValueError(
                "each URL of the broker must begin with holdfast:// or holdfasts://; to use "
                "another broker, such as memory:// in tests, also set broker_transport to None"
            )
        rest, _, query = rest.partition("?")
        credentials, _, rest = rest.rpartition("@")
        host, _, namespace = rest.partition("/")
        user, _, password = credentials.partition(":")
        hosts.append(host)
        connection.password = unquote(password or user) or connection.password
        connection.virtual_host = unquote(namespace) or connection.virtual_host
        connection.ssl = connection.ssl or scheme.lower() == "holdfasts"
        options.update(_query(query))
    connection.hostname = ",".join(dict.fromkeys(filter(None, hosts)))
    connection.transport_options, connection.alt, connection.cycle = options, [], None


def _query(query: str) -> dict[str, str]:
    options = dict(parse_qsl(query.replace("+", "%2B"), keep_blank_values=True))
    if not all(name in _OPTIONS for name in options):
        raise ValueError(f"the broker's URL has an unknown option; it takes {', '.join(_OPTIONS)}")
    return options


def _flag(options: Mapping[str, Any], name: str, default: bool = False) -> bool:
    value = _FLAGS.get(str(options.get(name, default)).lower())
    if value is None:
        raise ValueError(f"the broker's option {name} must be true or false")
    return value


def _lease(value: Any) -> float | None:
    if value is None:
        return None
    is_number = isinstance(value, str) and value.isascii() and value.replace(".", "", 1).isdigit()
    lease = seconds(float(value) if is_number else value, "the broker's option lease")
    if not _LEASE_MIN_S <= lease <= LEASE_MAX_S:
        raise ValueError("the broker's option lease must be between 1 s and 30 days")
    return lease


def to_url(settings: Settings, mask: str | None) -> str:
    """mask: stands for the token. None shows it."""
    scheme = SCHEMES[bool(settings.tls or settings.ca or settings.cert)]
    token = settings.token and f":{quote(settings.token, safe='') if mask is None else mask}@"
    return f"{scheme}://{token}{','.join(settings.endpoints)}/{quote(settings.namespace)}"
