"""The checks that a release must pass."""

import dataclasses
import pathlib

from tools.releasing.checkout import RELEASED, Checkout, ReleaseError

*_, _PREVIOUS = RELEASED


@dataclasses.dataclass(frozen=True)
class Check:
    """Commands that must all succeed.

    {amd64} and {arm64} stand for the binaries from the archives, and {packages} for the folder
    of all packages. HOLDFAST_BIN names the amd64 binary if `on_shipped_binary` is set.
    """

    name: str
    subject: str
    commands: tuple[str, ...]
    on_shipped_binary: bool = False

    def run(self, checkout: Checkout, paths: dict[str, pathlib.Path]) -> None:
        """Raises ReleaseError at the first command that fails."""
        variables = {"HOLDFAST_BIN": str(paths["amd64"])} if self.on_shipped_binary else {}
        for command in self.commands:
            try:
                checkout.run(*(word.format_map(paths) for word in command.split()), **variables)
            except ReleaseError as error:
                raise ReleaseError(f"the check `{self.name}` did not pass: {error}") from error


# This one runs before anything is built.
MACHINE = Check("machine", "this machine can run all other checks", ("tools/releasing/machine",))

INSTALL = Check("install", "from pip or npm to a finished job",
                ("tests/clients/first_job {packages}",))

# The shorter ones are first, because a failure ends the run.
AFTER_PACKAGING = (
    Check("static", "the amd64 binary in an empty root directory",
          ("tests/compat/static/run {amd64}",)),
    INSTALL,
    Check("debian", "installing, upgrading and purging the Debian package",
          ("tests/compat/package/lifecycle --binary {amd64}",)),
    Check("arm64", "the arm64 binary under qemu, also beside x86-64 nodes",
          ("tools/test-arm64 {arm64} {amd64}",)),
    Check("dependencies", "the Python and Node.js libraries with their oldest and newest packages",
          ("tests/clients/python_versions {amd64}",
           *(f"npm --prefix client/node {words}"
             for words in ("ci", "run build", "run test:versions", "run test:git"))),
          on_shipped_binary=True),
    Check("tests", "everything that CI runs", ("tools/test",)),
    Check("upgrades", "rolling upgrades from each earlier release, and back",
          (*(f"tools/upgrade-test {commit}" for commit in RELEASED),
           f"tests/outbox/run {{amd64}} --upgrade {_PREVIOUS}")),
    Check("tuned", "the end-to-end tests on a profile-guided build", ("tools/test --tuned",)),
    Check("long", "the long tests, and the released programs", ("tools/test --long",)),
    Check("sanitizers", "asan, ubsan and tsan", ("tools/test --sanitizers",)),
    Check("gcc", "each source compiled alone by gcc", ("tools/test --gcc",)),
    Check("toolchains", "Debian 13, Bazel 7 and lintian",
          ("tools/test-on debian-13 --bazel7 unit", "tools/test-on debian-13 release lintian",
           "tools/test-on host --bazel7 unit -- //base:all")),
)

ALL = (MACHINE, *AFTER_PACKAGING)
