"""tools/release in a small repository, where scripts stand in for the builds and the checks."""

import os
import pathlib
import re
import runpy
import shutil
import subprocess
import tempfile
import unittest

REPOSITORY = pathlib.Path(os.path.realpath("WORKSPACE")).parent
# Bazel's runfiles lack this module.
_LINT = runpy.run_path(str(REPOSITORY / "tools/lint/versions.py"))
COPIED = {".gitignore", "tools/release", "tools/lint/versions.py", "tests/suites.toml",
          "tools/suites/needs.py", "tools/suites/table.py",
          _LINT["HOME"], *(path for path, _ in _LINT["COPIES"])}
VERSION = re.findall(r'"(.+)"', (REPOSITORY / "base/version.h").read_text())[0]
CHECKERS = """tools/releasing/machine tests/compat/static/run tests/clients/first_job
    tests/compat/package/lifecycle tools/test-arm64 tests/clients/python_versions tools/test
    tools/upgrade-test tests/outbox/run tests/clients/workflows/run
    tests/clients/released/run tests/data/older_members""".split()

# Records its call, with the contents of each file in place of its path. Then it runs ACTION if
# the call is WHEN.
CHECKER = """#!/bin/bash
call=${0#./}
for word; do [[ -f $word ]] && call+=" $(<"$word")" || call+=" ${word/#\\/*/FOLDER}"; done
echo "${call/#*\\/npm/npm}${HOLDFAST_BIN:+ on $(<"$HOLDFAST_BIN")}" >>"$CALLS"
[[ $call != "$WHEN" ]] || eval "$ACTION"
"""
PACKAGE = """#!/bin/bash
set -e
arch=$2 out=${*: -1} v=$VERSION files=$(mktemp -d) && trap 'rm -r "$files"' EXIT
[[ $arch == amd64 ]] && machine=x86_64 cpu=x64 || machine=aarch64 cpu=arm64 suffix=-arm64
mkdir -p "$files"/top/{bin,share/doc/holdfast} && cd "$files/top"
[[ $3 == --binary ]] && cp "$4" bin/holdfast || echo "built-$arch" >bin/holdfast
[[ $NO_RELAY ]] || touch bin/holdfast-relay
echo '{"components": [{"name": "openssl", "version": "3-'$arch'"}]}' \\
  >share/doc/holdfast/holdfast.cdx.json
cd "$out" && tar -czf holdfast-$v-linux-$machine.tar.gz -C "$files" top
touch SHA256SUMS holdfast_${v}_$arch.deb holdfast-$v-$arch.oci.tar holdfast-rootfs$suffix.tar \\
  holdfast_server-$v-py3-none-${PLATFORM:-musllinux_1_1}_$machine.whl \\
  npm-holdfast-server-$v-linux-$cpu.tgz $EXTRA
"""
LIBRARIES = """#!/bin/bash
cd "$2" && touch holdfast{,-chart}-$1.tgz holdfast{_server,-go}-$1.tar.gz \\
  npm-holdfast-server-$1.tgz \\
  holdfast_queue-$1-py3-none-any.whl holdfast-{client,spring-boot-starter}-$1.{jar,pom} \\
  holdfast-{client,spring-boot-starter}-$1-{sources,javadoc}.jar \\
  holdfast-$1-{manual,source}.tar.gz
"""


class ReleaseTest(unittest.TestCase):
    def setUp(self):
        self.scratch = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory())).resolve()
        self.root, self.calls = self.scratch / "a clone", self.scratch / "calls"
        self.out = self.root / "dist"
        sources = [f"tools/releasing/{file.name}"
                   for file in REPOSITORY.glob("tools/releasing/*.py")]
        scripts = dict.fromkeys([*CHECKERS, "../bin/npm"], CHECKER) | {
            "tools/package": PACKAGE, "tools/releasing/libraries": LIBRARIES}
        for path in (*COPIED, *sources, *scripts):
            (self.root / path).resolve().parent.mkdir(parents=True, exist_ok=True)
            if path in scripts:
                (self.root / path).write_text(scripts[path])
                (self.root / path).chmod(0o755)
            else:
                shutil.copy(REPOSITORY / path, self.root / path)
        self.env = {"PATH": f"{self.scratch}/bin:/usr/bin:/bin", "HOME": str(self.scratch),
                    "CALLS": str(self.calls), "VERSION": VERSION, "HOLDFAST_BIN": __file__}
        self.edit("CHANGELOG.md", r"(?s).+", f"## {VERSION}\n\n- [New](docs/a.md)\n\n## 0.0.1\n\n"
                  "- Old\n")

    def shell(self, command):
        return subprocess.check_output(command, shell=True, cwd=self.root, env=self.env, text=True)

    def edit(self, path, pattern, replacement):
        file = self.root / path
        file.write_text(re.sub(pattern, replacement, file.read_text()))
        self.shell("git init -q && git config user.name a && git config user.email a@b.invalid && "
                   "git add . && git commit -qm edit")

    def run_tool(self, flags, variables):
        return subprocess.run([self.root / "tools/release", *flags], cwd=self.scratch, text=True,
                              env=self.env | variables, capture_output=True, timeout=300)

    def release(self, *flags, **variables):
        done = self.run_tool(flags, variables)
        self.assertEqual(done.returncode, 0, done.stderr)
        return pathlib.Path(done.stdout.strip())

    def assert_refused(self, cause, *flags, code=1, **variables):
        done = self.run_tool(flags, variables)
        self.assertIn(cause, done.stderr)
        self.assertEqual((done.returncode, done.stdout, list(self.out.glob("*"))), (code, "", []))

    def test_stand_ins_replace_real_programs(self):
        for path in (*CHECKERS, "tools/package", "tools/releasing/libraries"):
            self.assertTrue(os.access(REPOSITORY / path, os.X_OK), path)

    def test_release_passes_every_check_and_describes_every_file(self):
        folder = self.release()
        self.assertEqual(list(self.out.iterdir()), [self.out / f"release-{VERSION}"])
        calls = self.calls.read_text().splitlines()
        self.assertEqual({call.split()[0] for call in calls}, {*CHECKERS, "npm"})
        self.assertLessEqual({
            "tools/test", "tools/test --more", "tools/test --long",
            "tools/upgrade-test 77bc0dfb on built-amd64", "tools/test --only mutants",
            "tools/test-arm64 built-arm64 built-amd64", "tests/clients/first_job FOLDER",
            "npm --prefix client/node run test:git on built-amd64"}, set(calls))
        names = {file.name for file in folder.iterdir()} - {"SHA256SUMS"}
        verified = self.shell(f"cd '{folder}' && sha256sum --check --strict SHA256SUMS")
        self.assertEqual(set(re.findall("(.+): OK", verified)), names)
        notes = (folder / "RELEASE-NOTES.md").read_text()
        self.assertEqual(set(re.findall(r"(?m)^\| `(.+?)`", notes)), names - {"RELEASE-NOTES.md"})
        for text in (f"# Holdfast {VERSION}\n", self.shell("git rev-parse HEAD").strip(),
                     f"[New](holdfast-{VERSION}/share/doc/holdfast/docs/a.md)",
                     "| openssl | 3-amd64 | 3-arm64 |"):
            self.assertIn(text, notes)
        self.assertNotRegex(notes, "Old|skipped|UNCHECKED")
        self.assertIn("exists", self.run_tool([], {}).stderr)

    def test_release_has_the_file_that_each_starter_installs(self):
        folder = self.release("--quick")
        starters = list(REPOSITORY.glob("cli/init/starters/*/NEXT_STEPS"))
        self.assertTrue(starters)
        for steps in starters:
            (name,) = re.findall(r"RELEASE/(\S+)", steps.read_text())
            self.assertTrue((folder / name.replace("@VERSION@", VERSION)).exists(), name)

    def test_each_shortcut_marks_the_folder_and_the_notes(self):
        (self.scratch / "mine").write_text("given")
        for flags, reason, ran, left_out in [
            (["--skip", "gcc, long", "--skip=machine"], "skipped: machine, long, gcc.",
             "tools/test --only tuned", "gcc"),
            (["--quick"], "skipped: machine, static, debian, ", "first_job", "tools/"),
            (["--arm64", "mine"], "arm64 binary was given", "arm64 given built", "built-arm64"),
        ]:
            with self.subTest(flags):
                folder = self.release(*flags, "--out", "out")
                self.assertEqual(folder, self.scratch / f"out/unchecked-{VERSION}")
                self.assertEqual([file.name for file in folder.glob("*.md")], ["UNCHECKED.md"])
                head, _, rest = (folder / "UNCHECKED.md").read_text().partition("## Changes")
                self.assertRegex(head, f"(?s)^# [^\n]*not a release.*{reason}")
                self.assertEqual("by gcc | passed" in rest, "--arm64" in flags)
                self.assertIn(ran, self.calls.read_text())
                self.assertNotIn(left_out, self.calls.read_text())
                self.calls.unlink()
                shutil.rmtree(folder)

    def test_failure_or_change_during_a_check_leaves_no_folder(self):
        for when, action, cause in [
            ("tools/releasing/machine", "exit 1", "`machine` did not pass"),
            ("tools/upgrade-test 77bc0dfb", "exit 2", "`upgrades` did not pass"),
            ("tools/test", "kill $PPID", "interrupted"),
            ("tests/clients/first_job FOLDER", 'touch "$1/stray"', "packages changed"),
            ("tools/test", "git commit -q --allow-empty -m later", "no longer at commit"),
            ("tools/test", "touch stray", "?? stray"),
        ]:
            with self.subTest(action):
                self.assert_refused(cause, WHEN=when, ACTION=action)

    def test_killed_run_leaves_nothing_like_a_release(self):
        self.run_tool([], {"WHEN": "tools/test", "ACTION": "kill -9 $PPID"})
        (left,) = self.out.iterdir()
        self.assertRegex(left.name, "^incomplete-")
        self.assertEqual([*left.rglob("*.md"), *left.rglob("SHA256SUMS")], [])

    def test_wrong_packages_are_refused(self):
        self.assert_refused(f"report the version {VERSION}", VERSION="0.0.1")
        self.assert_refused("must be static", PLATFORM="linux")
        self.assert_refused("lacks bin/holdfast-relay", NO_RELAY="1")
        self.assert_refused("does not list new.rpm", EXTRA="new.rpm")

    def test_wrong_arguments_and_checkouts_are_refused_before_any_check(self):
        self.assert_refused("no check 'test'", "--skip=test", code=2)
        self.assert_refused("missing", "--amd64=missing")
        self.assert_refused("would change the checkout", "--out", self.root / "docs")
        (self.root / "stray").touch()
        self.assert_refused("?? stray", "--quick")
        self.edit("CHANGELOG.md", r"- \[New.*", "")
        self.assert_refused("no entries", "--quick")
        self.edit("tools/releasing/checkout.py", r'"[\d.]+"}', f'"{VERSION}"}}')
        self.assert_refused(f"{VERSION} is already released", "--quick")
        self.edit("package.json", re.escape(VERSION), "0.0.1")
        self.assert_refused("package.json:3: version 0.0.1", "--quick")
        self.assertFalse(self.calls.exists())


if __name__ == "__main__":
    unittest.main()
