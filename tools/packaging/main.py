"""The command lines of tools/package and tools/install."""

import argparse
import hashlib
import os
import pathlib
import re
import subprocess
import sys

from tools.packaging import archives, layout


def _version(text: str) -> str:
    version = text.strip().removeprefix("v")
    if not re.fullmatch(r"[0-9][A-Za-z0-9.+~-]*", version):
        raise argparse.ArgumentTypeError(f"{text!r} is not a version such as 1.2.0 or 1.2.0-1")
    return version


def _path(text: str) -> pathlib.Path:
    return pathlib.Path(text).expanduser().absolute()


def _package(binary: pathlib.Path, options: argparse.Namespace) -> None:
    version = options.version or layout.version_of(binary)
    maintainer = " ".join(options.maintainer.split())
    options.out.mkdir(parents=True, exist_ok=True)
    files = [
        archives.debian_package(binary, options.out, version=version, maintainer=maintainer),
        archives.tar_archive(binary, options.out, version=version),
        archives.container_root(binary, options.out),
    ]
    sums = (f"{hashlib.sha256(file.read_bytes()).hexdigest()}  {file.name}\n" for file in files)
    layout.put(options.out / "SHA256SUMS", "".join(sums).encode())
    print(*files, sep="\n")


def _build_library() -> pathlib.Path:
    def bazel(command: str, target: str) -> str:
        arguments = [str(layout.ROOT / "tools/build/bin/bazel"), command, "--config=opt", target]
        return subprocess.check_output(arguments, cwd=layout.ROOT, text=True).strip()

    bazel("build", "//client/install:library")
    return pathlib.Path(bazel("info", "bazel-bin"), "client/install/library.tar")


def _install(binary: pathlib.Path, options: argparse.Namespace) -> None:
    layout.install(binary, options.prefix, options.prefix)
    print(f"Installed {options.prefix / 'bin/holdfast'}")
    if not options.binary and not options.no_library:
        unpack = ["tar", "--extract", "--touch", "--file", str(_build_library())]
        subprocess.run(unpack, cwd=options.prefix, check=True)
        print(f"Installed {options.prefix / 'lib/libholdfast.a'}")


def _parser(tool: str) -> argparse.ArgumentParser:
    parser = argparse.ArgumentParser(prog=f"tools/{tool}")
    parser.add_argument("--binary", type=_path, help="use this binary instead of building one")
    if tool == "install":
        parser.description = "Builds Holdfast and installs it below a prefix."
        parser.add_argument("prefix", type=_path, help="for example /usr/local or ~/.local")
        parser.add_argument(
            "--no-library", action="store_true", help="skip the C++ library, as --binary does"
        )
        parser.set_defaults(run=_install, tune=False)
    else:
        parser.description = "Builds a Debian package, an archive and a container's filesystem."
        parser.add_argument("--out", type=_path, default=layout.ROOT / "dist", help="default: dist")
        parser.add_argument("--version", type=_version, help="default: the binary's version")
        parser.add_argument("--maintainer", default="Local build <holdfast@build.invalid>")
        parser.add_argument(
            "--no-tune",
            dest="tune",
            action="store_false",
            help="build once, without profile-guided optimization: quicker, but a slower server",
        )
        parser.set_defaults(run=_package)
    return parser


def main(tool: str, arguments: list[str]) -> None:
    """Runs `package` or `install`. Exits with 1 if it fails, and with 2 for wrong arguments."""
    options = _parser(tool).parse_args(arguments)
    os.umask(0o022)
    try:
        build = layout.ROOT / "tools/build" / ("tuned_binary" if options.tune else "release_binary")
        binary = options.binary or _path(subprocess.check_output([build], text=True).strip())
        options.run(binary, options)
    except (OSError, subprocess.SubprocessError) as error:
        sys.exit(f"tools/{tool}: {error}")


if __name__ == "__main__":
    main(sys.argv[1], sys.argv[2:])
