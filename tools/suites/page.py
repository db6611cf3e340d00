"""Writes the table of suites in the manual: python3 -m tools.suites.page [--check]"""

import argparse
import pathlib
import sys

from tools.options.regions import fill_region
from tools.suites import table

_PAGE = pathlib.Path("docs/internals/testing.md")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--check", action="store_true", help="only report a stale page")
    check = parser.parse_args().check
    rows = [("suite", "tier", "what it tests", "needs"), ("---",) * 4]
    rows += [(f"`{suite.name}`", suite.tier, suite.subject, ", ".join(suite.needs))
             for suite in table.read()]
    body = "".join(f"| {' | '.join(row)} |\n" for row in rows)
    text = fill_region(_PAGE, "<!-- begin suites", "<!-- end suites", f"\n{body}\n")
    if text != _PAGE.read_text(encoding="utf-8"):
        if check:
            sys.exit(f"{_PAGE} is stale: run tools/generate")
        _PAGE.write_text(text, encoding="utf-8")


if __name__ == "__main__":
    main()
