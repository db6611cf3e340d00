"""What tools/dev asks of an engine. tests/dev/container uses a real one."""

import os
import pathlib
import re
import shutil
import subprocess
import tempfile
import unittest

# The PATH has only these, so that no real engine is found.
_PROGRAMS = ("cat", "cksum", "cut", "dirname", "grep", "ls", "sed", "sort", "tr")
_ENGINE = """
case $1 in
  ps) echo "$RUNNING" ;;
  info) printf '%s\\n Name: test\\n' "$INFO" ;;
  image) grep -qF "$3" "$0.built" ;;
  build) echo "$*" >>"$0.built" ;;
  *) printf '%s\\n' "${0##*/}" "$@"; exit 7 ;;
esac
"""
_UNAME = """
case $1 in
  -s) echo "${KERNEL:-Linux}" ;;
  *) echo "${MACHINE:-x86_64}" ;;
esac
"""
_APPLE_SILICON = {"KERNEL": "Darwin", "MACHINE": "root:xnu/RELEASE_ARM64_T6000 arm64"}


class Dev(unittest.TestCase):
    def setUp(self) -> None:
        self.bin = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory())).resolve()
        self.clone = self.bin / "my clone"
        for name in ("dev", "run", "test", "setup", "usage.sh", "packages.txt", "build/system",
                     "container/Containerfile", "container/holdfast"):
            (self.clone / "tools" / name).parent.mkdir(parents=True, exist_ok=True)
            shutil.copy(f"tools/{name}", self.clone / "tools" / name)
        for name in _PROGRAMS:
            (self.bin / name).symlink_to(f"/usr/bin/{name}")
        self.install("uname", _UNAME)
        self.install("docker", _ENGINE)

    def install(self, name: str, script: str) -> None:
        (self.bin / name).write_text(f"#!/bin/sh\n{script}\n")
        (self.bin / name).chmod(0o755)

    def call(self, *command: str, **variables: str) -> subprocess.CompletedProcess[str]:
        return subprocess.run(
            command, cwd=self.clone, capture_output=True, text=True, timeout=120,
            env={"PATH": str(self.bin), "HOLDFAST_SYSTEM": "ubuntu", **variables})

    def engine_call(self, *command: str, **variables: str) -> list[str]:
        done = self.call(*command, **variables)
        self.assertEqual(done.returncode, 7, done.stderr)
        return done.stdout.splitlines()

    def platform_and_volume(self, tool: str, **variables: str) -> tuple[str, str]:
        """The container's platform, and what its volume's name has after the user's id."""
        call = " ".join(self.engine_call(tool, **variables))
        return ("".join(re.findall(r"--platform=(\S+)", call)),
                re.findall(r"--volume=holdfast-dev-\d+(\S*):", call)[0])

    def test_run_and_test_continue_with_their_arguments(self) -> None:
        for tool, *arguments in ("tools/run", "--zone", "a b"), ("tools/test", "--changed", "HEAD"):
            call = self.engine_call(tool, *arguments)
            self.assertEqual(call[-3:], [f"{self.clone}/{tool}", *arguments])
            self.assertIn(f"--volume={self.clone}:{self.clone}", call)
            self.assertEqual("--privileged" in call, tool == "tools/test")
            self.assertEqual("--network=host" in call, tool == "tools/run")

    def test_only_run_and_test_start_outside_the_clone(self) -> None:
        outside = ("/usr/bin/env", "--chdir=..")
        self.assertIn(f"--workdir={self.clone}", self.engine_call(*outside, "my clone/tools/run"))
        self.assertIn("cannot see", self.call(*outside, "my clone/tools/dev", "ls").stderr)

    def test_without_an_engine_it_says_what_to_install(self) -> None:
        (self.bin / "docker").unlink()
        for tool in "tools/run", "tools/test":
            done = self.call(tool)
            self.assertEqual(done.returncode, 1)
            self.assertIn("apt install podman", done.stderr)

    def test_stopped_engine_is_skipped_or_explained(self) -> None:
        self.install("podman", "echo no machine >&2; exit 1")
        self.assertEqual(self.engine_call("tools/run")[0], "docker")
        self.assertIn("no machine", self.call("tools/run", HOLDFAST_DEV_ENGINE="podman").stderr)

    def test_ports_are_published_once_and_only_on_loopback(self) -> None:
        for variables in ({"KERNEL": "Darwin"}, {"INFO": "Docker Desktop"}, {"INFO": "  rootless"},
                          {"HOLDFAST_DEV_PORTS": "7400"}):
            call = self.engine_call("tools/run", **variables)
            self.assertEqual([word.split(":")[0] for word in call if word.startswith("--publish")],
                             ["--publish=127.0.0.1"] * 9)
            self.assertNotIn("--network=host", call)
        self.assertEqual(self.call("tools/run", HOLDFAST_DEV_PORTS="0.0.0.0:80").returncode, 2)

    def test_image_is_built_again_only_for_other_packages(self) -> None:
        self.assertIn("building the image", self.call("tools/test").stderr)
        self.assertNotIn("building the image", self.call("tools/run").stderr)
        (self.clone / "tools/packages-tests.txt").write_text("jq\n")
        self.assertIn("building the image", self.call("tools/test").stderr)

    def test_run_is_native_and_each_architecture_has_a_volume(self) -> None:
        amd64, arm64 = ("linux/amd64", ""), ("linux/arm64", "-arm64")
        for variables, run, test in (
                (_APPLE_SILICON, arm64, amd64),
                (_APPLE_SILICON | {"MACHINE": "root:xnu/RELEASE_ARM64_T6000 x86_64"}, arm64, amd64),
                (_APPLE_SILICON | {"HOLDFAST_DEV_PLATFORM": "linux/amd64"}, amd64, amd64),
                (_APPLE_SILICON | {"HOLDFAST_DEV_PLATFORM": "linux/arm64"}, arm64, arm64),
                ({"KERNEL": "Darwin"}, amd64, amd64),
                ({}, ("", ""), ("", "")),
                ({"MACHINE": "aarch64"}, ("", "-arm64"), ("", "-arm64")),
                ({"MACHINE": "aarch64", "HOLDFAST_DEV_PLATFORM": "linux/amd64"}, amd64, amd64)):
            with self.subTest(variables):
                self.assertEqual(self.platform_and_volume("tools/run", **variables), run)
                self.assertEqual(self.platform_and_volume("tools/test", **variables), test)

    def test_emulated_command_says_so_and_does_not_lend_its_image(self) -> None:
        self.assertIn("emulated", self.call("tools/test", **_APPLE_SILICON).stderr)
        self.assertNotIn("emulated", self.call("tools/run", **_APPLE_SILICON).stderr)
        self.assertRegex((self.bin / "docker.built").read_text(),
                         "linux/amd64 .*--target tests .*\n.*linux/arm64 .*--target server ")
        self.assertNotIn("emulated", self.call("tools/test", KERNEL="Darwin").stderr)

    def test_settings_pass_by_name_unless_they_describe_the_host(self) -> None:
        call = self.engine_call("tools/dev", "env", HOLDFAST_TOKEN="secret", HOLDFAST_CACHE="/c")
        self.assertEqual([word for word in call if word.startswith("--env")],
                         ["--env=HOLDFAST_DEV_HOST=Linux", "--env=HOLDFAST_TOKEN"])

    def test_holdfast_on_macos_runs_beside_the_nodes(self) -> None:
        self.assertIn("not running", self.call("tools/container/holdfast", "health").stderr)
        call = self.engine_call("tools/container/holdfast", "--help", RUNNING="1")
        self.assertEqual((call[1], call[-1]), ("exec", "--help"))
        self.assertIn(f"--name={call[-5]}", self.engine_call("tools/run"))


class GeneratedOptions(unittest.TestCase):
    """tools/setup in a clone that several systems share. The generators print the system's name."""

    def setUp(self) -> None:
        self.clone = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.home = self.clone / "home"
        for name, text in {
            "packages.txt": "bash",
            "build/system": "#!/bin/sh\necho debian-12",
            "build/bin/bazel": "#!/bin/sh",
            "build/bin/dpkg-query": "#!/bin/sh\necho bash installed",
            "build/bin/apt-get": '#!/bin/sh\necho "$ON $*" >>apt-calls',
            "build/bin/sudo": '#!/bin/sh\nexec "$@"',
            "build/build_cache.py": "import os, sys; print('libc6-dev') if '--list' in sys.argv "
                                    "else open('cache.bazelrc', 'w').write(os.getenv('ON'))",
            "build/toolchain_options.py": "import os; print(os.getenv('ON'), end='')",
        }.items():
            file = self.clone / "tools" / name
            file.parent.mkdir(parents=True, exist_ok=True)
            file.write_text(f"{text}\n")
            file.chmod(0o755)
        shutil.copy("tools/setup", self.clone / "tools")

    def enter(self, system: str) -> None:
        """Replaces the home folder, as a container's volume does."""
        # With this stamp, tools/setup leaves tzdata alone.
        stamp = self.clone / system / ".cache/holdfast/tzdata-checked"
        stamp.parent.mkdir(parents=True, exist_ok=True)
        stamp.write_text("bash installed")
        self.home.unlink(missing_ok=True)
        self.home.symlink_to(system)

    def set_up(self, system: str) -> None:
        self.enter(system)
        subprocess.run(["tools/setup", "server"], cwd=self.clone, check=True, timeout=120, env={
            "PATH": f"{self.clone}/tools/build/bin:{os.defpath}", "HOME": str(self.home),
            "ON": system, "HOLDFAST_DEV_HOST": "" if system == "host" else "Darwin"})

    def options(self) -> list[str]:
        return [(self.clone / f"{name}.bazelrc").read_text() for name in ("cache", "toolchain")]

    def test_each_architecture_keeps_its_options(self) -> None:
        for system in "host", "amd64", "arm64":
            self.set_up(system)
        for system in "amd64", "arm64":
            self.enter(system)
            self.assertEqual(self.options(), [system] * 2)

    def test_host_replaces_the_links_of_a_container(self) -> None:
        self.set_up("arm64")
        self.set_up("host")
        self.assertEqual(self.options(), ["host"] * 2)

    def test_only_the_first_setup_of_a_host_upgrades_the_toolchain(self) -> None:
        for system in "amd64", "host", "host":
            self.set_up(system)
        update, upgrade = (self.clone / "apt-calls").read_text().splitlines()
        self.assertRegex(update, "^host update")
        self.assertRegex(upgrade, "^host install .*--only-upgrade .* libc6-dev$")


if __name__ == "__main__":
    unittest.main()
