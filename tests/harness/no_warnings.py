"""Holds the manual's programs to its rule that they cause no warning."""

import pathlib
import re
import tomllib

# With these variables, a client rejects each call that would get a warning.
STRICT = {"HOLDFAST_WARNINGS": "error", "HOLDFAST_SILENCE_WARNINGS": ""}
# Loggers differ in what they write before and after it.
_WARNING = re.compile(r"(?m)^.*\. (\[[a-z]+(?:_[a-z]+)+\])")


def strict_header() -> tuple[str, str]:
    """STRICT for HTTP and generated gRPC clients. The test needs //base/warnings:table.toml."""
    table = tomllib.loads(pathlib.Path("base/warnings/table.toml").read_text(encoding="utf-8"))
    return "holdfast-reject-warnings", ",".join(
        code for code, row in table.items() if row["rejectable"] and row["source"] != "client")


def strict_curl() -> str:
    """A first line for a shell script, after which curl sends strict_header()."""
    name, codes = strict_header()
    return f'curl() {{ command curl -H "{name}: {codes}" "$@"; }}\n'


def check_no_warnings(printed: str, shown: str = "") -> None:
    """Fails for a logged or rejected warning, unless the page has `shown` its code."""
    lines = [found[0] for found in _WARNING.finditer(printed) if found[1] not in shown]
    assert not lines, "a program of the manual causes a warning:\n" + "\n".join(lines)
