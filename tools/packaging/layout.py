"""The files of an installation, and where they go below a prefix such as /usr."""

import gzip
import os
import pathlib
import subprocess
import time

from tools.packaging import completion, manual
from tools.packaging.commands import read_commands

ROOT = pathlib.Path(__file__).absolute().parent.parent.parent
TEMPLATES = ROOT / "deploy/package"


def version_of(binary: pathlib.Path) -> str:
    """The version that the binary reports."""
    return subprocess.check_output([binary, "version"], text=True, timeout=60).split()[1]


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


def install(binary: pathlib.Path, folder: pathlib.Path, prefix: pathlib.Path) -> None:
    """Writes all files into `folder`, which is at `prefix` when they are used."""
    commands = list(read_commands(binary))
    built = time.gmtime(build_time())
    page = manual.page(commands, version_of(binary), time.strftime("%Y-%m-%d", built))
    program = f'"{prefix}/bin/holdfast"'.replace("%", "%%")
    unit = (TEMPLATES / "holdfast.service").read_text(encoding="utf-8")
    files = {
        "lib/systemd/system/holdfast.service": unit.replace("/usr/bin/holdfast", program).encode(),
        "lib/sysusers.d/holdfast.conf": (TEMPLATES / "sysusers.conf").read_bytes(),
        "share/bash-completion/completions/holdfast": completion.bash(commands).encode(),
        "share/doc/holdfast/holdfast.cdx.json":
            subprocess.check_output([binary, "version", "--sbom"], timeout=60),
        "share/fish/vendor_completions.d/holdfast.fish": completion.fish(commands).encode(),
        "share/holdfast/holdfast.conf": (TEMPLATES / "holdfast.conf").read_bytes(),
        "share/man/man1/holdfast.1.gz": gzip.compress(page.encode(), mtime=0),
    }
    # Debian's zsh searches different folders below /usr and /usr/local.
    zsh = "vendor-completions" if prefix == pathlib.Path("/usr") else "site-functions"
    files[f"share/zsh/{zsh}/_holdfast"] = completion.zsh(commands).encode()
    for target, patterns in {
        "share/doc/holdfast": ["*.md", "docs/**/*.md", "docs/*.json", "docs/images/*",
                               "deploy/monitoring/*.*"],
        "share/holdfast": ["proto/**/*.proto"],
    }.items():
        for source in (path for pattern in patterns for path in ROOT.glob(pattern)):
            files[f"{target}/{source.relative_to(ROOT)}"] = source.read_bytes()
    for name, content in files.items():
        put(folder / name, content)
    put(folder / "bin/holdfast", binary.read_bytes(), 0o755)
