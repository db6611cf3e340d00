"""Tells a limit that is meant as unlimited from a plain 0, which may be meant as "none at all"."""

from __future__ import annotations

from ._warnings import Warnings


class MeantZero(int):
    """A 0 that the program did not write as a number."""


# Only for arguments. Values from the server are plain ints, because YAML rejects a subclass.
UNLIMITED = MeantZero(0)


def check_zero(warnings: Warnings, queue: str, name: str, limit: object) -> None:
    """Rejects a plain 0, unless the client accepts it."""
    if limit == 0 and not isinstance(limit, MeantZero):
        detail = f'{name} is 0, which is the same as "unlimited".'
        warnings.warn_or_reject("zero_is_unlimited", queue, detail)
