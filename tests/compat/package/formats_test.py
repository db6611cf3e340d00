"""Packs small static stand-ins for both architectures. package_test.py packs the real binary."""

import contextlib
import gzip
import hashlib
import io
import json
import os
import pathlib
import tarfile
import unittest
import zipfile
from unittest import mock

from tests.harness.process import run, temporary_folder
from tools.packaging import elf, image, languages, main

PROGRAM = r"""
#include <stdio.h>
#include <string.h>
int main(int count, char** words) {
  const char* last = words[count - 1];
  puts(!strcmp(last, "version") ? "holdfast 9.8.7"
       : strcmp(last, "--sbom") ? "Some help"
       : "{\"components\": [{\"name\": \"zlib\", \"version\": \"1\", \"purl\": \"pkg:deb/z\"}]}");
}
"""
# tests/outbox/command_test.py checks the real relay's table against Go's own reader.
GO_BUILD_INFO = (b"\xff Go buildinf:\x08\x02" + bytes(16) + b"\x08go1.26.1\x50" + bytes(16) +
                 b"path\trelay\ndep\tgithub.com/jackc/pgx/v5\tv5.1.0\th1:x\n" + bytes(16))
ARCHIVES = {"amd64": "holdfast-1.2.3-linux-x86_64.tar.gz",
            "arm64": "holdfast-1.2.3-linux-aarch64.tar.gz"}
ROOTS = {"amd64": "holdfast-rootfs.tar", "arm64": "holdfast-rootfs-arm64.tar"}
BUNDLE = "etc/ssl/certs/ca-certificates.crt"
NOTICES = "THIRD-PARTY-NOTICES.txt"


def contents(archive):
    with tarfile.open(archive) as tar:
        return {entry.name: tar.extractfile(entry).read() for entry in tar if entry.isfile()}


class Formats(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.folder = pathlib.Path(cls.enterClassContext(temporary_folder()))
        cls.out = cls.folder / "dist"
        (cls.folder / "main.c").write_text(PROGRAM)
        native = cls.folder / "native"
        run("gcc", "-static", "-s", "-o", native, cls.folder / "main.c")
        # Only the header of a foreign stand-in is foreign, so its emulator runs the native one.
        for machine in elf.MACHINES.values():
            cls.program(f"qemu-{machine}-static",
                        f'#!/bin/sh\nshift 3\nexec "{native}" "$@"\n'.encode())
        os.environ.update(PATH=f"{cls.folder}:{os.environ['PATH']}", SOURCE_DATE_EPOCH="1700000000")
        cls.printed = {}
        for arch, machine in {"amd64": 62, "arm64": 183}.items():
            code = bytearray(native.read_bytes())
            code[18] = machine
            cls.program(f"server-{arch}", code)
            cls.program(f"relay-{arch}", code + GO_BUILD_INFO)
            cls.printed[arch] = cls.package(arch, cls.out).stdout.splitlines()

    @classmethod
    def program(cls, name, content):
        (cls.folder / name).write_bytes(content)
        (cls.folder / name).chmod(0o755)

    @classmethod
    def package(cls, arch, out, *flags, **options):
        return run("tools/package", "--binary", cls.folder / f"server-{arch}", "--out", out,
                   "--relay", cls.folder / f"relay-{arch}", "--version=v1.2.3", "--no-libraries",
                   *flags, **options)

    def test_both_architectures_fit_into_one_folder(self):
        for arch, printed in self.printed.items():
            names = [pathlib.Path(path).name for path in printed]
            self.assertEqual(names[:4], [f"holdfast_1.2.3_{arch}.deb", ARCHIVES[arch], ROOTS[arch],
                                         f"holdfast-1.2.3-{arch}.oci.tar"])
            self.assertEqual({name.rpartition(".")[2] for name in names[4:]}, {"whl", "tgz"})
        checked = run("env", "--chdir", self.out, "sha256sum", "--check", "SHA256SUMS").stdout
        self.assertCountEqual(checked.splitlines(), [
            f"{file.name}: OK" for file in self.out.iterdir() if file.name != "SHA256SUMS"])

    def test_each_package_has_both_programs_of_its_architecture(self):
        for arch, (deb, archive, rootfs, *_) in self.printed.items():
            run("dpkg-deb", "--extract", deb, self.folder / arch)
            for name, source in {"holdfast": "server", "holdfast-relay": "relay"}.items():
                expected = (self.folder / f"{source}-{arch}").read_bytes()
                self.assertTrue(expected == (self.folder / arch / "usr/bin" / name).read_bytes())
                self.assertTrue(expected == contents(archive)[f"holdfast-1.2.3/bin/{name}"])
                self.assertTrue(expected == contents(rootfs)[f"usr/bin/{name}"])

    def test_static_package_needs_no_glibc(self):
        for arch, (deb, _, rootfs, *_) in self.printed.items():
            fields = run("dpkg-deb", "--field", deb, "Version", "Architecture", "Depends",
                         "Static-Built-Using").stdout.splitlines()
            self.assertEqual(fields, ["Version: 1.2.3", f"Architecture: {arch}",
                                      "Depends: ca-certificates, passwd",
                                      "Static-Built-Using: zlib (= 1)"])
            self.assertCountEqual(contents(rootfs), [BUNDLE, "usr/bin/holdfast",
                                  "usr/bin/holdfast-relay", f"usr/share/doc/holdfast/{NOTICES}"])

    def test_each_package_has_the_notices_of_the_linked_libraries(self):
        deb, archive, rootfs, _, wheel, npm = self.printed["arm64"]
        path = f"share/doc/holdfast/{NOTICES}"
        text = contents(rootfs)[f"usr/{path}"]
        self.assertIn(pathlib.Path("/usr/share/doc/zlib1g/copyright").read_bytes(), text)
        self.assertIn(b"not included. See the source of pkg:golang/github.com/jackc/pgx", text)
        run("dpkg-deb", "--extract", deb, self.folder / "notices")
        with zipfile.ZipFile(wheel) as files:
            self.assertEqual(files.read(f"holdfast_server-1.2.3.dist-info/{NOTICES}"), text)
        self.assertEqual((self.folder / "notices/usr" / path).read_bytes(), text)
        self.assertEqual(contents(archive)[f"holdfast-1.2.3/{path}"], text)
        self.assertEqual(contents(npm)[f"package/{NOTICES}"], text)

    def test_bill_of_materials_includes_the_relays_modules(self):
        files = contents(self.out / ARCHIVES["arm64"])
        bill = json.loads(files["holdfast-1.2.3/share/doc/holdfast/holdfast.cdx.json"])
        self.assertEqual([one["purl"] for one in bill["components"]],
                         ["pkg:deb/z", "pkg:golang/stdlib@v1.26.1",
                          "pkg:golang/github.com/jackc/pgx/v5@v5.1.0"])
        self.assertIn("holdfast-1.2.3/share/man/man1/holdfast-relay.1.gz", files)

    def test_image_trusts_the_machines_cas_or_only_the_public_ones(self):
        self.assertEqual(contents(self.out / ROOTS["amd64"])[BUNDLE],
                         pathlib.Path("/", BUNDLE).read_bytes())
        said = self.package("amd64", self.folder / "public", "--public-cas").stderr
        self.assertNotIn("CA", said)
        public = contents(self.folder / "public" / ROOTS["amd64"])[BUNDLE]
        self.assertIn(pathlib.Path("/usr/share/ca-certificates/mozilla/ISRG_Root_X1.crt")
                      .read_bytes(), public)
        private = b"-----BEGIN CERTIFICATE-----\nMIIB\n-----END CERTIFICATE-----\n"
        self.assertEqual(image.count_private_cas(public + private), 1)

    def test_oci_archive_is_the_image_of_the_containerfile(self):
        files = contents(self.out / "holdfast-1.2.3-arm64.oci.tar")

        def blob(descriptor):
            content = files["blobs/" + descriptor["digest"].replace(":", "/")]
            self.assertEqual(descriptor["digest"], f"sha256:{hashlib.sha256(content).hexdigest()}")
            self.assertEqual(descriptor["size"], len(content))
            return content

        self.assertEqual(json.loads(files["oci-layout"]), {"imageLayoutVersion": "1.0.0"})
        [entry] = json.loads(files["index.json"])["manifests"]
        manifest = json.loads(blob(entry))
        config, [layer] = json.loads(blob(manifest["config"])), map(blob, manifest["layers"])
        rootfs = (self.out / ROOTS["arm64"]).read_bytes()
        self.assertTrue(gzip.decompress(layer) == rootfs)
        self.assertEqual(config["rootfs"]["diff_ids"],
                         [f"sha256:{hashlib.sha256(rootfs).hexdigest()}"])
        self.assertEqual((config["architecture"], config["created"]),
                         ("arm64", "2023-11-14T22:13:20Z"))
        self.assertNotIn("HOLDFAST_AUTH", str(config["config"]["Env"]))
        self.assertIn("HOLDFAST_LISTEN_HTTP=[::]:7480", config["config"].pop("Env"))
        self.assertEqual(config["config"], {
            "User": "65532:65532", "Volumes": {"/var/lib/holdfast": {}},
            "ExposedPorts": {"7400/tcp": {}, "7480/tcp": {}, "11300/tcp": {}},
            "Entrypoint": ["/usr/bin/holdfast"], "Cmd": ["serve"],
        })
        [docker] = json.loads(files["manifest.json"])
        self.assertEqual({*docker["RepoTags"], *entry["annotations"].values()},
                         {"localhost/holdfast:1.2.3"})
        self.assertTrue([files[path] for path in (docker["Config"], *docker["Layers"])] ==
                        [blob(manifest["config"]), layer])

    def test_containerfile_line_that_the_archive_would_miss_is_an_error(self):
        for line in ("WORKDIR /srv", "ENV A=1 B=2", 'ENV A="1"', "ENV A=$B", "CMD serve",
                     "EXPOSE 53/udp", 'VOLUME ["/a"]', "ADD more /", "FROM debian"):
            with self.subTest(line), self.assertRaisesRegex(ValueError, "cannot translate"):
                image.configuration(line)

    def test_source_date_epoch_makes_every_file_reproducible(self):
        again = self.folder / "again"
        self.package("arm64", again)
        for first in map(pathlib.Path, self.printed["arm64"]):
            self.assertTrue(first.read_bytes() == (again / first.name).read_bytes(), first.name)

    def test_a_library_that_does_not_build_leaves_the_others(self):
        out = self.folder / "libraries"

        def build(folder):
            (folder / "library").touch()
            return [folder / "library"]

        builders = {"Java": mock.Mock(side_effect=FileNotFoundError("mvn")), "Go": build}
        with (mock.patch.dict(languages.LIBRARIES, builders, clear=True),
              contextlib.redirect_stderr(io.StringIO()) as said):
            main.main("package", [f"--binary={self.folder}/native", "--no-relay", f"--out={out}"])
        self.assertIn("no library for Java (mvn)", said.getvalue())
        self.assertIn("  library\n", (out / "SHA256SUMS").read_text())

    def test_any_debian_version_works(self):
        printed = self.package("amd64", self.folder / "odd", "--version", "1.0~x+y-1").stdout
        [docker] = json.loads(contents(printed.splitlines()[3])["manifest.json"])
        self.assertEqual(docker["RepoTags"], ["localhost/holdfast:1.0_x_y-1"])

    def test_wrong_programs_are_named_before_anything_is_written(self):
        for flags, expected in {
            ("--arch", "arm64"): "server-amd64 is for amd64, but --arch is arm64",
            ("--relay", self.folder / "relay-arm64"): "is not a static program for amd64",
            ("--relay", "/bin/true"): "is not a static program for amd64",
            ("--relay", self.folder / "server-amd64"): "is not holdfast-relay",
            ("--binary", self.folder / "main.c"): "main.c is not a Linux program",
        }.items():
            with self.subTest(flags):
                said = self.package("amd64", self.folder / "wrong", *flags, codes=(1,)).stderr
                self.assertRegex(said, f"^tools/package: .*{expected}")
                self.assertEqual(list(self.folder.glob("wrong/*")), [])


if __name__ == "__main__":
    unittest.main()
