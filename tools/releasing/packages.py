"""Builds the files of a release, and verifies that none is missing."""

import hashlib
import json
import pathlib
import tarfile

from tools.releasing.checkout import Checkout, ReleaseError

# Debian's name for each architecture, and the kernel's.
MACHINES = {"amd64": "x86_64", "arm64": "aarch64"}


def _files_for(arch: str, version: str) -> dict[str, str]:
    """A pattern for each file that tools/package must write, and what the file is."""
    machine = MACHINES[arch]
    suffix, cpu = ("", "x64") if arch == "amd64" else (f"-{arch}", arch)
    return {
        f"holdfast_{version}_{arch}.deb": f"Debian package, {arch}",
        f"holdfast-{version}-linux-{machine}.tar.gz": f"archive for any Linux, {arch}",
        f"holdfast-{version}-{arch}.oci.tar": f"image for `docker load`, {arch}",
        f"holdfast-rootfs{suffix}.tar": f"the image's filesystem, {arch}",
        # Only a static binary gets this platform.
        f"holdfast_server-{version}-*musllinux*_{machine}.whl": f"server for pip, {arch}",
        f"npm-holdfast-server-{version}-linux-{cpu}.tgz": f"server for npm, {arch}",
    }


def _shared_files(version: str) -> dict[str, str]:
    """The same for tools/releasing/libraries."""
    return {
        f"npm-holdfast-server-{version}.tgz": "server for npm, both architectures",
        f"holdfast_server-{version}.tar.gz": "pip's error message for macOS and Windows",
        f"holdfast_queue-{version}-py3-none-any.whl": "library for Python and Django",
        f"holdfast-{version}.tgz": "library for Node.js",
        f"holdfast-client-{version}.jar": "library for Java",
        f"holdfast-client-{version}.pom": "the Java library's dependencies",
        f"holdfast-client-{version}-sources.jar": "the Java library's sources",
        f"holdfast-client-{version}-javadoc.jar": "the Java library's Javadoc",
        f"holdfast-spring-boot-starter-{version}.jar": "starter for Spring Boot",
        f"holdfast-spring-boot-starter-{version}.pom": "the starter's dependencies",
        f"holdfast-spring-boot-starter-{version}-sources.jar": "the starter's sources",
        f"holdfast-spring-boot-starter-{version}-javadoc.jar": "the starter's Javadoc",
        f"holdfast-go-{version}.tar.gz": "library for Go, as a folder for `GOPROXY`",
        f"holdfast-{version}-manual.tar.gz": "the manual, as a site that works offline",
        f"holdfast-chart-{version}.tgz": "Helm chart",
        f"holdfast-{version}-source.tar.gz": "source, with the library for C++",
    }


def _find(folder: pathlib.Path, patterns: dict[str, str], advice: str = "") -> dict[str, str]:
    found = {}
    for pattern, meaning in patterns.items():
        if not (file := next(folder.glob(pattern), None)):
            raise ReleaseError(f"the build did not write {pattern}{advice}")
        found[file.name] = meaning
    return found


def build(checkout: Checkout, folder: pathlib.Path, given: dict[str, pathlib.Path],
          flags: list[str]) -> dict[str, str]:
    """Writes all packages, and returns what each file is. `flags` are for tools/package."""
    version, epoch = checkout.version, {"SOURCE_DATE_EPOCH": str(checkout.commit_time_s)}
    found: dict[str, str] = {}
    for arch in MACHINES:
        binary = ["--binary", str(given[arch])] if arch in given else []
        checkout.run("tools/package", "--arch", arch, *binary, "--public-cas", *flags,
                     "--no-libraries", "--out", folder, **epoch)
        found |= _find(folder, _files_for(arch, version),
                       f". The binary must be static, and report the version {version}")
    (folder / "SHA256SUMS").unlink()
    checkout.run("tools/releasing/libraries", version, folder, **epoch)
    found |= _find(folder, _shared_files(version))
    if unknown := sorted({file.name for file in folder.iterdir()} - found.keys()):
        raise ReleaseError(f"tools/releasing/packages.py does not list {', '.join(unknown)}")
    return found


def _read(folder: pathlib.Path, version: str, arch: str, *paths: str) -> list[bytes]:
    name = f"holdfast-{version}-linux-{MACHINES[arch]}.tar.gz"
    with tarfile.open(folder / name) as archive:
        members = {member.name.partition("/")[2]: member for member in archive}
        found = []
        for path in paths:
            if not (file := path in members and archive.extractfile(members[path])):
                raise ReleaseError(f"{name} lacks {path}")
            found.append(file.read())
        return found


def unpack(folder: pathlib.Path, version: str, arch: str, binary: pathlib.Path) -> str:
    """Copies the archive's server to `binary`, and its list of libraries into the folder.

    Returns the name of that list. Fails if the archive lacks the relay.
    """
    server, _, bill = _read(folder, version, arch, "bin/holdfast", "bin/holdfast-relay",
                            "share/doc/holdfast/holdfast.cdx.json")
    binary.parent.mkdir()
    binary.write_bytes(server)
    binary.chmod(0o755)
    name = f"holdfast-{version}-{arch}.cdx.json"
    (folder / name).write_bytes(bill)
    return name


def libraries(bill: pathlib.Path) -> dict[str, str]:
    """The version of each library in a CycloneDX document."""
    return {item["name"]: item["version"] for item in json.loads(bill.read_bytes())["components"]}


def checksum(file: pathlib.Path) -> str:
    """The file's SHA-256 digest."""
    with file.open("rb") as content:
        return hashlib.file_digest(content, "sha256").hexdigest()


def checksums(folder: pathlib.Path) -> str:
    """The input of `sha256sum --check` for all files of the folder."""
    return "".join(f"{checksum(file)}  {file.name}\n" for file in sorted(folder.iterdir()))
