"""Which signatures are recorded, how they are compared, and the list of breaks."""

import pathlib
import tempfile
import unittest

from tests.clients.released import breaks, documented, signatures
from tests.clients.released.readers import cli, cpp

HEADER = """
namespace holdfast {
class Node;
class Worker {  // A comment; with a {
 public:
  enum class Kind : uint8_t { kOne, kTwo } kind = Kind::kOne;
  struct Options {
    std::string name = {};
  };
  explicit Worker(int n) : n_(n) {}
  [[nodiscard]] bool Run(const Options& options = {}) const { return n_ > 0; }

 private:
  struct Hidden {
    int field;
  };
  int n_;
};
}  // namespace holdfast
"""

PAGES = {
    "docs/python.md": "Return `get_job`.\n```python\nhf = Client()\nhandle = hf.send()\n```",
    "docs/queue-options.md": "`--max-attempts` limits the retries.",
    "docs/upgrades.md": "Replace `Client.old`.",
    "docs/go.md": "`Client.Purge` deletes jobs.",
}
DOCUMENTED = ["class Client", "def Client.send() -> None", "def Client.get_job() -> JobInfo",
              "class JobInfo", "JobInfo.max_attempts: int", "def Client.__enter__() -> Client"]
UNDOCUMENTED = ["def Client.old() -> None", "def Client.purge() -> None", "Client.handle: int",
                "JobInfo.losses: int", "class Return", "def Return.send() -> None",
                "class Client is a Return", "class Return is a Client"]
CHANGELOG = "# Changelog\n\n## 2.0.0\n\n- Replace `a`\n  with `b`.\n\n## 1.0.0\n\n- Use `c`.\n"


class Signatures(unittest.TestCase):
    def test_only_further_optional_parameters_are_compatible(self) -> None:
        python = "def f(a: dict[str, int], *, b: int = 1) -> None"
        node = "C: f(a: (x: T) => void): Promise<void>"
        for released, current, compatible in [
                (python, python, True),
                (python, "def f(a: dict[str, int], *, c: int = 2, b: int = 1) -> None", True),
                (python, "def f(a: dict[str, int], c: int = 2, *, b: int = 1) -> None", True),
                (python, "def f(c: int = 2, a: dict[str, int], *, b: int = 1) -> None", False),
                (python, "def f(a: dict[str, int], *, b: int = 1, c: int) -> None", False),
                (python, "def f(a: dict[str, int], *, b: int = 2) -> None", False),
                (python, "def f(a: dict[str, int]) -> None", False),
                (python, "def f(a: dict[str, int], *, b: int = 1) -> int", False),
                (python, "def g(a: dict[str, int], *, b: int = 1) -> None", False),
                (node, "C: f(a: (x: T) => void, b?: Map<K, V>): Promise<void>", True),
                (node, "C: f(a: (x: T) => void, b: (c?: V) => void): Promise<void>", False),
                ("h: void F(int a)", "h: void F(int a, Options options = {})", True),
                ("func p.F(string)", "func p.F(string, ...p.Option)", False),
                ("func p.F(string)", "func p.F(string, *p.Options)", False),
                ("func p.F(string)", "func p.F(string, string)", False),
                ("C: void f(int)", "C: void f(int, int)", False),
                ("field p.T.A int", "field p.T.A int64", False)]:
            with self.subTest(current):
                self.assertEqual(signatures.missing([released], [current]),
                                 [] if compatible else [released])

    def test_a_header_gives_its_public_declarations(self) -> None:
        self.assertEqual(list(cpp.declarations(HEADER)), [
            "holdfast: class Worker",
            "holdfast::Worker: enum class Kind : uint8_t",
            "holdfast::Worker: Kind::kOne",
            "holdfast::Worker: Kind::kTwo",
            "holdfast::Worker: Kind kind = Kind::kOne",
            "holdfast::Worker: struct Options",
            "holdfast::Worker::Options: std::string name = {}",
            "holdfast::Worker: explicit Worker(int n)",
            "holdfast::Worker: bool Run(const Options& options = {}) const"])

    def test_the_reference_gives_commands_flags_and_variables(self) -> None:
        commands = ("## Times\n| `--not-a-flag` | x |\n"
                    "## Flags of all client commands\n| `--tls` | Variable: `HOLDFAST_TLS`. |\n"
                    "### holdfast jobs log\n# Example\n| `id` | x |\n"
                    "| `-f`, `--follow N` | Not with `--other`. |\n")
        settings = "## Storage\n| `--sync MODE` | `always` | x | `sync`, `HOLDFAST_SYNC` |\n"
        self.assertEqual(list(cli.names(commands, settings)), [
            "holdfast", "holdfast --tls", "variable HOLDFAST_TLS", "holdfast jobs log",
            "holdfast jobs log -f", "holdfast jobs log --follow", "holdfast serve",
            "holdfast serve --sync", "variable HOLDFAST_SYNC"])


class Guard(unittest.TestCase):
    def setUp(self) -> None:
        self.release = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        (self.release / "docs").mkdir()
        for name, text in PAGES.items():
            (self.release / name).write_text(text)

    def test_only_a_documented_name_cannot_be_removed(self) -> None:
        released = DOCUMENTED + UNDOCUMENTED
        recorded = documented.select(self.release, "python", released)
        for line in released:
            with self.subTest(line):
                found = signatures.problems(recorded, set(released) - {line}, set())
                self.assertEqual(found, [f"gone, and not in breaks.toml: {line}"]
                                 if line in DOCUMENTED else [])

    def test_a_listed_signature_must_be_gone(self) -> None:
        self.assertEqual(signatures.problems(["a", "b"], ["b"], {"a"}), [])
        self.assertEqual(signatures.problems(["a"], ["a"], {"a", "b"}),
                         [f"in breaks.toml, but not gone: {line}" for line in "ab"])

    def test_a_break_needs_its_step_in_this_versions_changelog(self) -> None:
        row = '[[break]]\nsignatures.go = ["func a()"]\n'
        found = breaks.parse(row + 'step = "Replace `a` with `b`"', CHANGELOG)
        self.assertEqual(found.signatures, {"go": {"func a()"}})
        for step in ('step = "Use `c`"', 'step = " "', "", 'steps = "Replace"', "[[brake]]"):
            with self.subTest(step), self.assertRaises(breaks.BreakError):
                breaks.parse(row + step, CHANGELOG)

    def test_an_edit_must_find_its_text(self) -> None:
        row = 'step = "Replace"\nedits = [{file = "docs/go.md", old = "Purge", new = "Clear"}]'
        (edit,) = breaks.parse(f"[[break]]\n{row}", CHANGELOG).edits
        edit.apply(self.release)
        self.assertEqual((self.release / "docs/go.md").read_text(), "`Client.Clear` deletes jobs.")
        self.assertRaises(breaks.BreakError, edit.apply, self.release)


if __name__ == "__main__":
    unittest.main()
