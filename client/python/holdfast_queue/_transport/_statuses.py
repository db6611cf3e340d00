"""Decides whether the status of a failed call came from Holdfast, from gRPC, or from a stranger.

A foreign status, such as a proxy's, says nothing about the request, whatever its code. So it
becomes UNAVAILABLE with an unknown outcome, and the rest of the library can trust the codes.
"""

from __future__ import annotations

import contextlib
import re
from typing import Any

import grpc
from google.protobuf.message import DecodeError
from google.rpc import status_pb2

from .._model._errors import HoldfastError, TooLarge, Unavailable, from_status
from ._channel import MESSAGE_BYTES_MAX

_TEXT_MAX = 100
# The rejections without an ErrorInfo: those of rpc/ and server/net/http2, and one of grpcio.
_FINAL = re.compile(
    r"This node has no such method|This method requires a node certificate|The metadata has \d"
    r"|The request is malformed, or has|The grpc-encoding must be|Exception serializing request"
)
_OVERLOADED = "The node is overloaded."
# A response exceeds our own limit if gRPC reads a page's text as the length of a message.
_TOO_LARGE = re.compile(
    r"Sent message larger than max"
    rf"|Received message larger than max \(\d+ vs\. (?!{MESSAGE_BYTES_MAX}\))"
)
# A broken connection gives these codes too, so only the text can show that there was a response.
_TRANSPORT_CODES = ("UNAVAILABLE", "DEADLINE_EXCEEDED", "CANCELLED", "UNKNOWN", "INTERNAL")
_RESPONSE = re.compile(
    r"^$|upstream|No status received|END_STREAM|Exception deserializing|Failed parsing HTTP/2"
    r"|RST_STREAM with error code (?!8)"  # A node cancels a call with 8 at its deadline.
)
# gRPC had no connection, so the request never left this process.
_UNSENT = re.compile(r"failed to connect to all addresses|DNS resolution failed|errors resolving")
_HTTP_STATUS = re.compile(r"http2 header with status: (\d{3})")


def foreign(endpoint: str, response: str) -> HoldfastError:
    text = re.sub(r"[^ -~]", "?", response[:_TEXT_MAX])
    error = Unavailable(
        f"{endpoint} responded, but not as Holdfast ({text}). "
        "Check the address, and any proxy in front of it",
        code="UNAVAILABLE",
        retryable=True,
    )
    error._is_foreign = True
    return error


def from_grpc(error: Any, endpoint: str) -> HoldfastError:
    """`error`: the grpc.RpcError of a call that has ended."""
    for key, value in error.trailing_metadata() or ():
        if key == "grpc-status-details-bin":
            with contextlib.suppress(DecodeError):
                if (detailed := from_status(status_pb2.Status.FromString(value)))._is_from_node:
                    return detailed
    code: grpc.StatusCode = error.code() or grpc.StatusCode.UNKNOWN
    return _from_bare(code.name, error.details() or "", endpoint)


def _from_bare(code: str, message: str, endpoint: str) -> HoldfastError:
    if _FINAL.match(message):
        return HoldfastError(message, code=code)
    if code == "RESOURCE_EXHAUSTED" and _TOO_LARGE.search(message):
        return TooLarge(message, code=code)
    if status := _HTTP_STATUS.search(message):
        return foreign(endpoint, f"HTTP {status[1]}")
    if "http1.x server" in message:
        return foreign(endpoint, "HTTP/1")
    if message == _OVERLOADED or (code in _TRANSPORT_CODES and not _RESPONSE.search(message)):
        is_unsent = code == "UNAVAILABLE" and bool(_UNSENT.match(message))
        reason = "NODE_UNAVAILABLE" if is_unsent else "OUTCOME_UNKNOWN"
        return Unavailable(
            message, reason=reason, code=code, retryable=True, outcome_known=is_unsent
        )
    return foreign(endpoint, f"{code}: {message}" if message else code)
