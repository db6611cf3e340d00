"""Every copy of the version number equals the one in base/version.h."""

import re
from collections.abc import Mapping
from typing import Any

HOME = "base/version.h"
_NUMBER = r"(\d+\.\d+\.\d+[\w+-]*)"
_NPM = rf'"name": "holdfast",\s+"version": "{_NUMBER}"'
_STARTER = rf"holdfast-spring-boot-starter</artifactId>\s+<version>{_NUMBER}<"

# Each pattern must match at least once, and each match must be the version.
COPIES = (
    ("CHANGELOG.md", rf"(?s)\A.*?^## {_NUMBER}"),
    ("client/go/cmd/holdfast-relay/main.go", rf'^const version = "{_NUMBER}"'),
    ("client/java/pom.xml", rf"^  <version>{_NUMBER}<"),
    ("client/node/package-lock.json", _NPM),
    ("client/node/package.json", _NPM),
    ("client/python/pyproject.toml", rf'^version = "{_NUMBER}"'),
    ("client/spring/pom.xml", _STARTER),
    ("client/spring/tests/pom.xml", _STARTER),
    ("deploy/container/kubernetes.yaml", rf'app\.kubernetes\.io/version: "?{_NUMBER}'),
    ("deploy/helm/holdfast/Chart.yaml", rf"^version: {_NUMBER}"),
    ("deploy/helm/holdfast/Chart.yaml", rf'^appVersion: "{_NUMBER}"'),
    ("docs/go.md", rf"a VERSION such as `v{_NUMBER}`"),
    ("docs/java.md", rf"holdfast-client-{_NUMBER}\.jar"),
    ("docs/java.md", rf"<version>{_NUMBER}<"),
    ("docs/kubernetes.md", rf'/holdfast, tag: "{_NUMBER}"'),
    ("docs/node.md", rf"holdfast-(?:server-)?{_NUMBER}\.tgz"),
    ("docs/spring.md", _STARTER),
    ("package.json", _NPM),
    ("tests/clients/spring_example/pom.xml", _STARTER),
)


def version_in(header: str) -> str:
    """The version in the text of base/version.h."""
    return str(re.findall(rf'kVersion\[\] = "{_NUMBER}"', header)[0])


def differences(files: Mapping[str, str]) -> list[str]:
    """Returns the violations, one line each. `files` has the texts by path."""
    version = version_in(files[HOME])
    problems = []
    for path, pattern in COPIES:
        text = files.get(path, "")
        matches = list(re.finditer(pattern, text, re.MULTILINE))
        if not matches:
            problems.append(f"{path}: no version matches {pattern}")
        for match in matches:
            if match[1] != version:
                line = text.count("\n", 0, match.start(1)) + 1
                problems.append(f"{path}:{line}: version {match[1]}, but {HOME} has {version}")
    return problems


def check(tree: Any) -> list[str]:
    """Returns the violations of a `Tree`."""
    return differences({path: tree.text(path) for path in tree.paths()})
