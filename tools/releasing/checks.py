"""The checks that a release must pass, which run every row of tests/suites.toml."""

import dataclasses
import pathlib

from tools.releasing.checkout import RELEASED, Checkout, ReleaseError
from tools.suites import table
from tools.suites.table import Suite

_ROWS = {suite.name: suite for suite in table.read() if suite.tier == "release"}

# This one runs before anything is built.
MACHINE = Suite("machine", "release", "this machine can run all other checks",
                ("tools/releasing/machine",))

INSTALL = _ROWS["install"]

# The checks of the shipped files are first. tools/test builds what the others need.
AFTER_PACKAGING = (
    *(suite for suite in _ROWS.values() if suite.inputs() & table.SHIPPED),
    Suite("tests", "release", "everything that CI runs", ("tools/test", "tools/test --more")),
    Suite("long", "release", "the long suites", ("tools/test --long",)),
    *(dataclasses.replace(suite, commands=(f"tools/test --only {suite.name}",))
      for suite in _ROWS.values() if not suite.inputs() & table.SHIPPED),
)

ALL = (MACHINE, *AFTER_PACKAGING)


def run(check: Suite, checkout: Checkout, paths: dict[str, pathlib.Path]) -> None:
    """Raises ReleaseError at the first command that fails. `paths` has the shipped files."""
    for words, variables in check.calls(paths, list(RELEASED)[-1]):
        try:
            checkout.run(*words, **variables)
        except ReleaseError as error:
            raise ReleaseError(f"the check `{check.name}` did not pass: {error}") from error
