"""The Python client that protoc makes of proto/, as any client author gets it."""

import importlib
import os
import pathlib
import subprocess
import sys
import tempfile
import types
from typing import Any

# gRPC would ask a proxy for addresses on loopback too.
for _variable in ("http_proxy", "https_proxy", "grpc_proxy"):
    os.environ.pop(_variable, None)
    os.environ.pop(_variable.upper(), None)

_FOLDER = tempfile.TemporaryDirectory(prefix="holdfast-stubs-")
sys.path.insert(0, _FOLDER.name)


def _generate(folders: tuple[str, ...]) -> list[str]:
    """Returns the names of the modules."""
    root = pathlib.Path("proto")
    files = sorted(
        str(path.relative_to(root))
        for folder in folders
        for path in (root / folder).glob("*.proto")
    )
    subprocess.run(
        [
            "protoc",
            f"-I{root}",
            f"--python_out={_FOLDER.name}",
            f"--grpc_python_out={_FOLDER.name}",
            "--plugin=protoc-gen-grpc_python=/usr/bin/grpc_python_plugin",
            *files,
        ],
        check=True,
    )
    importlib.invalidate_caches()
    return [file.removesuffix(".proto").replace("/", ".") for file in files]


def _collect(modules: list[str]) -> types.SimpleNamespace:
    """All messages, enum values and stubs by their names."""
    found = types.SimpleNamespace()
    for name in modules:
        module = importlib.import_module(name + "_pb2")
        for message in module.DESCRIPTOR.message_types_by_name:
            setattr(found, message, getattr(module, message))
        for values in module.DESCRIPTOR.enum_types_by_name.values():
            for value in values.values:
                setattr(found, value.name, value.number)
        for service in module.DESCRIPTOR.services_by_name:
            stubs = importlib.import_module(name + "_pb2_grpc")
            setattr(found, service + "Stub", getattr(stubs, service + "Stub"))
    return found


def load(*folders: str) -> Any:
    """folders: below proto/."""
    return _collect(_generate(folders))


v1 = load("google/rpc", "holdfast/v1")
