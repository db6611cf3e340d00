"""Runs a Python test as its own interpreter would: python_main.py FILE [ARGUMENT...]

It adds one line for each test that unittest skips, so that tools/test can list them.
"""

import os
import runpy
import sys
import unittest


class _Result(unittest.TextTestResult):
    def addSkip(self, test: unittest.TestCase, reason: str) -> None:
        super().addSkip(test, reason)
        print(f"\nSKIPPED: {test.id().removeprefix('__main__.')}: {reason}", flush=True)


if __name__ == "__main__":
    unittest.TextTestRunner.resultclass = _Result  # type: ignore[assignment]
    del sys.argv[0]
    sys.path[0] = os.path.dirname(os.path.realpath(sys.argv[0]))
    runpy.run_path(os.path.abspath(sys.argv[0]), run_name="__main__")
