"""The choice of the system and of Bazel, and the options that follow from it."""

import os
import pathlib
import subprocess
import tempfile
import unittest

from tools.build.toolchain_options import options

_BAZELRC = "build --copt=-O1\nbuild:clang --copt=-include-pch,bazel-out/host/bin/plain.pch\n"


def run(*command, **variables):
    return subprocess.run(command, env=os.environ | variables, capture_output=True, text=True,
                          timeout=120, check=False)


class Options(unittest.TestCase):
    def test_debian_12_runs_clang_tidy_with_either_bazel(self):
        def tidy(folder):
            plugin = f"-fplugin=bazel-out/{folder}/bin/tools/lint/clang_tidy_plugin.so"
            return [f"build:clang --define=tidy=on --copt={plugin}",
                    f"build:asan --define=tidy=on --per_file_copt=_fuzz.cc@{plugin}"]

        self.assertEqual(options("debian-12", "bazel no_version", "x86_64", _BAZELRC), tidy("host"))
        self.assertEqual(options("debian-12", "bazel 7.7.1", "x86_64", _BAZELRC)[-2:],
                         tidy("k8-opt-exec"))

    def test_bazel_7_finds_the_precompiled_headers(self):
        for machine, folder in ("x86_64", "k8-opt-exec"), ("aarch64", "aarch64-opt-exec"):
            lines = options("debian-13", "bazel 7.7.1- (@non-git)", machine, _BAZELRC)
            self.assertEqual([lines[0], *lines[-2:]], [
                "import %workspace%/tools/build/debian-13.bazelrc",
                "import %workspace%/tools/build/bazel7.bazelrc",
                f"build:clang --copt=-include-pch,bazel-out/{folder}/bin/plain.pch",
            ])
            self.assertEqual(len(lines) == 3, machine == "x86_64")

    def test_arm64_computes_like_x86_64(self) -> None:
        for system in "debian-12", "debian-13":
            words = [word for line in options(system, "bazel no_version", "aarch64", _BAZELRC)
                     if line.startswith("build ") for word in line.split()]
            self.assertIn("--copt=-fsigned-char", words)
            self.assertIn("--copt=-ffp-contract=off", words)


class System(unittest.TestCase):
    def test_unknown_system_gets_advice(self):
        done = run("tools/build/system", HOLDFAST_SYSTEM="fedora-42")
        self.assertEqual((done.returncode, done.stdout), (1, ""))
        self.assertRegex(done.stderr, "(?s)this system is fedora-42.*tools/dev.*HOLDFAST_SYSTEM")


class Launcher(unittest.TestCase):
    def setUp(self):
        self.prefix = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory())).resolve()
        (self.prefix / "bin").mkdir()

    def install(self, name, version):
        program = self.prefix / "bin" / name
        program.write_text(f'#!/bin/sh\necho bazel {version}\nprintf "%s\\n" "$@"\n')
        program.chmod(0o755)

    def launch(self, *arguments):
        path = f"{os.getcwd()}/tools/build/bin:{self.prefix}/bin:/usr/bin:/bin"
        return run("bazel", *arguments, PATH=path)

    def test_supported_version_on_the_path_runs(self):
        self.install("bazel", "7.4.0")
        self.assertEqual(self.launch("info").stdout, "bazel 7.4.0\ninfo\n")

    def test_debians_bazel_replaces_an_unsupported_one(self):
        self.install("bazel", "9.0.0")
        done = self.launch("--version")
        self.assertEqual(done.stdout, run("/usr/bin/bazel", "--version").stdout)
        self.assertIn("is version 9", done.stderr)

    def test_arguments_with_spaces_reach_conda_forges_bazel(self):
        (self.prefix / "conda-meta").mkdir()
        self.install("bazel", "7.7.1")
        self.install("bazel-real", "7.7.1")
        self.assertEqual(self.launch("query", "a + b").stdout.splitlines()[1:],
                         [f"--output_user_root={self.prefix}/share/bazel", "query", "a + b"])


if __name__ == "__main__":
    unittest.main()
