"""How the server returns typed attributes."""

from __future__ import annotations

import contextlib
from typing import Any

from .._model._job_rules import plain_bytes

_PLAIN_BYTES_MAX = 16 << 10
_PLAIN_KEY_BYTES_MAX = 255


def attribute_fields(spec: Any) -> dict[str, Any]:
    """The two fields of a Job. Text of the type "String" is a plain attribute if it fits."""
    plain, typed = dict(spec.attributes), []
    for one in spec.typed_attributes:
        key_bytes = len(one.name.encode())
        fits = plain_bytes(plain) + key_bytes + len(one.value) <= _PLAIN_BYTES_MAX
        if one.type == "String" and fits and key_bytes <= _PLAIN_KEY_BYTES_MAX:
            with contextlib.suppress(UnicodeDecodeError):
                plain[one.name] = one.value.decode()
        if one.name not in plain:
            typed.append(one)
    return {"attributes": plain, "typed_attributes": typed}
