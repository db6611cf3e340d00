"""Builds the packages, and checks their contents with the programs that will read them."""

import gzip
import json
import os
import pathlib
import re
import subprocess
import sys
import tarfile
import tempfile
import unittest

HOLDFAST = os.path.abspath(sys.argv.pop(1))
NOTICES = "THIRD-PARTY-NOTICES.txt"


def output(*command, code=0, **options):
    done = subprocess.run(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                          timeout=600, check=False, **options)
    assert done.returncode == code, f"{command} exited with {done.returncode}: {done.stdout}"
    return done.stdout


def names(folder):
    return sorted(path.name for path in folder.rglob("*") if path.is_file())


class PackageTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.folder = pathlib.Path(cls.enterClassContext(tempfile.TemporaryDirectory()))
        os.environ["HOME"] = str(cls.folder)
        cls.binary = cls.folder / "holdfast"
        output("strip", "-o", cls.binary, HOLDFAST)
        cls.version = output(cls.binary, "version").split()[1]
        cls.printed = subprocess.check_output(
            ["tools/package", "--binary", cls.binary, "--no-relay", "--no-libraries",
             "--out", cls.folder],
            text=True, timeout=600,
        ).splitlines()
        cls.deb, cls.tar, cls.rootfs = cls.printed[:3]
        cls.root = cls.folder / "root"
        output("dpkg-deb", "--raw-extract", cls.deb, cls.root)
        cls.share = cls.root / "usr/share"

    def test_checksums_and_version_are_right(self):
        self.assertEqual(output("sha256sum", "-c", "SHA256SUMS", cwd=self.folder).count(": OK"),
                         len(self.printed))
        self.assertIn("bin/holdfast: OK", output("md5sum", "-c", "DEBIAN/md5sums", cwd=self.root))
        self.assertEqual(output("dpkg-deb", "--field", self.deb, "Version"), f"{self.version}\n")
        self.assertIn(f"/holdfast_{self.version}_", self.deb)
        self.assertIn(f"/holdfast-{self.version}-", self.tar)
        manual = gzip.decompress((self.share / "man/man1/holdfast.1.gz").read_bytes())
        self.assertIn(self.version, manual.decode())

    def test_archive_has_the_files_of_the_package(self):
        output("tar", "--no-same-owner", "-xf", self.tar, cwd=self.folder)
        only_for_debian = ["changelog.gz", "holdfast"]  # The second has lintian's overrides.
        self.assertCountEqual(names(self.folder / f"holdfast-{self.version}") + only_for_debian,
                              names(self.root / "usr"))

    def test_package_needs_the_glibc_that_the_binary_needs(self):
        needed = re.findall(r"GLIBC_2\.(\d+)", output("objdump", "-p", self.binary))
        glibc = f"libc6 (>= 2.{max(36, *map(int, needed))}), " if needed else ""
        self.assertEqual(output("dpkg-deb", "--field", self.deb, "Depends"),
                         f"{glibc}ca-certificates, passwd\n")

    def test_unit_takes_its_settings_from_the_file_and_the_environment(self):
        unit = (self.root / "usr/lib/systemd/system/holdfast.service").read_text()
        self.assertRegex(unit, r'/holdfast" serve --config \S+\n')
        settings = (self.root / "etc/holdfast/holdfast.conf").read_text()
        self.assertEqual(re.findall(r"(?m)^[\w-]+", settings), ["data-dir"])
        variables = dict(re.findall(r"(?m)^Environment=(\w+)=(.*)", unit))
        checked = output(self.binary, "serve", "--data-dir", self.folder / "data", "--check",
                         env=variables)
        self.assertRegex(checked, r"removed-exit-code\W+78")

    def test_bill_of_materials_has_the_installed_version_of_each_library(self):
        bill = json.loads((self.share / "doc/holdfast/holdfast.cdx.json").read_text())
        self.assertEqual(bill["bomFormat"], "CycloneDX")
        versions = {library["name"]: library["version"] for library in bill["components"]}
        for name, package in {"openssl": "libssl-dev", "grpc": "libgrpc-dev"}.items():
            installed = output("dpkg-query", "-Wf", "${source:Version}", package)
            self.assertEqual(versions[name], installed)
        self.assertNotIn("unknown", versions.values())
        listed = output(self.binary, "version", "--libraries").splitlines()[1:]
        self.assertEqual(dict(map(str.split, listed)), versions)

    def test_notices_have_every_library_and_the_licences_that_they_cite(self):
        text = (self.share / "doc/holdfast" / NOTICES).read_text(encoding="utf-8")
        self.assertFalse("The text is not included" in text)
        for file in ("doc/libc6/copyright", "doc/libssl-dev/copyright", "common-licenses/LGPL-2.1",
                     "common-licenses/Apache-2.0"):
            self.assertTrue(pathlib.Path("/usr/share", file).read_text("utf-8") in text, file)

    def test_installed_unit_is_valid_and_hardened(self):
        output("tools/install", "--binary", self.binary, "--no-relay", "~/my 100% prefix/")
        unit = self.folder / "my 100% prefix/lib/systemd/system/holdfast.service"
        # The exit code is 0 even for an unknown key.
        backup = [unit.with_name(f"holdfast-backup.{kind}") for kind in ("service", "timer")]
        self.assertNotIn("holdfast", output("systemd-analyze", "verify", "--man=no", unit, *backup))
        output("systemd-analyze", "security", "--offline=true", "--threshold=20", unit)

    def test_given_binary_is_installed_even_if_go_fails(self):
        prefix = self.folder / "without-go"
        go = self.folder / "broken/go"
        go.parent.mkdir()
        go.write_text('#!/bin/sh\n[ "$1" = version ] && echo go1.999\n')
        go.chmod(0o755)
        said = output("tools/install", "--binary", self.binary, prefix,
                      env=os.environ | {"PATH": f"{go.parent}:{os.environ['PATH']}"})
        self.assertIn("warning: holdfast-relay is left out", said)
        self.assertEqual(names(prefix / "bin"), ["holdfast"])

    def test_unit_starts_the_node_with_valid_settings_even_if_all_are_uncommented(self):
        unit = (self.root / "usr/lib/systemd/system/holdfast.service").read_text()
        shipped = (self.root / "etc/holdfast/holdfast.conf").read_text()
        settings = self.folder / "edited.conf"
        arguments = re.search(r'/bin/holdfast" (.*)', unit)[1]
        arguments = arguments.replace("/etc/holdfast/holdfast.conf", str(settings)).split()
        for text in (shipped, re.sub(r"(?m)^#(?=\w)", "", shipped)):
            settings.write_text(text)
            self.assertIn("/var/lib/holdfast", output(self.binary, *arguments, "--check"))

    def test_manual_page_describes_nested_commands(self):
        page = self.share / "man/man1/holdfast.1.gz"
        self.assertEqual(output("mandoc", "-Tlint", "-Wwarning", page), "")
        text = re.sub(".\b", "", output("mandoc", "-Tascii", page))
        for expected in ("holdfast queue set", "--max-attempts", "--initial-cluster"):
            self.assertIn(expected, text)

    def test_shells_complete_commands_and_flags(self):
        bash = ('. "$0"; COMP_WORDS=($1); COMP_CWORD=$((${#COMP_WORDS[@]} - 1)); _holdfast;'
                'echo "${COMPREPLY[@]}"')
        zsh = ('words=(${=1}); CURRENT=$#words; compadd() { print -- ${(M)@:#$words[-1]*} };'
               '. "$0"')
        fish = "source $argv[1]; complete -C $argv[2]"
        for shell, program, script in (
            ("bash", bash, "bash-completion/completions/holdfast"),
            ("zsh", zsh, "zsh/vendor-completions/_holdfast"),
            ("fish", fish, "fish/vendor_completions.d/holdfast.fish"),
        ):
            for typed, expected in {
                "holdfast enq": "enqueue",
                "holdfast --format json cluster repl": "replace",
                "holdfast queue set mail --max-att": "--max-attempts",
                "holdfast queue list --endp": "--endpoint",
                "holdfast serve --initial": "--initial-cluster",
            }.items():
                with self.subTest(shell=shell, typed=typed):
                    offered = output(shell, "-c", program, self.share / script, typed)
                    self.assertEqual(offered.split(), [expected])

    def test_container_has_only_the_program_its_libraries_and_the_cas(self):
        libraries = re.findall(r"NEEDED +(\S+)", output("objdump", "-p", self.binary))
        with tarfile.open(self.rootfs) as tar:
            self.assertCountEqual([os.path.basename(entry.name) for entry in tar if entry.isfile()],
                                  ["holdfast", "ca-certificates.crt", NOTICES, *libraries])
            owner = tar.getmember("var/lib/holdfast").uid
        self.assertIn(f"USER {owner}:", pathlib.Path("deploy/container/Containerfile").read_text())
        root = self.folder / "container"
        root.mkdir()
        output("tar", "--no-same-owner", "-xf", self.rootfs, cwd=root)
        self.assertEqual(output("unshare", "-r", "--root", root, "/usr/bin/holdfast", "version"),
                         output(self.binary, "version"))

    def test_mistakes_are_named(self):
        self.assertIn("'latest' is not a", output("tools/package", "--version", "latest", code=2))
        said = output("tools/install", "--binary", "absent", self.folder, code=1)
        self.assertRegex(said, "^tools/install: .*No such file.*absent")


if __name__ == "__main__":
    unittest.main()
