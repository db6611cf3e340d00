"""Endpoints as people write them, with the same rules as the `holdfast` command.

127.0.0.1:7400            an address and a port
node-1:7400, node-2:7400  several nodes: commas or spaces between them
node-1                    without a port: 7400
[::1]:7400, ::1           IPv6
"""

from __future__ import annotations

import ipaddress
import re
from collections.abc import Iterable

from .._model import _checks

DEFAULT_PORT = "7400"
ENDPOINTS_MAX = 100


def _wrong(text: str, why: str) -> ValueError:
    return ValueError(f"endpoint {text!r}: {why}")


def _is_ipv6(text: str) -> bool:
    try:
        ipaddress.IPv6Address(text.partition("%")[0])
        return True
    except ValueError:
        return False


def _is_port(text: str) -> bool:
    return re.fullmatch(r"[0-9]{1,5}", text) is not None and 1 <= int(text) <= 65535


def _bare_ipv6(text: str) -> str:
    address, _, port = text.rpartition(":")
    has_port = _is_ipv6(address) and _is_port(port)
    if not _is_ipv6(text):
        if has_port:
            return f"[{address}]:{port}"
        raise _wrong(text, "this is neither HOST:PORT nor an IPv6 address")
    if has_port:
        raise _wrong(
            text,
            "it is unclear whether the last part is a port; "
            f"write [{address}]:{port} or [{text}]:{DEFAULT_PORT}",
        )
    return f"[{text}]:{DEFAULT_PORT}"


def _parse(text: str) -> str:
    if "://" in text:
        scheme = text[: text.index("://") + 3]
        hint = ", and pass tls=True" if scheme.lower() in ("https://", "grpcs://") else ""
        raise _wrong(text, f"write HOST:PORT, without {scheme}{hint}")
    if re.search(r"[/@?#=]", text):
        raise _wrong(text, "write HOST:PORT and nothing else")
    if text.startswith("["):
        host, bracket, rest = text[1:].partition("]")
        if not bracket or not _is_ipv6(host) or (rest and not rest.startswith(":")):
            raise _wrong(text, "write [ADDRESS]:PORT")
        host, port = f"[{host}]", rest[1:] if rest else DEFAULT_PORT
    elif text.count(":") > 1:
        return _bare_ipv6(text)
    else:
        host, colon, port = text.partition(":")
        port = port if colon else DEFAULT_PORT
    if not host:
        raise _wrong(text, "the host is missing; write HOST:PORT")
    if not _is_port(port):
        raise _wrong(text, f"{port!r} is not a port number from 1 to 65535")
    return f"{host}:{port}"


def parse_server_name(text: str) -> str:
    """Returns a DNS name or an address without brackets, or "" for none."""
    name = text.strip()
    if _is_ipv6(address := name.removeprefix("[").removesuffix("]")):
        return address
    if not re.fullmatch(r"[A-Za-z0-9_.-]{0,253}", name):
        raise ValueError(f"the server name must be a DNS name or an address, not {text!r}")
    return name


def is_loopback(endpoint: str) -> bool:
    """endpoint: as parse_endpoints returns it. It resolves no name."""
    host = endpoint.rpartition(":")[0].strip("[]").lower()
    try:
        address = ipaddress.ip_address(host)
    except ValueError:
        return host.removesuffix(".") == "localhost"
    return (getattr(address, "ipv4_mapped", None) or address).is_loopback


def parse_endpoints(endpoints: str | Iterable[str]) -> list[str]:
    """Returns each as HOST:PORT, without repetitions. Raises ValueError, saying what to write."""
    parts = [endpoints] if isinstance(endpoints, str) else _checks.several(endpoints, "endpoints")
    parts = [_checks.text(part, "each of the endpoints") for part in parts]
    texts = [text for part in parts for text in re.split(r"[\s,]+", part) if text]
    if not texts:
        raise ValueError("no endpoint is given; write HOST:PORT, as in 127.0.0.1:7400")
    if re.search(r"[@?=]", "".join(texts)):
        raise ValueError(
            "the endpoint is not shown, because it may contain a password; "
            "write HOST:PORT and nothing else"
        )
    if len(texts) > ENDPOINTS_MAX:
        raise ValueError(f"there are {len(texts)} endpoints, and the limit is {ENDPOINTS_MAX}")
    return list(dict.fromkeys(_parse(text) for text in texts))
