"""tools/test in a small repository, where scripts stand in for Bazel and the suites."""

import json
import pathlib
import re
import shutil
import subprocess
import tempfile
import unittest

from tools.suites import table

REPOSITORY = pathlib.Path("WORKSPACE").resolve().parent
TABLE = """
unit = {tier="main", subject="u", command="HOLDFAST_BIN={static} bazel test {parsers}"}
left = {tier="main", subject="l", command="tests/run left {holdfast}"}
right = {tier="main", subject="r", command="tests/run right", beside=["left"]}
last = {tier="main", subject="l", command="tests/run last"}
later = {tier="more", subject="slower tests", command="tests/run later {tested}"}
go = {tier="long", subject="g", command=["tests/run go", "tests/run more"], covers=["client/go"]}
mount = {tier="long", subject="m", command="tests/run mount", needs=["namespaces"]}
rare = {tier="release", subject="seldom", command="tests/absent", covers=["client"]}
"""
SCRIPTS = {
    "tools/setup": 'echo "setup of ${1-all}"',
    "tools/build/system": "echo debian-12",
    "tools/build/bin/unshare": "exit 1",
    # It runs the variable that its first argument names.
    "tests/run": 'eval "${!1}"; echo "$*" >>../calls',
    "tools/build/bin/bazel": r"""
        case $1 in
          info) [[ $2 == server_pid ]] && echo "$server" || echo "/a b" ;;
          query) [[ $2 != attr* ]] || printf '//a\n//b\n' ;;
          build) echo "build ${*: -1}" >>../calls; eval "$build" ;;
          test)
            echo "test ${*: -2} on $HOLDFAST_BIN" >>../calls
            [[ $* =~ json_file=([^ ]+) ]]
            echo '{"testSummary": {"overallStatus": "PASSED"}}' >"${BASH_REMATCH[1]}"
            echo -n "$event" >>"${BASH_REMATCH[1]}" ;;
        esac""",
}


class MainTest(unittest.TestCase):
    def setUp(self) -> None:
        self.root = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()), "clone")
        shutil.copytree(REPOSITORY / "tools", self.root / "tools")
        shutil.copytree(REPOSITORY / ".ci", self.root / ".ci")
        self.write("tests/suites.toml", TABLE)
        for path, text in SCRIPTS.items():
            self.write(path, f"#!/bin/bash\n{text}\n").chmod(0o755)

    def write(self, path: str, text: str = "") -> pathlib.Path:
        file = self.root / path
        file.parent.mkdir(parents=True, exist_ok=True)
        file.write_text(text)
        return file

    def run_tool(self, flags: str, code: int, ending: str, tool: str = "tools/test",
                 **actions: str) -> list[str]:
        """Returns the calls of the stand-ins, in the order in which they ended."""
        calls = self.write("../calls")
        done = subprocess.run([self.root / tool, *flags.split()], text=True, timeout=300,
                              env={"PATH": "/usr/bin:/bin", **actions}, stdout=subprocess.PIPE,
                              stderr=subprocess.STDOUT)
        self.output = done.stdout
        self.assertEqual(done.returncode, code, self.output)
        self.assertTrue(self.output.endswith(f"{ending}\n"), self.output)
        return calls.read_text().splitlines()

    def test_suite_waits_for_all_earlier_ones_except_those_beside_it(self) -> None:
        calls = self.run_tool(
            "", 0, "\n1 passed, 0 failed", right="echo from right >&2",
            left="timeout 120 sh -c 'until grep -q right ../calls; do :; done'")
        self.assertEqual(calls, ["build //server:holdfast_static",
                                 "test //a //b on /a b/server/holdfast_static", "right",
                                 "left /a b/server/holdfast", "last"])
        self.assertIn("from right", self.output)
        self.assertRegex(self.output, "bazel build .*--show_progress ")

    def test_failed_suite_fails_the_run_but_does_not_end_it(self) -> None:
        # Bazel's statuses 3 and 4 would not count as failures by themselves.
        calls = self.run_tool("", 1, "\n1 passed, 2 failed", left="exit 3", right="exit 4")
        self.assertEqual(calls[-1], "last")
        self.assertEqual(self.run_tool("--only go", 1, "0 passed, 1 failed", go="exit 1"), ["more"])
        self.run_tool("--only rare", 1, "0 passed, 1 failed")

    def test_last_lines_name_what_only_more_runs(self) -> None:
        self.assertNotIn("later", self.run_tool("", 0, "does not run.\n1 passed, 0 failed"))
        self.assertIn("tools/test --more:\n  slower tests\n", self.output)
        self.assertEqual(self.run_tool("--more", 0, "1 passed, 0 failed"),
                         ["build //server:release", "later /a b/server/holdfast"])
        self.assertNotIn("left out", self.output)

    def test_ci_runs_both_commands_and_counts_both(self) -> None:
        calls = self.run_tool("", 0, "together\n2 passed, 0 failed", ".ci/run")
        self.assertEqual([call.split()[0] for call in calls[-3:]], ["last", "build", "later"])
        self.assertEqual(re.findall("setup of .*", self.output), ["setup of ci"] * 2)
        self.run_tool("", 1, "together\n2 passed, 2 failed", ".ci/run", left="exit 1",
                      last="exit 1")
        self.run_tool("", 1, "together\n1 passed, 1 failed", ".ci/run", later="exit 1")
        self.write("tools/setup", "#!/bin/bash\nexit 1\n")
        self.run_tool("", 1, "together\n0 passed, 2 failed", ".ci/run")

    def test_skipped_tests_of_each_framework_are_listed(self) -> None:
        log = self.write("../a test.log", "[  SKIPPED ] Disk.Full (0 ms)\n[  SKIPPED ] 1 test\n")
        event = {"id": {"testResult": {"label": "//a"}},
                 "testResult": {"testActionOutput": [{"name": "test.log", "uri": log.as_uri()}]}}
        self.write("a_test.py", "import unittest\nclass A(unittest.TestCase):\n"
                   "  def test_b(self): self.skipTest('no IPv6')\nunittest.main()")
        self.write("others", """\
    --- SKIP: TestIdle/socket (0.00s)
ok 1 - runs
ok 2 - forks # SKIP not here
﹣ spawns (0.1ms) # nor here
test_c (a.A.test_c) ... skipped 'old'
[INFO] Tests run: 2, Failures: 0, Errors: 0, Skipped: 0, Time elapsed: 1 s -- in a.GoodTest
[WARNING] Tests run: 2, Failures: 0, Errors: 0, Skipped: 1, Time elapsed: 1 s -- in a.OddTest
""")
        self.run_tool("", 0, "1 passed, 0 failed", event=json.dumps(event), right="cat others",
                      last="python3 tools/build/python_main.py a_test.py")
        self.assertEqual(re.findall("(?m)^Skipped: (.*)", self.output), [
            "//a: Disk.Full", "last: A.test_b: no IPv6",
            "right: Skipped: 1, Time elapsed: 1 s -- in a.OddTest", "right: TestIdle/socket",
            "right: forks # SKIP not here", "right: spawns (0.1ms) # nor here",
            "right: test_c (a.A.test_c) ... skipped 'old'"])

    def test_cpu_time_includes_children_and_the_actions_of_bazels_server(self) -> None:
        self.write("burn.py", "import time\nwhile time.process_time() < 1: pass")
        burn = f"python3 {self.root}/burn.py"
        request, response = (self.root / name for name in ("request", "response"))
        subprocess.run(["mkfifo", request, response], check=True)
        # The server has already worked when the run begins.
        script = f"{burn}; echo; cat {request}; {burn}; echo >{response}; exec cat"
        with subprocess.Popen(["sh", "-c", script], stdin=subprocess.PIPE,
                              stdout=subprocess.PIPE) as server:
            assert server.stdout and server.stdout.readline()
            self.run_tool("", 0, "1 passed, 0 failed", server=str(server.pid), left="sleep 1",
                          right=f"{burn}; {burn}", build=f"echo >{request}; cat {response}")
        cpu = {name: int(seconds) for seconds, name in
               re.findall(r"(?m)^ +\d+ s +(\d+) s of CPU  (\w+)$", self.output)}
        self.assertEqual(cpu, {"release": 1, "unit": 0, "left": 0, "right": 2, "last": 0})

    def test_failed_build_ends_the_run(self) -> None:
        self.assertEqual(self.run_tool("", 1, "0 passed, 1 failed", build="exit 1"),
                         ["build //server:holdfast_static"])

    def test_only_builds_nothing_that_is_given_or_unused(self) -> None:
        calls = self.run_tool("--only last,left --binary /bin/true", 0, "2 passed, 0 failed")
        self.assertEqual(calls, ["left /bin/true", "last"])

    def test_missing_prerequisite_skips_a_suite_unless_it_was_named(self) -> None:
        self.assertEqual(self.run_tool("--long", 0, "1 passed, 0 failed"), ["go", "more"])
        self.assertIn("setup of all", self.output)
        self.assertIn("mount: skipped: it needs namespaces", self.output)
        self.run_tool("--only mount", 2, "it needs namespaces")

    def test_changed_runs_the_long_suites_of_the_changed_folders(self) -> None:
        subprocess.run("git init -q && git add . && git -c user.name=a -c user.email=a@b.invalid "
                       "commit -qm first", shell=True, cwd=self.root, check=True)
        self.write("client/gopher/a.go")
        self.assertEqual(self.run_tool("--changed", 0, "0 passed, 0 failed"), [])
        self.assertIn("--only rare", self.output)
        self.write("client/go/relay/a.go")
        self.assertEqual(self.run_tool("--changed", 0, "1 passed, 0 failed"), ["go", "more"])
        self.assertEqual(self.run_tool("--changed --short HEAD", 0, "0 passed, 0 failed"), [])
        self.assertIn("--only go", self.output)
        self.run_tool("--changed nowhere", 2, "no commit named 'nowhere'")

    def test_list_and_wrong_arguments_need_no_setup(self) -> None:
        (self.root / "tools/setup").unlink()
        self.run_tool("--list", 0, "release  seldom")
        self.run_tool("--list --long", 0, "(needs namespaces)")
        self.run_tool("--only go,og", 2, "no suite 'og'; see tools/test --list")
        self.run_tool("go", 2, "unexpected argument 'go'")
        self.run_tool("--long --fast", 2, "--long")
        self.run_tool("--binary tools", 2, "is not a program")

    def test_ci_compiles_the_server_once(self) -> None:
        for suite in table.parse((REPOSITORY / table.PATH).read_text()):
            if suite.tier in ("main", "more"):
                self.assertLessEqual(suite.inputs(), {"tested", "jobs", "scratch"}, suite.name)

    def test_real_table_has_the_suite_of_each_flag(self) -> None:
        shutil.copy(REPOSITORY / "tests/suites.toml", self.root / "tests")
        for name in ("gcc", "static", "tuned", "sanitizers"):
            self.run_tool(f"--list --{name}", 0, "")
            self.assertRegex(self.output, f"(?m)^{name}")


if __name__ == "__main__":
    unittest.main()
