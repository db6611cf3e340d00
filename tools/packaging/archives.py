"""The three forms in which Holdfast is shipped. Each function returns the file that it wrote."""

import email.utils
import gzip
import hashlib
import json
import pathlib
import platform
import re
import string
import subprocess
import tarfile
import tempfile

from tools.packaging.layout import TEMPLATES, build_time, install, put

_SETTINGS = "etc/holdfast/holdfast.conf"
_DOCS = "usr/share/doc/holdfast"
_DATA = "var/lib/holdfast"
_CONTAINER_USER = 65532  # as in the Containerfile


def _set_owner(entry: tarfile.TarInfo) -> tarfile.TarInfo:
    entry.uid = entry.gid = _CONTAINER_USER if entry.name == _DATA else 0
    entry.uname = entry.gname = ""
    return entry


def _oldest_glibc(binary: pathlib.Path) -> str:
    """Debian 12's, unless the binary uses symbols of a later one."""
    needed = re.findall(rb"GLIBC_2\.(\d+)", binary.read_bytes())
    return f"2.{max([36, *map(int, needed)])}"


def _linked_sources(root: pathlib.Path) -> str:
    bill = json.loads((root / _DOCS / "holdfast.cdx.json").read_bytes())
    return ", ".join(f"{one['name']} (= {one['version']})" for one in bill["components"])


def _put_changelog(root: pathlib.Path, version: str, maintainer: str) -> None:
    text = (f"holdfast ({version}) unstable; urgency=medium\n\n"
            "  * CHANGELOG.md in this folder lists the changes.\n\n"
            f" -- {maintainer}  {email.utils.formatdate(build_time())}\n")
    # Debian's policy names the file by whether the version has a revision.
    name = "changelog.Debian.gz" if "-" in version else "changelog.gz"
    put(root / _DOCS / name, gzip.compress(text.encode(), mtime=0))


def debian_package(
    binary: pathlib.Path, out: pathlib.Path, *, version: str, maintainer: str
) -> pathlib.Path:
    """A package for the Debian that built the binary, and later ones."""
    architecture = subprocess.check_output(["dpkg", "--print-architecture"], text=True).strip()
    package = out / f"holdfast_{version}_{architecture}.deb"
    with tempfile.TemporaryDirectory() as scratch:
        root = pathlib.Path(scratch, "root")
        install(binary, root / "usr", pathlib.Path("/usr"))
        _put_changelog(root, version, maintainer)
        put(root / "usr/share/lintian/overrides/holdfast",
            (TEMPLATES / "lintian-overrides").read_bytes())
        files = sorted(path for path in root.rglob("*") if path.is_file())
        control = string.Template((TEMPLATES / "control").read_text(encoding="utf-8")).substitute(
            version=version, architecture=architecture, maintainer=maintainer,
            glibc=_oldest_glibc(binary), sources=_linked_sources(root),
            size_kib=sum(path.stat().st_size for path in files) // 1024,
        )
        sums = "".join(
            f"{hashlib.md5(path.read_bytes()).hexdigest()}  {path.relative_to(root)}\n"
            for path in files
        )
        put(root / _SETTINGS, (TEMPLATES / "holdfast.conf").read_bytes())
        put(root / "DEBIAN/conffiles", f"/{_SETTINGS}\n".encode())
        put(root / "DEBIAN/control", control.encode())
        put(root / "DEBIAN/md5sums", sums.encode())
        for script in ("postinst", "prerm", "postrm"):
            put(root / "DEBIAN" / script, (TEMPLATES / script).read_bytes(), 0o755)
        subprocess.run(
            ["dpkg-deb", "--root-owner-group", "-Zgzip", "-z6", "--build", root, package],
            check=True, stdout=subprocess.DEVNULL,
        )
    return package


def tar_archive(binary: pathlib.Path, out: pathlib.Path, *, version: str) -> pathlib.Path:
    """The same files in one folder, to be unpacked into /usr/local."""
    archive = out / f"holdfast-{version}-linux-{platform.machine()}.tar.gz"
    with tempfile.TemporaryDirectory() as scratch:
        root = pathlib.Path(scratch, "root")
        install(binary, root, pathlib.Path("/usr/local"))
        with tarfile.open(archive, "w:gz", compresslevel=6) as tar:
            tar.add(root, f"holdfast-{version}", filter=_set_owner)
    return archive


def container_root(binary: pathlib.Path, out: pathlib.Path) -> pathlib.Path:
    """A root filesystem: the binary, the libraries that it loads, and an empty data directory."""
    archive = out / "holdfast-rootfs.tar"
    libraries = re.findall(r"\s/(\S+) \(", subprocess.check_output(["ldd", binary], text=True))
    with tempfile.TemporaryDirectory() as scratch, tarfile.open(archive, "w") as tar:
        root = pathlib.Path(scratch)
        put(root / "usr/bin/holdfast", binary.read_bytes(), 0o755)
        for library in libraries:
            put(root / library, pathlib.Path("/", library).read_bytes(), 0o755)
        (root / _DATA).mkdir(mode=0o700, parents=True)
        for top in sorted(root.iterdir()):
            tar.add(top, top.name, filter=_set_owner)
    return archive
