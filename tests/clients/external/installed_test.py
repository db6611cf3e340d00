"""Uses the installed library with CMake and pkg-config: installed_test.py HOLDFAST ARCHIVE"""

import os
import pathlib
import shutil
import sys
import tempfile

from tests.clients import pages
from tests.clients.external.projects import build_and_run


def main(holdfast: str, archive: str) -> None:
    # pkg-config follows every path through Abseil's packages, which takes it over a second, and
    # CMake calls it many times. This depth reaches every package.
    os.environ["PKG_CONFIG_MAXIMUM_TRAVERSE_DEPTH"] = "8"
    with tempfile.TemporaryDirectory(dir=os.getenv("TEST_TMPDIR")) as name:
        folder, prefix = pathlib.Path(name), os.path.join(name, "prefix")
        shutil.unpack_archive(archive, prefix)
        assert os.path.exists(f"{prefix}/include/holdfast/proto/holdfast/push/v1/push.pb.h")
        assert os.path.exists(f"{prefix}/include/holdfast/client/tracing/open_telemetry.h")
        (folder / "CMakeLists.txt").write_text(pages.fenced(pages.section("cpp"), "cmake")[0])
        build_and_run(holdfast, "Build with pkg-config", folder, "mail", PREFIX=prefix)
        build_and_run(holdfast, "Build with CMake", folder, "build/mail", PREFIX=prefix)


if __name__ == "__main__":
    main(*sys.argv[1:])
