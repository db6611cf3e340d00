"""Errors for scripted nodes. A client takes an error without a reason for a proxy's."""

from typing import Any


def nested(number: int, content: bytes) -> bytes:
    """A protobuf field with a short message or text."""
    return bytes([number << 3 | 2, len(content)]) + content


def reject(context: Any, code: Any, reason: str, message: str) -> None:
    """Ends the call with a google.rpc.ErrorInfo, as a node does."""
    info = nested(1, reason.encode()) + nested(2, b"holdfast")
    detail = nested(1, b"type.googleapis.com/google.rpc.ErrorInfo") + nested(2, info)
    context.set_trailing_metadata([("grpc-status-details-bin", nested(3, detail))])
    context.abort(code, message)
