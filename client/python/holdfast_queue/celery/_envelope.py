"""A kombu message as the body of a job: one JSON object that people can read.

    {"task": "shop.send", "id": "7b1...", "args": "(42,)", "kwargs": "{}", "body": "[[42], ...]",
     "content_type": ..., "content_encoding": ..., "headers": {...}, "properties": {...}}

The first four are headers of Celery, and exist only for tasks. "args" and "kwargs" are its
argsrepr and kwargsrepr. A body that is not text is under "base64" instead of "body".
"""

from __future__ import annotations

import base64
from typing import Any

from kombu import Message
from kombu.utils import json

_SHOWN = {"task": "task", "id": "id", "args": "argsrepr", "kwargs": "kwargsrepr"}


def encode(message: dict[str, Any]) -> bytes:
    """message: the arguments of a kombu Message."""
    headers = dict(message["headers"])
    fields = {name: headers.pop(header) for name, header in _SHOWN.items() if header in headers}
    body = message["body"]
    if isinstance(body, str):
        fields["body"] = body
    else:
        fields["base64"] = base64.b64encode(body).decode()
    for name in ("content_type", "content_encoding", "delivery_info", "properties"):
        fields[name] = message[name]
    text: str = json.dumps({**fields, "headers": headers}, ensure_ascii=False)
    return text.encode(errors="backslashreplace")  # which is how JSON writes a lone surrogate


def decode(data: bytes, channel: Any, tag: object) -> Message:
    """Raises a ValueError if `encode` has not written the data."""
    try:
        fields = json.loads(data)
        shown = {header: fields[name] for name, header in _SHOWN.items() if name in fields}
        body = fields["body"].encode() if "body" in fields else base64.b64decode(fields["base64"])
        return Message(
            body,
            delivery_tag=tag,
            content_type=fields["content_type"],
            content_encoding=fields["content_encoding"],
            delivery_info={**fields["delivery_info"]},
            properties={**fields["properties"]},
            headers={**fields["headers"], **shown},
            channel=channel,
        )
    except Exception as error:  # kombu's JSON also calls the application's decoders.
        raise ValueError(f"the job is not a Celery message: {error!r}") from None
