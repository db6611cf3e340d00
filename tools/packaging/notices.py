"""The copyright notices and licence texts of the linked libraries, from Debian's packages."""

import pathlib
import re
import shutil
import subprocess
import sys
from collections.abc import Iterable, Mapping

NAME = "THIRD-PARTY-NOTICES.txt"
_DOCS = pathlib.Path("/usr/share/doc")
_COMMON = pathlib.Path("/usr/share/common-licenses")
_INTRODUCTION = """\
Holdfast's programs contain the libraries below. These terms are theirs, not Holdfast's.
`holdfast version --libraries` prints the version of each Debian source package.
"""


def _copyright_files() -> dict[str, pathlib.Path]:
    """One file for each source package that has a binary package on this machine."""
    if not shutil.which("dpkg-query"):  # tools/install --binary works on any Linux.
        return {}
    listed = subprocess.check_output(
        ["dpkg-query", "--show", "--showformat=${source:Package} ${Package}\n"], text=True)
    return {source: file for source, package in sorted(map(str.split, listed.splitlines()))
            if (file := _DOCS / package / "copyright").is_file()}


def collect(components: Iterable[Mapping[str, str]]) -> bytes:
    """The text for these CycloneDX components. Warns about a Debian package that is missing."""
    files, sections, missing = _copyright_files(), {}, []
    for component in components:
        name, is_debian = component["name"], component["purl"].startswith("pkg:deb/")
        if is_debian and name in files:
            sections[name] = files[name].read_text("utf-8", "replace")
            continue
        sections[name] = f"The text is not included. See the source of {component['purl']}\n"
        if is_debian:
            missing.append(name)
    if missing:
        print(f"warning: {NAME} lacks {', '.join(missing)}: their Debian packages are not "
              "installed here", file=sys.stderr)
    # A copyright file only refers to a common licence, which other systems do not have.
    cited = re.findall(r"common-licenses/([\w.-]*\w)", "".join(sections.values()))
    sections |= {str(file): file.read_text("utf-8")
                 for name in sorted(set(cited)) if (file := _COMMON / name).is_file()}
    rule = "=" * 79
    parts = (f"\n{rule}\n{title}\n{rule}\n\n{text}" for title, text in sections.items())
    return "".join([_INTRODUCTION, *parts]).encode()
