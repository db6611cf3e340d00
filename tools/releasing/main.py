"""The command line of tools/release."""

import argparse
import os
import pathlib
import signal
import subprocess
import sys
import tempfile

from tools.releasing import checkout as checkouts
from tools.releasing import checks, notes, packages
from tools.releasing.checkout import ROOT, Checkout, ReleaseError

_NAMES = [check.name for check in checks.ALL]


def _path(text: str) -> pathlib.Path:
    return pathlib.Path(text).expanduser().resolve()


def _check_names(text: str) -> list[str]:
    names = [name.strip() for name in text.split(",")]
    if unknown := [name for name in names if name not in _NAMES]:
        raise argparse.ArgumentTypeError(
            f"there is no check {unknown[0]!r}. Choose from {', '.join(_NAMES)}")
    return names


def _parser() -> argparse.ArgumentParser:
    parser = argparse.ArgumentParser(
        prog="tools/release", formatter_class=argparse.RawDescriptionHelpFormatter,
        description="Checks a release, and writes its packages, checksums and notes into the\n"
                    "folder release-VERSION. It publishes nothing. If you skip a check or give a\n"
                    "binary, the folder is unchecked-VERSION, and its notes say why.",
        epilog="checks:\n" + "\n".join(f"  {item.name:19}{item.subject}" for item in checks.ALL))
    parser.add_argument("--out", type=_path, default=ROOT / "dist", metavar="DIR",
                        help="where to create the folder. Default: dist")
    parser.add_argument("--skip", type=_check_names, action="extend", default=[],
                        metavar="CHECK,...", help="skip these checks")
    parser.add_argument("--quick", action="store_true", help="skip every check but install")
    for arch in packages.MACHINES:
        parser.add_argument(f"--{arch}", type=_path, metavar="FILE",
                            help=f"use this static binary instead of building one for {arch}")
    parser.add_argument("--maintainer", help="the name and address for the Debian packages")
    return parser


def _fill(folder: pathlib.Path, checkout: Checkout, shortcuts: notes.Shortcuts,
          given: dict[str, pathlib.Path], flags: list[str]) -> None:
    """Builds and checks the packages. Only then does it write the notes and the checksums."""
    files = packages.build(checkout, folder, given, flags)
    paths, libraries = {"packages": folder}, {}
    for arch in packages.MACHINES:
        paths[arch] = folder.parent / arch / "holdfast"
        bill = packages.unpack(folder, checkout.version, arch, paths[arch])
        files[bill] = f"list of libraries for vulnerability scanners, {arch}"
        libraries[arch] = packages.libraries(folder / bill)
    built = packages.checksums(folder)
    for check in checks.AFTER_PACKAGING:
        if check.name not in shortcuts.skipped:
            checks.run(check, checkout, paths)
    checkout.require_unchanged()
    if packages.checksums(folder) != built:
        raise ReleaseError("the packages changed while they were checked")
    name = "UNCHECKED.md" if shortcuts.reasons() else "RELEASE-NOTES.md"
    (folder / name).write_text(notes.text(checkout, shortcuts, files, libraries), encoding="utf-8")
    (folder / "SHA256SUMS").write_text(packages.checksums(folder), encoding="utf-8")


def _require_usable(target: pathlib.Path) -> None:
    if target.exists():
        raise ReleaseError(f"{target} exists. Remove it, or choose another --out")
    is_ignored = ["git", "check-ignore", "--quiet", f"{target.parent}/"]
    if target.is_relative_to(ROOT.resolve()) and subprocess.call(is_ignored, cwd=ROOT) != 0:
        raise ReleaseError(f"--out {target.parent} would change the checkout. Choose a folder "
                           "outside it, or one that git ignores")


def _release(options: argparse.Namespace) -> pathlib.Path:
    checkout = checkouts.read()
    given = {arch: path for arch in packages.MACHINES if (path := getattr(options, arch))}
    skipped = set(options.skip) | (set(_NAMES) - {checks.INSTALL.name} if options.quick else set())
    shortcuts = notes.Shortcuts(frozenset(skipped),
                                {arch: packages.checksum(path) for arch, path in given.items()})
    kind = "unchecked" if shortcuts.reasons() else "release"
    target: pathlib.Path = options.out / f"{kind}-{checkout.version}"
    _require_usable(target)
    if checks.MACHINE.name not in skipped:
        checks.run(checks.MACHINE, checkout, {})
    options.out.mkdir(parents=True, exist_ok=True)
    # The folder gets its name last and in one step, so even SIGKILL leaves no false release.
    with tempfile.TemporaryDirectory(prefix="incomplete-", dir=options.out) as scratch:
        os.chmod(scratch, 0o755)  # Some checks run the binaries as another user.
        folder = pathlib.Path(scratch, "packages")
        folder.mkdir()
        flags = [f"--maintainer={options.maintainer}"] if options.maintainer else []
        _fill(folder, checkout, shortcuts, given, flags)
        folder.rename(target)
    for reason in shortcuts.reasons():
        print(f"tools/release: this is not a release. {reason}", file=sys.stderr)
    return target


def main() -> None:
    """Prints the folder. Exits with 1 if there is none, and with 2 for wrong arguments."""
    options = _parser().parse_args()
    os.umask(0o022)
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    try:
        print(_release(options))
    except (ReleaseError, OSError, subprocess.SubprocessError) as error:
        sys.exit(f"tools/release: {error}")
    except KeyboardInterrupt:
        sys.exit("tools/release: interrupted")


if __name__ == "__main__":
    main()
