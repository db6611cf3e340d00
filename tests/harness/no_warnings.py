"""Holds the manual's programs to its rule that they cause no warning."""

import re

# With these variables, a client rejects each call that would get a warning.
STRICT = {"HOLDFAST_WARNINGS": "error", "HOLDFAST_SILENCE_WARNINGS": ""}
# Loggers differ in what they write before and after it.
_WARNING = re.compile(r"(?m)^.*\. (\[[a-z]+(?:_[a-z]+)+\])")


def check_no_warnings(printed: str, shown: str = "") -> None:
    """Fails for a logged or rejected warning, unless the page has `shown` its code."""
    lines = [found[0] for found in _WARNING.finditer(printed) if found[1] not in shown]
    assert not lines, "a program of the manual causes a warning:\n" + "\n".join(lines)
