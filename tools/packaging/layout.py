"""The files of an installation, and where they go below a prefix such as /usr."""

import dataclasses
import functools
import gzip
import json
import os
import pathlib
import time
from typing import Any

from tools.packaging import elf, manual, notices, relay
from tools.packaging.commands import Command, read_commands

ROOT = pathlib.Path(__file__).absolute().parent.parent.parent
TEMPLATES = ROOT / "deploy/package"


def version_of(binary: pathlib.Path) -> str:
    """The version that the binary reports."""
    return elf.output(binary, "version").split()[1]


def build_time() -> float:
    """The time that the files name, in seconds since 1970."""
    return float(os.environ.get("SOURCE_DATE_EPOCH", time.time()))


def put(path: pathlib.Path, content: bytes, mode: int = 0o644) -> None:
    """Replaces a file in one step, which also works for a program that is running."""
    path.parent.mkdir(parents=True, exist_ok=True)
    new = path.with_name(path.name + ".new")
    new.write_bytes(content)
    new.chmod(mode)
    new.replace(path)


@dataclasses.dataclass(frozen=True)
class Programs:
    """The programs to ship, both for one architecture."""

    binary: pathlib.Path
    relay: pathlib.Path | None = None

    def by_name(self) -> dict[str, pathlib.Path]:
        """Each program's file, by the name under which it is installed."""
        return {"holdfast": self.binary} | ({"holdfast-relay": self.relay} if self.relay else {})

    @functools.cached_property
    def commands(self) -> list[Command]:
        """Read only once, because that is slow under an emulator."""
        return list(read_commands(self.binary))

    @functools.cached_property
    def completions(self) -> dict[str, bytes]:
        """The completion script for each shell."""
        return {shell: elf.output(self.binary, "completion", shell).encode()
                for shell in ("bash", "fish", "zsh")}

    @functools.cached_property
    def bill_of_materials(self) -> dict[str, Any]:
        """The server's CycloneDX document, with the relay's modules added."""
        bill: dict[str, Any] = json.loads(elf.output(self.binary, "version", "--sbom"))
        if self.relay:
            bill["components"] += relay.components(self.relay)
        return bill

    @functools.cached_property
    def notices(self) -> bytes:
        """The licence texts of the libraries in the bill of materials."""
        return notices.collect(self.bill_of_materials["components"])


def _manual_pages(programs: Programs) -> dict[str, bytes]:
    version = version_of(programs.binary)
    date = time.strftime("%Y-%m-%d", time.gmtime(build_time()))
    pages = {"holdfast": manual.page(programs.commands, version, date)}
    if programs.relay:
        help_text = elf.output(programs.relay, "--help", name="holdfast-relay")
        pages["holdfast-relay"] = manual.relay_page(help_text, version, date)
    return {f"share/man/man1/{name}.1.gz": gzip.compress(page.encode(), mtime=0)
            for name, page in pages.items()}


def install(programs: Programs, folder: pathlib.Path, prefix: pathlib.Path) -> None:
    """Writes all files into `folder`, which is at `prefix` when they are used."""
    program = f'"{prefix}/bin/holdfast"'.replace("%", "%%")
    files = {
        "lib/sysusers.d/holdfast.conf": (TEMPLATES / "sysusers.conf").read_bytes(),
        "share/bash-completion/completions/holdfast": programs.completions["bash"],
        "share/doc/holdfast/holdfast.cdx.json":
            json.dumps(programs.bill_of_materials, indent=2).encode() + b"\n",
        f"share/doc/holdfast/{notices.NAME}": programs.notices,
        "share/fish/vendor_completions.d/holdfast.fish": programs.completions["fish"],
        "share/holdfast/holdfast.conf": (TEMPLATES / "holdfast.conf").read_bytes(),
        **_manual_pages(programs),
    }
    for name in ("holdfast.service", "holdfast-backup.service", "holdfast-backup.timer"):
        unit = (TEMPLATES / name).read_text(encoding="utf-8")
        files[f"lib/systemd/system/{name}"] = unit.replace("/usr/bin/holdfast", program).encode()
    # Debian's zsh searches different folders below /usr and /usr/local.
    zsh = "vendor-completions" if prefix == pathlib.Path("/usr") else "site-functions"
    files[f"share/zsh/{zsh}/_holdfast"] = programs.completions["zsh"]
    for target, patterns in {
        "share/doc/holdfast": ["*.md", "docs/**/*.md", "docs/*.json", "docs/images/*",
                               "deploy/monitoring/*.*"],
        "share/holdfast": ["proto/**/*.proto"],
    }.items():
        for source in (path for pattern in patterns for path in ROOT.glob(pattern)):
            files[f"{target}/{source.relative_to(ROOT)}"] = source.read_bytes()
    for name, content in files.items():
        put(folder / name, content)
    for name, file in programs.by_name().items():
        put(folder / "bin" / name, file.read_bytes(), 0o755)
