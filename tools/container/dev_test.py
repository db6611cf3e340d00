"""What tools/dev asks of an engine. tests/dev/container uses a real one."""

import pathlib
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
        self.install("uname", 'echo "${KERNEL:-Linux}"')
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

    def test_settings_pass_by_name_unless_they_describe_the_host(self) -> None:
        call = self.engine_call("tools/dev", "env", HOLDFAST_TOKEN="secret", HOLDFAST_CACHE="/c")
        self.assertEqual([word for word in call if word.startswith("--env")],
                         ["--env=HOLDFAST_DEV_HOST=Linux", "--env=HOLDFAST_TOKEN"])

    def test_holdfast_on_macos_runs_beside_the_nodes(self) -> None:
        self.assertIn("not running", self.call("tools/container/holdfast", "health").stderr)
        call = self.engine_call("tools/container/holdfast", "--help", RUNNING="1")
        self.assertEqual((call[1], call[-1]), ("exec", "--help"))
        self.assertIn(f"--name={call[-5]}", self.engine_call("tools/run"))


if __name__ == "__main__":
    unittest.main()
