"""Runs Celery's own integration suite on Holdfast and on Redis, and compares the outcomes.

    upstream.py HOLDFAST [the arguments of pytest]

The suite comes from Celery's source package. It expects Redis on its usual port, so each side has
its own network namespace.
"""

import collections
import os
import pathlib
import shutil
import subprocess
import sys
import tarfile
from xml.etree import ElementTree

import celery
from redis_server import CACHE, install_redis, redis_server

from tests.harness.node import Node
from tests.harness.process import run, temporary_folder

OWN_NETWORK = ["unshare", "-rn", "sh", "-c", 'ip link set lo up && exec "$@"', "sh"]
SIDES = ("holdfast", "redis")
# The tests that pass on Redis and cannot apply to Holdfast, by a part of their names.
EXCUSED = {
    "test_Inspect.test_scheduled": "no worker holds a countdown",
    "test_reconnect_cleanup_is_bounded": "it skips every broker but Redis",
    "test_cold_shutdown_teardown_is_bounded": "it skips every broker but Redis",
    "test_replaced_task_nesting_level_0": "it fails if its task arrives before delay() returns",
}


def run_side(side, folder, holdfast, *arguments):
    with redis_server(port=6379) as redis, Node(holdfast) as node:
        broker = redis if side == "redis" else f"holdfast://{node.address}"
        command = [sys.executable, "-m", "pytest", "-v", "-p", "holdfast_queue.celery",
                   "-p", "celery.contrib.pytest", "--timeout", "300", "--junitxml", "report.xml",
                   "--ignore", "t/integration/test_backend.py",  # It is only for Azure's storage.
                   "t/integration", *arguments]
        env = {**os.environ, "TEST_BROKER": broker, "TEST_BACKEND": redis, "C_FORCE_ROOT": "1",
               "PATH": f"{os.path.dirname(sys.executable)}:{os.environ['PATH']}"}
        with open(f"{folder}/log", "w") as log:
            subprocess.run(command, cwd=folder, stdout=log, stderr=log, check=False, env=env)


def outcomes(folder):
    """By test: "passed", or else its first problem, such as "failure: TimeoutError"."""
    found = {}
    for test in ElementTree.parse(folder / "report.xml").iter("testcase"):
        problems = [f"{one.tag}: {one.get('message', '')[:200]}" for one in test
                    if one.tag in ("failure", "error", "skipped")]
        found[f"{test.get('classname')}.{test.get('name')}"] = (*problems, "passed")[0]
    return found


def fetch_suite(folder):
    run(sys.executable, "-m", "pip", "download", "--no-deps", "--no-binary", "celery", "-d", folder,
        f"celery=={celery.__version__}", timeout_s=600)
    with tarfile.open(next(folder.glob("celery-*.tar.gz"))) as package:
        package.extractall(folder)
    source = folder / f"celery-{celery.__version__}"
    for side in SIDES:
        shutil.copytree(source / "t", folder / side / "t")
        shutil.copy(source / "pyproject.toml", folder / side)


def main(holdfast, *arguments):
    install_redis()
    with temporary_folder() as name:
        folder = pathlib.Path(name)
        fetch_suite(folder)
        sides = [subprocess.Popen([*OWN_NETWORK, sys.executable, "-B", __file__, "--side", side,
                                   folder / side, holdfast, *arguments]) for side in SIDES]
        for side in sides:
            side.wait()
        ours, theirs = (outcomes(folder / side) for side in SIDES)
        for side in SIDES:
            shutil.copy(folder / side / "log", CACHE / f"{side}.log")
    for side, found in zip(SIDES, (ours, theirs), strict=True):
        print(side, dict(collections.Counter(one.split(":")[0] for one in found.values())))
    passing = [test for test in theirs if theirs[test] == "passed"]
    unexcused = 0
    for test in (test for test in passing if ours.get(test) != "passed"):
        excuse = next((why for part, why in EXCUSED.items() if part in test), None)
        unexcused += excuse is None
        print(f"{test}: {excuse or ours.get(test, 'did not run')}")
    print(f"The logs are in {CACHE}.")
    return bool(passing) and not unexcused


if __name__ == "__main__":
    if sys.argv[1] == "--side":
        run_side(*sys.argv[2:])
    else:
        sys.exit(not main(*sys.argv[1:]))
