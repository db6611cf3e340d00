"""The prerequisites that a suite can name."""

import subprocess
from collections.abc import Iterable

# Each command succeeds if this machine has the prerequisite.
NEEDS = {
    "containers": "timeout 30 podman info || timeout 30 docker info",
    "micromamba": "command -v micromamba mamba conda",
    "mmdebstrap": "command -v mmdebstrap",
    "namespaces": "unshare --map-root-user --mount true",
    "root": "((EUID == 0))",
    "systemd-nspawn": "command -v systemd-nspawn",
}


def missing(names: Iterable[str]) -> list[str]:
    return [name for name in names
            if subprocess.run(["/bin/bash", "-c", NEEDS[name]], stdin=subprocess.DEVNULL,
                              capture_output=True, check=False).returncode]
