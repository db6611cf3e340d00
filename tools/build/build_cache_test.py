"""Tests of build_cache.py."""

import os
import pathlib
import tempfile
import unittest

from tools.build import build_cache

LISTING = """\
g++\t4:12.2\tg++-12 (>= 12.2), cpp:any | other,
g++-12\t12.2-14\tlibstdc++-12-dev (= 12.2-14),libc6
libstdc++-12-dev\t12.2-14\tg++-12,
libc6\t2.36-9\t,
cpp\t4:12.3\ttzdata,
tzdata\t2026b\t,
vim\t9.0\tlibc6,
"""


class BuildCache(unittest.TestCase):
    def digest(self, listing):
        return build_cache.versions_digest(["g++", "absent"], build_cache.parse_installed(listing))

    def test_key_covers_indirect_dependencies(self):
        for old in ("libstdc++-12-dev\t12.2-14", "libc6\t2.36-9", "cpp\t4:12.3", "g++\t4:12.2"):
            with self.subTest(old):
                self.assertNotEqual(self.digest(LISTING.replace(old, old + "+deb12u1")),
                                    self.digest(LISTING))

    def test_key_ignores_other_packages(self):
        self.assertEqual(self.digest(LISTING.replace("vim\t9.0", "vim\t9.1")), self.digest(LISTING))

    def test_key_ignores_the_time_zones(self):
        self.assertEqual(self.digest(LISTING.replace("2026b", "2026f")), self.digest(LISTING))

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
