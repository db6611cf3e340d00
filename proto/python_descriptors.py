"""Generates the descriptors from which the Python library makes its messages.

The file is committed, so the library installs without protoc and without this folder.
tools/generate runs this script from the repository's root.
"""

import argparse
import glob
import pathlib
import subprocess
import sys
import tempfile

OUTPUT = pathlib.Path("client/python/holdfast_queue/protocol.binpb")


def describe() -> bytes:
    """Returns a FileDescriptorSet without comments and without Google's files."""
    files = sorted(glob.glob("proto/holdfast/v1/*.proto"))
    files += [f"proto/holdfast/{name}/v1/{name}.proto" for name in ("push", "schedule")]
    files += [f"proto/holdfast/manage/v1/{name}.proto" for name in ("manage", "waits")]
    with tempfile.TemporaryDirectory() as folder:
        output = pathlib.Path(folder, OUTPUT.name)
        subprocess.run(["protoc", "-Iproto", f"--descriptor_set_out={output}", *files], check=True)
        return output.read_bytes()


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--check", action="store_true", help="only fail if it is out of date")
    if not parser.parse_args().check:
        OUTPUT.write_bytes(describe())
    elif not OUTPUT.exists() or OUTPUT.read_bytes() != describe():
        sys.exit(f"{OUTPUT} is stale: run tools/generate")


if __name__ == "__main__":
    main()
