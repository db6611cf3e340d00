"""Tests the C++ library on real nodes: cpp_test.py HOLDFAST LIBRARY_TEST CONFORMANCE [--long]"""

import pathlib
import subprocess
import sys

from tests.clients import endings, library, pages
from tests.clients.cluster import Cluster
from tests.harness.no_warnings import STRICT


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
            **STRICT,
            "HOLDFAST_BIN": holdfast,
            "NODES": cluster.endpoints,
            "CA_PEM": pathlib.Path(cluster.environment["HOLDFAST_CA"]).read_text(),
            "TOKEN": cluster.environment["HOLDFAST_TOKEN"],
            "WORK_TOKEN": cluster.create_token("worker", "work:*"),
        }
        subprocess.run([library_test], env=environment, check=True, timeout=120)
    # This form is stricter than the libraries' part "endings".
    endings.check(holdfast, {"cpp": [program]})
    parts = [part for part in library.PARTS if part != "endings"]
    library.check(holdfast, "cpp", [program], "--long" in sys.argv, parts=parts)


if __name__ == "__main__":
    main(*sys.argv[1:4])
