"""The container image: its filesystem, and an archive that container engines load."""

import gzip
import hashlib
import json
import pathlib
import re
import subprocess
import tempfile
import time
from typing import Any

from tools.packaging import elf, notices
from tools.packaging.archives import write_tar
from tools.packaging.layout import ROOT, Programs, build_time, put

CA_BUNDLE = pathlib.Path("/etc/ssl/certs/ca-certificates.crt")
_PUBLIC_CAS = pathlib.Path("/usr/share/ca-certificates/mozilla")
_CONTAINERFILE = ROOT / "deploy/container/Containerfile"
_DATA = "var/lib/holdfast"
# With this host in its name, an engine never pulls somebody else's image from a public registry.
_REPOSITORY = "localhost/holdfast"
_MEDIA = "application/vnd.oci.image."


def public_cas() -> bytes:
    """Mozilla's CAs, from Debian's ca-certificates. Empty if that is not installed."""
    return b"".join(file.read_bytes().strip() + b"\n" for file in sorted(_PUBLIC_CAS.glob("*.crt")))


def count_private_cas(bundle: bytes) -> int:
    """How many certificates of a PEM bundle are not among public_cas()."""
    def certificates(text: bytes) -> set[bytes]:
        return set(re.findall(rb"BEGINCERTIFICATE-+([^-]+)", b"".join(text.split())))

    return len(certificates(bundle) - certificates(public_cas()))


def configuration(containerfile: str) -> dict[str, Any]:
    """The `config` object of an image that is built from this text.

    Raises ValueError for a line that an engine might read differently.
    """
    config: dict[str, Any] = {}
    for line in containerfile.splitlines():
        instruction, _, value = line.partition(" ")
        is_plain = not re.search(r"""[$\\"'\[]""", value.replace("[::]", ""))
        match instruction, value.split():
            case ("" | "#", _) | ("FROM", ["scratch"]) | ("ADD", ["$ROOTFS", "/"]):
                pass
            case "ARG", [argument] if argument.startswith("ROOTFS="):
                pass
            case "USER", [user] if is_plain:
                config["User"] = user
            case "ENV", [variable] if is_plain and "=" in variable:
                config.setdefault("Env", []).append(variable)
            case "VOLUME", paths if is_plain:
                config.setdefault("Volumes", {}).update({path: {} for path in paths})
            case "EXPOSE", ports if all(map(str.isdigit, ports)):
                config.setdefault("ExposedPorts", {}).update({f"{port}/tcp": {} for port in ports})
            case "ENTRYPOINT" | "CMD", _ if value.startswith("["):
                config[instruction.capitalize()] = json.loads(value)
            case _:
                raise ValueError(f"tools/packaging/image.py cannot translate the line {line!r}")
    return config


def container_root(programs: Programs, out: pathlib.Path, *, cas: bytes) -> pathlib.Path:
    """A root filesystem: the programs, their notices, the PEM bundle `cas`, and a data directory.

    A dynamic binary also gets the libraries that it loads on this machine.
    """
    arch = elf.architecture(programs.binary)
    archive = out / ("holdfast-rootfs.tar" if arch == "amd64" else f"holdfast-rootfs-{arch}.tar")
    files = {f"usr/bin/{name}": file for name, file in programs.by_name().items()}
    if not elf.is_static(programs.binary):
        loaded = subprocess.check_output(["ldd", programs.binary], text=True)
        files |= {name: pathlib.Path("/", name) for name in re.findall(r"\s/(\S+) \(", loaded)}
    user = configuration(_CONTAINERFILE.read_text(encoding="utf-8"))["User"]
    with tempfile.TemporaryDirectory() as scratch:
        root = pathlib.Path(scratch)
        for name, file in files.items():
            put(root / name, file.read_bytes(), 0o755)
        put(root / "usr/share/doc/holdfast" / notices.NAME, programs.notices)
        if cas:
            put(root / CA_BUNDLE.relative_to("/"), cas)
        (root / _DATA).mkdir(mode=0o700, parents=True)
        write_tar(root, archive, owners={_DATA: int(user.partition(":")[0])})
    return archive


def _json(value: object) -> bytes:
    return json.dumps(value, sort_keys=True, separators=(",", ":")).encode()


def _digest(content: bytes) -> str:
    return "sha256:" + hashlib.sha256(content).hexdigest()


def _blob_path(descriptor: dict[str, Any]) -> str:
    return f"blobs/{descriptor['digest'].replace(':', '/')}"


def _put_blob(root: pathlib.Path, kind: str, content: bytes) -> dict[str, Any]:
    descriptor = {"mediaType": _MEDIA + kind, "digest": _digest(content), "size": len(content)}
    put(root / _blob_path(descriptor), content)
    return descriptor


def oci_archive(
    rootfs: pathlib.Path, out: pathlib.Path, *, version: str, arch: str
) -> pathlib.Path:
    """The image that the Containerfile builds from `rootfs`, in the OCI image layout."""
    archive = out / f"holdfast-{version}-{arch}.oci.tar"
    name = f"{_REPOSITORY}:{re.sub('[+~]', '_', version)}"  # A tag cannot have these two.
    platform = {"architecture": arch, "os": "linux"}
    created = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(build_time()))
    files = rootfs.read_bytes()
    with tempfile.TemporaryDirectory() as scratch:
        root = pathlib.Path(scratch)
        layer = _put_blob(root, "layer.v1.tar+gzip", gzip.compress(files, 6, mtime=0))
        config = _put_blob(root, "config.v1+json", _json({
            **platform,
            "created": created,
            "config": configuration(_CONTAINERFILE.read_text(encoding="utf-8")),
            "rootfs": {"type": "layers", "diff_ids": [_digest(files)]},
            "history": [{"created": created, "created_by": "tools/package"}],
        }))
        manifest = _put_blob(root, "manifest.v1+json", _json({
            "schemaVersion": 2, "mediaType": _MEDIA + "manifest.v1+json",
            "config": config, "layers": [layer],
        }))
        names = {"io.containerd.image.name": name, "org.opencontainers.image.ref.name": name}
        put(root / "oci-layout", _json({"imageLayoutVersion": "1.0.0"}))
        put(root / "index.json", _json({
            "schemaVersion": 2, "mediaType": _MEDIA + "index.v1+json",
            "manifests": [{**manifest, "platform": platform, "annotations": names}],
        }))
        # Docker's classic image store reads this file instead of the index.
        put(root / "manifest.json", _json([
            {"Config": _blob_path(config), "RepoTags": [name], "Layers": [_blob_path(layer)]}
        ]))
        write_tar(root, archive, owners={})
    return archive
