"""The rule `versions` finds each copy that differs, and ignores other numbers."""

import unittest

from tools.lint import tree as trees
from tools.lint import versions

NPM = '"name": "holdfast",\n"version": "1.2.3"\n'
STARTER = ("<version>4.0.0</version>\n"
           "<artifactId>holdfast-spring-boot-starter</artifactId>\n  <version>1.2.3</version>\n")
FILES = {
    "base/version.h": 'inline constexpr char kVersion[] = "1.2.3";\n',
    "CHANGELOG.md": "# Changelog\n\n## 1.2.3\n\nGo back to 1.1.0.\n\n## 1.1.0\n",
    "client/go/cmd/holdfast-relay/main.go": 'const version = "1.2.3"\n',
    "client/java/pom.xml": "  <version>1.2.3</version>\n      <version>4.0.0</version>\n",
    "client/node/package-lock.json": NPM + NPM + '"name": "other",\n"version": "4.0.0"\n',
    "client/node/package.json": NPM,
    "client/python/pyproject.toml": 'version = "1.2.3"\n',
    "client/spring/pom.xml": STARTER,
    "client/spring/tests/pom.xml": STARTER,
    "deploy/container/kubernetes.yaml":
        'app.kubernetes.io/version: "1.2.3"\napp.kubernetes.io/version: 1.2.3\n',
    "deploy/helm/holdfast/Chart.yaml": 'version: 1.2.3\nappVersion: "1.2.3"\n',
    "docs/go.md": "choose a VERSION such as `v1.2.3`\n",
    "docs/java.md": "holdfast-client-1.2.3.jar\n<version>1.2.3</version>\n",
    "docs/kubernetes.md": '{repository: a/holdfast, tag: "1.2.3"}\n',
    "docs/node.md": "holdfast-1.2.3.tgz needs a server of version 1.1.0\n",
    "docs/spring.md": STARTER,
    "package.json": NPM,
    "tests/clients/spring_example/pom.xml": STARTER,
}


def check(changes):
    return versions.check(trees.Tree(FILES | changes))


class VersionsTest(unittest.TestCase):
    def test_equal_versions_pass(self):
        self.assertEqual(check({}), [])

    def test_each_copy_is_compared(self):
        for path, text in FILES.items():
            parts = text.split("1.2.3")
            for cut in range(1, len(parts) if path != versions.HOME else 0):
                before, after = "1.2.3".join(parts[:cut]), "1.2.3".join(parts[cut:])
                line = before.count("\n") + 1
                self.assertEqual(check({path: f"{before}1.2.30{after}"}),
                                 [f"{path}:{line}: version 1.2.30, but base/version.h has 1.2.3"])

    def test_copy_that_cannot_be_found_is_a_violation(self):
        (problem,) = check({"package.json": "{}"})
        self.assertIn("package.json: no version matches", problem)


if __name__ == "__main__":
    unittest.main()
