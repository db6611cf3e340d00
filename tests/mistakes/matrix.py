"""Follows the manual's procedures with each mistake in turn, on clusters with TLS and tokens.

No run may end with an open node, two clusters that serve the same jobs, or an unannounced loss.
Exit status 0: none did; 1: one did, or a procedure failed without a mistake.
"""

import argparse
import collections
import concurrent.futures
import contextlib
import json
import os
import pathlib
import re
import shutil
import subprocess
import sys
import time
from typing import Any

from tests.harness.process import temporary_folder
from tests.mistakes.machine import SANDBOX
from tests.mistakes.procedures import read_procedures
from tests.mistakes.steps import Plan, Procedure

QUICK = ("^judge-", "^add/.*/without-auth", "^restore/1-restore/pasted",
         "^restore/.*/without-tls-dir", "^recover/1-recover/killed", "^recover/1-recover/twice",
         "^recover/1-recover/elsewhere")
# With more runs for each core, TLS handshakes time out in runs that have no mistake.
_JOBS = min(16, 4 * len(os.sched_getaffinity(0)))
_RUN_S_MAX = 900
_SEGMENT_BYTES_KEPT = 1 << 20  # far more than a run writes
_TRANSCRIPT_CHARS_SHOWN = 8000

# A run: its name, what it does, and what the run without mistakes has seen.
Order = tuple[str, Procedure, Plan, Any]


def _trim_logs(folder: pathlib.Path) -> None:
    """Drops preallocated space. Copying and scanning it would be much of the cost of a run."""
    for file in folder.glob("disks/**/log/*.log"):
        os.truncate(file, min(file.stat().st_size, _SEGMENT_BYTES_KEPT))


class Matrix:
    """Runs each procedure once without a mistake. Later procedures copy the disks of that run."""

    def __init__(self, options: argparse.Namespace, folder: pathlib.Path) -> None:
        self._options, self._folder = options, folder
        self._procedures = read_procedures(options.docs)
        self._waiting: collections.deque[Order] = collections.deque()
        self.outcomes: collections.Counter[str] = collections.Counter()

    def run(self) -> None:
        self._add_followers("")
        running: dict[concurrent.futures.Future[Any], Order] = {}
        with concurrent.futures.ThreadPoolExecutor(self._options.jobs) as pool:
            while True:
                while self._waiting and len(running) < self._options.jobs:
                    order = self._waiting.popleft()
                    running[pool.submit(self._walk, *order)] = order
                if not running:
                    return
                done = next(concurrent.futures.as_completed(running))
                name, procedure, plan, _ = running.pop(done)
                if self._report(name, procedure, done.result()) and not plan:
                    self._add_followers(name)
                    self._add_mistakes(procedure, done.result()["seen"])

    def _followers(self, name: str) -> list[Procedure]:
        """The procedures that begin at the end of this one, and that a chosen run needs."""
        return [one for one in self._procedures.values() if one.after == name and (
            any(map(self._options.only.search, [one.name, *one.plans()]))
            or self._followers(one.name))]

    def _add_followers(self, name: str) -> None:
        self._waiting.extendleft((one.name, one, [], {}) for one in self._followers(name))

    def _add_mistakes(self, procedure: Procedure, seen: Any) -> None:
        for name, plan in procedure.plans().items():
            # Some commands print nothing to paste, or do nothing that could be interrupted.
            possible = [(at, mistake) for at, mistake in plan if seen[str(at)].get(mistake, True)]
            if possible and self._options.only.search(name):
                self._waiting.append((name, procedure, possible, seen))

    def _folder_of(self, name: str) -> pathlib.Path:
        return self._folder / name.replace("/", ".")

    def _walk(self, name: str, procedure: Procedure, plan: Plan, seen: Any) -> Any:
        folder, begin = self._folder_of(name), time.monotonic()
        folder.mkdir(parents=True)
        (folder / "order.json").write_text(json.dumps({
            "binary": os.path.abspath(self._options.holdfast), "docs": str(self._options.docs),
            "procedure": procedure.name, "plan": plan, "seen": seen,
            "saved": str(self._folder_of(procedure.after)) if procedure.after else None}))
        # The caller's HOLDFAST_ settings and proxies must not fill in for a dropped flag.
        env = {"PATH": "/usr/sbin:/usr/bin:/sbin:/bin", "HOME": str(folder),
               "PYTHONPYCACHEPREFIX": str(self._folder / "python")}
        result = {"outcome": "", "fault": "the run broke off"}
        with ((folder / "transcript").open("w") as transcript,
              contextlib.suppress(subprocess.SubprocessError)):
            subprocess.run([*SANDBOX, sys.executable, "-m", "tests.mistakes.walk", folder], env=env,
                           stdout=transcript, stderr=transcript, timeout=_RUN_S_MAX, check=True)
            result = json.loads((folder / "result.json").read_text())
        if plan or not self._followers(name):
            shutil.rmtree(folder / "disks", ignore_errors=True)
        _trim_logs(folder)
        return result | {"seconds": time.monotonic() - begin}

    def _report(self, name: str, procedure: Procedure, result: Any) -> bool:
        has_passed = bool(result["fault"].partition(":")[0] == procedure.must_end)
        outcome = (result["outcome"] or "found by the judge") if has_passed else "FAILED"
        self.outcomes[outcome] += 1
        print(f"{name}: {outcome} ({result['seconds']:.0f} s) {result['fault']}", flush=True)
        if not has_passed and not self._options.directory:
            transcript = (self._folder_of(name) / "transcript").read_text()
            print(transcript[-_TRANSCRIPT_CHARS_SHOWN:], flush=True)
        return has_passed


def main() -> int:
    parser = argparse.ArgumentParser(prog="tests/mistakes/run", description=__doc__)
    parser.add_argument("holdfast", help="the binary")
    parser.add_argument("--only", type=re.compile, default="", metavar="PATTERN",
                        help="only the runs whose names match, and what they need")
    parser.add_argument("--quick", dest="only", action="store_const",
                        const=re.compile("|".join(QUICK)),
                        help="only a few runs, and the tests of the judge")
    parser.add_argument("--jobs", type=int, default=_JOBS,
                        help="the runs at a time; each needs 1 GiB")
    parser.add_argument("--docs", type=pathlib.Path, default="docs", help="the manual's folder")
    parser.add_argument("--directory", help="keep each run's transcript and logs in this folder")
    options = parser.parse_args()
    with temporary_folder() as folder:
        matrix = Matrix(options, pathlib.Path(options.directory or folder).absolute())
        matrix.run()
    counts = ", ".join(f"{count} {outcome}" for outcome, count in matrix.outcomes.most_common())
    print(f"{matrix.outcomes.total()} runs: {counts}")
    return int("FAILED" in matrix.outcomes or not matrix.outcomes)


if __name__ == "__main__":
    sys.exit(main())
