"""The scripts in tools/ deal with --help and wrong flags before they install or build.

    tools/testing/usage_test.py HOLDFAST
"""

import pathlib
import re
import shutil
import subprocess
import sys
import tempfile
import unittest

BINARY = sys.argv.pop(1)
ROOT = pathlib.Path("WORKSPACE").resolve().parent
# The exit status of the stand-ins for everything that installs or builds.
BEGAN_TO_BUILD = 77
# Valid arguments of each script.
SCRIPTS = {
    "chaos": ["--minutes", "1"],
    "crash": ["--rounds=2"],
    "format": ["--check"],
    "fuzz": ["--nodes", "3"],
    "fuzz-parsers": ["--minutes", "1"],
    "generate": ["--check"],
    "install": ["prefix"],
    "mutants": ["--subset", "ci"],
    "package": ["--out", "packages"],
    "record-data": ["HEAD"],
    "run": ["--one", "--shards", "4"],
    "sim": ["--seeds", "1..3"],
    "test-arm64": ["tools/setup", "tools/setup", "binary"],
    "upgrade-test": ["HEAD", "--seed", "1"],
}
# The source of the program that each script starts, and the flags that the script sets itself.
PROGRAMS = {
    "chaos": ("tests/cluster/chaos/chaos_main.cc", {"--binary", "--preload"}),
    "crash": ("tests/cluster/crash_main.cc", {"--binary", "--preload"}),
    "fuzz": ("tests/fuzz/fuzz_main.cc", {"--binary", "--descriptors"}),
    "sim": ("tests/sim/sim_main.cc", set()),
    "upgrade-test": ("tests/cluster/chaos/upgrade_main.cc", {"--old", "--new"}),
}


def flags_in(text):
    return set(re.findall(r"--[a-z][a-z-]*", text))


class Usage(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.clone = pathlib.Path(cls.enterClassContext(tempfile.TemporaryDirectory()))
        shutil.copytree(ROOT / "tools", cls.clone / "tools")
        (cls.clone / "bin").mkdir()
        for name in ("tools/setup", "tools/build/release_binary", "bin/bazel"):
            (cls.clone / name).write_text(
                f"#!/bin/sh\necho began to build >&2\nexit {BEGAN_TO_BUILD}\n")
            (cls.clone / name).chmod(0o755)
        git = ["git", "-C", cls.clone, "-c", "user.name=test", "-c", "user.email=test@localhost"]
        subprocess.run([*git, "init", "--quiet"], check=True)
        subprocess.run([*git, "commit", "--quiet", "--allow-empty", "-m", "empty"], check=True)

    def run_script(self, name, *arguments):
        return subprocess.run(
            [f"tools/{name}", *arguments], cwd=self.clone, capture_output=True, text=True,
            env={"PATH": f"{self.clone}/bin:/usr/bin:/bin"}, timeout=120)

    def test_help_needs_no_build(self):
        for name, valid in SCRIPTS.items():
            for arguments in (["--help"], ["-h"], [*valid, "--help"], ["--wrong", "-h"]):
                with self.subTest(name=name, arguments=arguments):
                    run = self.run_script(name, *arguments)
                    self.assertEqual((run.returncode, run.stderr), (0, ""))
                    self.assertRegex(run.stdout, f"(tools/|usage: ){name}")
                    self.assertNotIn("pipefail", run.stdout)

    def test_unknown_flag_fails_without_a_build(self):
        for name, valid in SCRIPTS.items():
            for wrong in ("--wrong", "--wrong=1", "-x"):
                with self.subTest(name=name, wrong=wrong):
                    run = self.run_script(name, *valid, wrong)
                    self.assertEqual(run.returncode, 2, run.stderr)
                    self.assertIn(wrong.removesuffix("=1"), run.stderr)

    def test_valid_arguments_reach_the_build(self):
        more = [("run", []), ("run", ["--sync=always", "--existing", "--demo"]),
                ("crash", ["--", "--loops", "1"])]
        for name, arguments in [*SCRIPTS.items(), *more]:
            with self.subTest(name=name, arguments=arguments):
                self.assertIn("began to build", self.run_script(name, *arguments).stderr)

    def test_run_refuses_what_serve_would_refuse_after_the_build(self):
        for arguments, message in (
            (["demo"], "'demo' is neither"),
            (["--one", "3"], "'3' is neither"),
            (["--shards=4", "5"], "'5' is neither"),
            (["--shard", "4"], "no flag --shard;"),
            (["--one", "--demo"], "either --one or --demo"),
        ):
            with self.subTest(arguments=arguments):
                run = self.run_script("run", *arguments)
                self.assertEqual(run.returncode, 2)
                self.assertIn(message, run.stderr)

    def test_help_of_run_names_the_flags_of_serve(self):
        serve = subprocess.check_output([BINARY, "serve", "--help"], text=True, timeout=120)
        self.assertEqual(flags_in(self.run_script("run", "--help").stdout) - {"--one", "--demo"},
                         flags_in(serve) - {"--help"})

    def test_help_names_the_flags_of_the_program(self):
        for name, (source, set_by_script) in PROGRAMS.items():
            with self.subTest(name=name):
                flags = re.findall(r'add_\w+\(\s*"(--[a-z-]+)"', (ROOT / source).read_text())
                if name == "chaos":
                    flags.append("--standby")  # The script runs another program for this one.
                self.assertEqual(flags_in(self.run_script(name, "--help").stdout),
                                 set(flags) - set_by_script)


if __name__ == "__main__":
    unittest.main()
