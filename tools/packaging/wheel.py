"""The wheel holdfast-server.

It has no Python code. The programs are the wheel's scripts, which an installer copies into the
environment's bin folder, so no wrapper stands between the user and the server.
"""

import base64
import hashlib
import io
import pathlib
import stat
import time
import zipfile

from tools.packaging import elf, layout, notices, server_package, versions

_STEM = server_package.NAME.replace("-", "_")
# A static program needs no C library. These are the oldest tags that both architectures have.
_STATIC_PLATFORMS = ("manylinux2014", "manylinux_2_17", "musllinux_1_1")
_ZIP_TIME_MIN = 315532800  # 1980, where the format's calendar starts

_NOTICE_PROJECT = """[build-system]
requires = []
build-backend = "unsupported"
backend-path = ["."]
"""
_NOTICE_BACKEND = f'''"""Installers reach this backend only if no wheel fits the system."""


def build_wheel(*arguments, **options):
    raise SystemExit({server_package.ELSEWHERE!r})


get_requires_for_build_wheel = build_sdist = build_wheel
'''


def _metadata(version: str) -> bytes:
    return (f"Metadata-Version: 2.2\nName: {server_package.NAME}\nVersion: {version}\n"
            f"Summary: {server_package.SUMMARY}\n"
            "Classifier: Operating System :: POSIX :: Linux\n"
            f"Description-Content-Type: text/markdown\n\n{server_package.README}").encode()


def _record_line(name: str, content: bytes) -> str:
    digest = base64.urlsafe_b64encode(hashlib.sha256(content).digest()).rstrip(b"=").decode()
    return f"{name},sha256={digest},{len(content)}\n"


def _zip(files: dict[str, bytes]) -> bytes:
    written = time.gmtime(max(layout.build_time(), _ZIP_TIME_MIN))[:6]
    archive = io.BytesIO()
    with zipfile.ZipFile(archive, "w") as wheel:
        for name, content in files.items():
            entry = zipfile.ZipInfo(name, written)
            # pip keeps the executable bit only if the entry also says that it is a regular file.
            entry.external_attr = (stat.S_IFREG | (0o755 if "/scripts/" in name else 0o644)) << 16
            wheel.writestr(entry, content, zipfile.ZIP_DEFLATED)
    return archive.getvalue()


def build(
    binary: pathlib.Path, relay: pathlib.Path | None, out: pathlib.Path, *, version: str, arch: str,
    licences: bytes = b"",
) -> list[pathlib.Path]:
    """Writes the wheel for `arch` into `out`, and returns it. `licences` is the notices file.

    If a program is dynamic, the wheel gets the plain tag `linux`, which promises nothing about
    other systems. Raises ValueError for a program of another architecture.
    """
    programs = server_package.programs(binary, relay, arch)
    version = versions.for_pip(version)
    is_static = all(map(elf.is_static, programs.values()))
    platforms = [f"{system}_{elf.MACHINES[arch]}"
                 for system in (_STATIC_PLATFORMS if is_static else ("linux",))]
    stem = f"{_STEM}-{version}"
    files = {f"{stem}.data/scripts/{name}": file.read_bytes() for name, file in programs.items()}
    files[f"{stem}.dist-info/METADATA"] = _metadata(version)
    files[f"{stem}.dist-info/{notices.NAME}"] = licences
    files[f"{stem}.dist-info/WHEEL"] = (
        "Wheel-Version: 1.0\nGenerator: holdfast\nRoot-Is-Purelib: false\n"
        + "".join(f"Tag: py3-none-{platform}\n" for platform in platforms)).encode()
    record = f"{stem}.dist-info/RECORD"
    lines = [_record_line(name, content) for name, content in files.items()]
    files[record] = "".join([*lines, f"{record},,\n"]).encode()
    wheel = out / f"{stem}-py3-none-{'.'.join(platforms)}.whl"
    layout.put(wheel, _zip(files))
    return [wheel]


def build_notice(out: pathlib.Path, *, version: str) -> pathlib.Path:
    """Writes a source package whose build only says how to run Holdfast on other systems.

    Without it, pip on macOS or Windows would report that the package does not exist.
    """
    version = versions.for_pip(version)
    notice = out / f"{_STEM}-{version}.tar.gz"
    server_package.write_tar(notice, f"{_STEM}-{version}", {
        "PKG-INFO": (_metadata(version), 0o644),
        "pyproject.toml": (_NOTICE_PROJECT.encode(), 0o644),
        "unsupported.py": (_NOTICE_BACKEND.encode(), 0o644),
    })
    return notice
