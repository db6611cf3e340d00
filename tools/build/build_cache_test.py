"""Tests of build_cache.py."""

import os
import pathlib
import tempfile
import unittest

from tools.build import build_cache

LISTING = """\
g++\t4:12.2\tg++-12 (>= 12.2), cpp:any | other,
g++-12\t12.2-14\tlibstdc++-12-dev (= 12.2-14), binutils-x86-64-linux-gnu,libzstd1
libstdc++-12-dev\t12.2-14\tg++-12, libc6-dev,
libc6-dev\t2.36-9\tlibc6 (= 2.36-9),
binutils-x86-64-linux-gnu\t2.40-2\t,
libzstd1\t1.5.4\t,
cpp\t4:12.3\t,
bazel-bootstrap\t4.2.3\tlibfontconfig1, libprotobuf-dev,
libfontconfig1\t2.14\tfonts-dejavu-core | fonts-urw-base35,
libyaml-dev\t0.2.5\t,
tzdata\t2026b\t,
libvim-dev\t9.0\tlibc6,
"""
WANTED = ["g++", "bazel-bootstrap", "libyaml-dev", "tzdata", "absent-dev"]


class BuildCache(unittest.TestCase):
    def digest(self, listing):
        installed = build_cache.parse_installed(listing)
        return build_cache.versions_digest(build_cache.toolchain(WANTED, installed), installed)

    def upgraded(self, package):
        self.assertIn(package, LISTING)
        return self.digest(LISTING.replace(package, package + "+deb12u1"))

    def test_key_covers_what_the_compiler_and_the_linker_read(self):
        for package in ("libstdc++-12-dev\t12.2-14", "libc6-dev\t2.36-9", "cpp\t4:12.3",
                        "g++\t4:12.2", "binutils-x86-64-linux-gnu\t2.40-2"):
            with self.subTest(package):
                self.assertNotEqual(self.upgraded(package), self.digest(LISTING))

    def test_key_ignores_other_packages_and_those_that_bazel_tracks(self):
        for package in ("libvim-dev\t9.0", "libzstd1\t1.5.4", "libfontconfig1\t2.14",
                        "tzdata\t2026b", "libyaml-dev\t0.2.5"):
            with self.subTest(package):
                self.assertEqual(self.upgraded(package), self.digest(LISTING))

    def test_key_ignores_a_new_font(self):
        """Bazel's Java accepts one of several fonts, and a second one once rebuilt the release."""
        self.assertEqual(self.digest(LISTING + "fonts-urw-base35\t2020\t,\n"), self.digest(LISTING))

    def test_setup_also_upgrades_the_libraries_that_bazel_tracks(self):
        found = build_cache.toolchain(WANTED, build_cache.parse_installed(LISTING))
        self.assertLessEqual({"libc6-dev", "libyaml-dev"}, found)

    def test_pruning_keeps_the_files_that_were_used_last(self):
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        (folder / "cas/ab").mkdir(parents=True)
        for name, times in {"old": (1, 1), "read": (9, 1), "new": (5, 5)}.items():
            (folder / "cas/ab" / name).write_bytes(b"x" * 100)
            os.utime(folder / "cas/ab" / name, times)
        build_cache.prune(folder, 250)
        self.assertEqual(sorted(os.listdir(folder / "cas/ab")), ["new", "read"])


if __name__ == "__main__":
    unittest.main()
