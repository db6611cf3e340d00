"""The comparison of signatures, and the reader of C++ headers."""

import unittest

from tests.clients.released import signatures
from tests.clients.released.readers import cpp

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


if __name__ == "__main__":
    unittest.main()
