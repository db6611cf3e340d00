"""The command lines of tools/package and tools/install."""

import argparse
import hashlib
import os
import pathlib
import re
import subprocess
import sys
import tempfile

from tools.packaging import archives, elf, image, languages, layout, npm, relay, wheel


def _version(text: str) -> str:
    version = text.strip().removeprefix("v")
    if not re.fullmatch(r"[0-9][A-Za-z0-9.+~-]*", version):
        raise argparse.ArgumentTypeError(f"{text!r} is not a version such as 1.2.0 or 1.2.0-1")
    return version


def _path(text: str) -> pathlib.Path:
    return pathlib.Path(text).expanduser().absolute()


def _warn(text: str) -> None:
    print(f"warning: {text}", file=sys.stderr)


def _build_relay(options: argparse.Namespace, arch: str) -> pathlib.Path | None:
    try:
        return relay.build(layout.ROOT, arch, options.scratch)
    except (OSError, subprocess.SubprocessError) as error:
        if options.run is _package and not options.binary:
            raise ValueError("could not build holdfast-relay. --no-relay leaves it out") from error
        # Installing, and packing a given binary, must work without Go and without a network.
        _warn("holdfast-relay is left out, because Go could not build it. See --relay")
        return None


def _relay(options: argparse.Namespace, arch: str) -> pathlib.Path | None:
    given: pathlib.Path | None = options.relay
    if not given:
        return None if options.no_relay else _build_relay(options, arch)
    if elf.architecture(given) != arch or not elf.is_static(given):
        raise ValueError(f"--relay {given} is not a static program for {arch}")
    return given


def _build_binary(options: argparse.Namespace, arch: str) -> pathlib.Path:
    tools = layout.ROOT / "tools/build"
    # Tuning runs a load on the binary, which is too slow under an emulator.
    command = ([str(tools / "tuned_binary")] if options.tune and arch == elf.HOST
               else [str(tools / "release_binary"), "--arch", arch])
    return _path(subprocess.check_output(command, text=True).strip())


def _programs(options: argparse.Namespace, arch: str) -> layout.Programs:
    """Builds what was not given. The relay is first, so that its failure costs little time."""
    if options.binary:
        layout.version_of(options.binary)  # Fails unless the file runs.
    else:
        subprocess.run([layout.ROOT / "tools/setup", "server", "ca-certificates"],
                       stdout=sys.stderr, check=True)
    built_relay = _relay(options, arch)
    return layout.Programs(options.binary or _build_binary(options, arch), built_relay)


def _architecture(options: argparse.Namespace) -> str:
    if not options.binary:
        return options.arch or elf.HOST
    arch = elf.architecture(options.binary)
    if options.arch not in (None, arch):
        raise ValueError(f"{options.binary} is for {arch}, but --arch is {options.arch}")
    if arch != elf.HOST and not elf.is_static(options.binary):
        raise ValueError(f"{options.binary} must be static: this machine has no glibc for {arch}")
    return arch


def _cas(options: argparse.Namespace) -> bytes:
    """The CAs that the image trusts."""
    if options.public_cas:
        cas = image.public_cas()
    else:
        cas = image.CA_BUNDLE.read_bytes() if image.CA_BUNDLE.exists() else b""
    if not cas:
        _warn("the image trusts no CA. Install ca-certificates, and build it again")
    elif count := image.count_private_cas(cas):
        _warn(f"the image trusts this machine's private CAs ({count}). --public-cas omits them")
    return cas


def _put_checksums(out: pathlib.Path, files: list[pathlib.Path]) -> None:
    """Also keeps the listed files that are still there, such as another architecture's."""
    listing = out / "SHA256SUMS"
    lines = listing.read_text(encoding="utf-8").splitlines() if listing.exists() else []
    sums = {name: digest for digest, _, name in (line.partition("  ") for line in lines)
            if (out / name).is_file()}
    sums |= {file.name: hashlib.sha256(file.read_bytes()).hexdigest() for file in files}
    layout.put(listing, "".join(f"{digest}  {name}\n" for name, digest in sums.items()).encode())


def _libraries(out: pathlib.Path) -> list[pathlib.Path]:
    """Few machines have the tools of every language, so a failure leaves out only its library."""
    files = []
    for language, build in languages.LIBRARIES.items():
        try:
            files += build(out)
        except (OSError, subprocess.SubprocessError) as error:
            _warn(f"there is no library for {language} ({error}). tools/setup installs its tools")
    return files


def _package(options: argparse.Namespace) -> None:
    arch, out = _architecture(options), options.out
    programs = _programs(options, arch)
    version = options.version or layout.version_of(programs.binary)
    maintainer = " ".join(options.maintainer.split())
    out.mkdir(parents=True, exist_ok=True)
    # Scripts rely on the order of the first three.
    files = [
        archives.debian_package(programs, out, version=version, maintainer=maintainer),
        archives.tar_archive(programs, out, version=version),
        rootfs := image.container_root(programs, out, cas=_cas(options)),
        image.oci_archive(rootfs, out, version=version, arch=arch),
    ]
    for name, build in {"wheel": wheel.build, "npm package": npm.build}.items():
        try:
            files += build(programs.binary, programs.relay, out, version=version, arch=arch,
                           licences=programs.notices)
        except ValueError as error:
            _warn(f"there is no {name}: {error}")
    if not options.no_libraries:
        files += _libraries(out)
    _put_checksums(out, files)
    print(*files, sep="\n")


def _build_library() -> pathlib.Path:
    def bazel(command: str, target: str) -> str:
        arguments = [str(layout.ROOT / "tools/build/bin/bazel"), command, "--config=opt", target]
        return subprocess.check_output(arguments, cwd=layout.ROOT, text=True).strip()

    bazel("build", "//client/install:library")
    return pathlib.Path(bazel("info", "bazel-bin"), "client/install/library.tar")


def _install(options: argparse.Namespace) -> None:
    programs = _programs(options, elf.HOST)
    layout.install(programs, options.prefix, options.prefix)
    for name in programs.by_name():
        print(f"Installed {options.prefix / 'bin' / name}")
    if not options.binary and not options.no_library:
        unpack = ["tar", "--extract", "--touch", "--file", str(_build_library())]
        subprocess.run(unpack, cwd=options.prefix, check=True)
        print(f"Installed {options.prefix / 'lib/libholdfast.a'}")


def _parser(tool: str) -> argparse.ArgumentParser:
    parser = argparse.ArgumentParser(prog=f"tools/{tool}")
    parser.add_argument("--binary", type=_path, help="use this binary instead of building one")
    relays = parser.add_mutually_exclusive_group()
    relays.add_argument("--relay", type=_path, help="use this relay instead of building one")
    relays.add_argument("--no-relay", action="store_true", help="skip the relay, which needs Go")
    if tool == "install":
        parser.description = "Builds Holdfast and installs it below a prefix."
        parser.add_argument("prefix", type=_path, help="for example /usr/local or ~/.local")
        parser.add_argument(
            "--no-library", action="store_true", help="skip the C++ library, as --binary does"
        )
        parser.set_defaults(run=_install, tune=False)
    else:
        parser.description = ("Builds a Debian package, an archive, a container image, a wheel and "
                              "npm packages for one architecture, and the client libraries.")
        parser.add_argument("--no-libraries", action="store_true", help="pack only the server")
        parser.add_argument(
            "--arch", choices=elf.MACHINES, help="default: that of --binary, or of this machine"
        )
        parser.add_argument("--out", type=_path, default=layout.ROOT / "dist", help="default: dist")
        parser.add_argument("--version", type=_version, help="default: the binary's version")
        parser.add_argument("--maintainer", default="Local build <holdfast@build.invalid>")
        parser.add_argument(
            "--no-tune",
            dest="tune",
            action="store_false",
            help="build once, without profile-guided optimization: quicker, but a slower server",
        )
        parser.add_argument(
            "--public-cas",
            action="store_true",
            help="put only Mozilla's CAs into the image, instead of all that this machine trusts",
        )
        parser.set_defaults(run=_package)
    return parser


def main(tool: str, arguments: list[str]) -> None:
    """Runs `package` or `install`. Exits with 1 if it fails, and with 2 for wrong arguments."""
    options = _parser(tool).parse_args(arguments)
    os.umask(0o022)
    try:
        with tempfile.TemporaryDirectory() as scratch:
            options.scratch = pathlib.Path(scratch)
            options.run(options)
    except (OSError, ValueError, subprocess.SubprocessError) as error:
        sys.exit(f"tools/{tool}: {error}")


if __name__ == "__main__":
    main(sys.argv[1], sys.argv[2:])
