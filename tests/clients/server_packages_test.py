"""The wheel and the npm package of the server, installed by pip and npm without a registry.

The shell stands in for the server, and `echo` for the relay: both are small, and the shell can
report its process id. tests/clients/first_job installs the real programs.
"""

import base64
import hashlib
import os
import pathlib
import platform
import signal
import struct
import subprocess
import sys
import tempfile
import unittest
import zipfile

from tests.harness.wait import PATIENCE_S
from tools.packaging import elf, npm, versions, wheel

SHELL, ECHO = pathlib.Path("/bin/sh"), pathlib.Path("/bin/echo")
ARCH = elf.architecture(SHELL)
OTHER_ARCH, OTHER_MACHINE = ("arm64", "aarch64") if ARCH == "amd64" else ("amd64", "x86_64")
# The pip that `venv` would install. It runs from its wheel, which saves that step.
PIP = max(pathlib.Path("/usr/share/python-wheels").glob("pip-*.whl")) / "pip"


class PackagesTest(unittest.TestCase):
    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(" with space")))
        self.out = self.folder / "out"

    def call(self, *command, code=0, **variables):
        """Returns both outputs."""
        environment = {**os.environ, "npm_config_cache": str(self.folder / "cache"), **variables}
        result = subprocess.run(command, cwd=self.folder, env=environment, text=True, check=False,
                                stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                                timeout=PATIENCE_S)
        self.assertEqual(result.returncode, code, result.stdout)
        return result.stdout

    def static_program(self, arch):
        """An ELF header with one segment, which names no loader."""
        path = self.folder / arch
        machine = {"amd64": 62, "arm64": 183}[arch]
        header = struct.pack("<16sHHIQQQIHHHHHH", b"\x7fELF\2\1\1", 2, machine, 1, 0, 64, 0, 0,
                             64, 56, 1, 0, 0, 0)
        path.write_bytes(header + struct.pack("<I52x", 1))
        return path

    def pip(self, *words, code=0):
        return self.call(sys.executable, PIP, "--isolated", "--no-cache-dir", *words, "--no-index",
                         "--find-links", self.out.as_uri(), "holdfast-server", code=code)

    def npm_install(self, package, **options):
        (self.folder / "package.json").write_text("{}")
        return self.call("npm", "install", "--offline", "--ignore-scripts", "--no-audit", package,
                         **options)

    def pretend(self, system):
        """Returns a PATH whose uname reports `system`."""
        uname = self.folder / "uname"
        uname.write_text(f"#!/bin/sh\necho {system}\n")
        uname.chmod(0o755)
        return str(self.folder)

    def check_commands(self, folder):
        self.assertEqual(self.call(folder / "holdfast-relay", "a  b", "", "*", PATH=""),
                         "a  b  *\n")
        self.call(folder / "holdfast", "-c", "exit 7", code=7)
        # Every signal reaches the program, even SIGKILL, if it is the process that was started.
        with subprocess.Popen([folder / "holdfast", "-c", "echo $$; read line"],
                              stdin=subprocess.PIPE, stdout=subprocess.PIPE) as process:
            self.assertEqual(int(process.stdout.readline()), process.pid)
            process.terminate()
            self.assertEqual(process.wait(PATIENCE_S), -signal.SIGTERM)

    def test_pip_installs_both_commands(self):
        wheel.build(SHELL, ECHO, self.out, version="1.2~rc1-3", arch=ARCH)
        wheel.build_notice(self.out, version="1.2~rc1-3")
        self.pip("install", "--pre", "--target", self.folder / "site")
        self.check_commands(self.folder / "site/bin")

    def test_only_static_programs_claim_glibc_and_musl(self):
        def name(binary, relay, arch):
            return wheel.build(binary, relay, self.out, version="1.0", arch=arch)[0].name

        for arch, cpu in (("amd64", "x86_64"), ("arm64", "aarch64")):
            program = self.static_program(arch)
            self.assertEqual(name(program, program, arch), "holdfast_server-1.0-py3-none-"
                             f"manylinux2014_{cpu}.manylinux_2_17_{cpu}.musllinux_1_1_{cpu}.whl")
        static = self.static_program(ARCH)
        for binary, relay in ((SHELL, None), (SHELL, static), (static, ECHO)):
            self.assertEqual(name(binary, relay, ARCH),
                             f"holdfast_server-1.0-py3-none-linux_{platform.machine()}.whl")

    def test_record_has_the_hash_of_each_file(self):
        (file,) = wheel.build(SHELL, None, self.out, version="1.0", arch=ARCH)
        with zipfile.ZipFile(file) as archive:
            *names, record = archive.namelist()
            rows = [line.split(",") for line in archive.read(record).decode().splitlines()]
            self.assertEqual([row[0] for row in rows], [*names, record])
            for name, digest, size in rows[:-1]:
                content = archive.read(name)
                self.assertEqual(base64.urlsafe_b64decode(digest.removeprefix("sha256=") + "="),
                                 hashlib.sha256(content).digest())
                self.assertEqual(int(size), len(content))

    def test_pip_explains_when_no_wheel_fits(self):
        wheel.build(self.static_program(OTHER_ARCH), None, self.out, version="1.0", arch=OTHER_ARCH)
        # pip once took the npm packages in the same folder for source packages.
        npm.merge(npm.build(SHELL, None, self.out, version="1.0", arch=ARCH), self.out,
                  version="1.0")
        self.assertIn("(from versions: none)", self.pip("download", code=1))
        wheel.build_notice(self.out, version="1.0")
        self.assertRegex(self.pip("download", code=1), "container.*WSL")

    def test_npm_installs_both_commands_and_explains_on_other_systems(self):
        (package,) = npm.build(SHELL, ECHO, self.out, version="1.2~rc1-3", arch=ARCH)
        windows = 'Object.defineProperty(process,"platform",{value:"win32"})'
        # npm's other modules must not load their code for Windows.
        (self.folder / "windows.cjs").write_text(
            "const Module = require('module'), load = Module._load;\n"
            "Module._load = (name, ...rest) => {\n"
            "  const real = load(name, ...rest);\n"
            "  if (name !== 'npm-install-checks') return real;\n"
            f"  const checkPlatform = (...all) => ({windows}, real.checkPlatform(...all));\n"
            "  return { ...real, checkPlatform };\n"
            "};\n")
        self.assertIn("wsl-or-the-container",
                      self.npm_install(package, code=1, NODE_OPTIONS="--require ./windows.cjs"))
        self.npm_install(package)
        commands = self.folder / "node_modules/.bin"
        self.check_commands(commands)
        mac = self.pretend("Darwin arm64")
        self.assertRegex(self.call(commands / "holdfast", code=1, PATH=mac),
                         "cannot run on Darwin arm64.*container.*WSL")
        other = self.pretend(f"Linux {OTHER_MACHINE}")
        self.assertRegex(self.call(commands / "holdfast", code=1, PATH=other),
                         f"no program for Linux {OTHER_MACHINE}. Install npm-holdfast-server-1.2.0")

        (self.folder / "uname").unlink()
        self.call("cp", "-rL", "node_modules", "copy")
        self.check_commands(self.folder / "copy/.bin")
        self.call("rm", "-r", "copy/holdfast-server")
        self.assertRegex(self.call("copy/.bin/holdfast", code=1),
                         "no program in .*/copy/holdfast-server. This launcher needs the rest")

    def test_merged_package_picks_the_machines_program(self):
        foreign = self.static_program(OTHER_ARCH)
        parts = [*npm.build(SHELL, ECHO, self.out, version="1.0", arch=ARCH, licences=b"terms"),
                 *npm.build(foreign, foreign, self.out, version="1.0", arch=OTHER_ARCH,
                            licences=b"terms")]
        self.call("tar", "-xf", npm.merge(parts, self.out, version="1.0"))
        self.check_commands(self.folder / "package/bin")
        self.assertEqual((self.folder / "package/THIRD-PARTY-NOTICES.txt").read_text(), "terms")
        (program,) = (path for path in self.folder.glob("package/linux-*/holdfast")
                      if path.read_bytes() == foreign.read_bytes())
        program.write_text("#!/bin/sh\necho the other\n")
        other = self.pretend(f"Linux {OTHER_MACHINE}")
        self.assertEqual(self.call("package/bin/holdfast", PATH=other), "the other\n")

    def test_program_of_another_architecture_is_rejected(self):
        for build in (wheel.build, npm.build):
            with self.assertRaisesRegex(ValueError, f"is a program for {OTHER_ARCH}"):
                build(SHELL, self.static_program(OTHER_ARCH), self.out, version="1.0", arch=ARCH)
        self.assertFalse(self.out.exists())

    def test_debian_versions_are_translated(self):
        for debian, *expected in (
            ("0.3.0", "0.3.0", "0.3.0"),
            ("1", "1", "1.0.0"),
            ("2026.01.02.3", "2026.1.2.3", "2026.1.2+3"),
            ("1.2.0-1", "1.2.0+1", "1.2.0+1"),
            ("1.0~rc1", "1.0rc1", "1.0.0-rc.1"),
            ("1.0-beta.2+Git5", "1.0b2+git5", "1.0.0-beta.2+git5"),
            ("1.0~bpo12", "1.0.dev0+bpo12", "1.0.0-dev.0+bpo12"),
            ("1.0-acme", "1.0+acme", "1.0.0+acme"),
        ):
            self.assertEqual([versions.for_pip(debian), versions.for_npm(debian)], expected)


if __name__ == "__main__":
    unittest.main()
