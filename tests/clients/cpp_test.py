"""Tests the C++ library on real nodes: cpp_test.py HOLDFAST LIBRARY_TEST CONFORMANCE [--long]"""

import pathlib
import subprocess
import sys

from tests.clients import conformance, direct, endings, pages
from tests.clients.cluster import Cluster


def main(holdfast: str, library_test: str, program: str) -> None:
    quoted = (
        "client/examples/cpp/mail.cc",
        "client/examples/cpp/conformance.cc",
        "tests/clients/cpp_library_test.cc",
    )
    pages.check_quotes(pages.fenced(pages.section("cpp"), "cpp"), *map(pathlib.Path, quoted))
    with Cluster(holdfast, nodes=1, tls=True, auth=True) as cluster:
        environment = {
            **cluster.environment,
            "HOLDFAST_BIN": holdfast,
            "NODES": cluster.endpoints,
            "CA_PEM": pathlib.Path(cluster.environment["HOLDFAST_CA"]).read_text(),
            "TOKEN": cluster.environment["HOLDFAST_TOKEN"],
        }
        subprocess.run([library_test], env=environment, check=True, timeout=120)
    direct.check(holdfast, [program])
    endings.check(holdfast, {"cpp": [program]})
    conformance.check(holdfast, {"cpp": [program]}, short="--long" not in sys.argv)


if __name__ == "__main__":
    main(*sys.argv[1:4])
