"""Only the files below may inspect their runtime: stacks, bytecode or another project's insides.

That is acceptable for a warning. A probe that decides a job's outcome needs a self-test, and a
fallback that loses no work and repeats no handled step.
"""

import re

from tools.lint import tree as trees

_PYTHON, _NODE = "client/python/holdfast_queue/", "client/node/src/"
_JAVA = "client/java/src/main/java/io/holdfast/"
_SPRING = "client/spring/src/main/java/io/holdfast/spring/"
# File -> what it finds out.
_ALLOWED = {
    # These decide outcomes, and have self-tests.
    _PYTHON + "_job/_caught.py": "whether a task's failure was retrieved",
    _PYTHON + "_job/_reentry.py": "whether a decorator has called the handler again",
    _PYTHON + "_job/_scheduler.py": "whether tasks are blocked",
    _PYTHON + "_job/_transactions.py": "who reads Django's connection",
    _PYTHON + "_job/_writes.py": "whether a step holds the driver's connection",
    _JAVA + "CallSites.java": "whether a branch has received a failure",
    _SPRING + "Internals.java": "the phase of a transaction",
    _SPRING + "StepWatch.java": "who uses the transaction's connection",
    "client/go/branch_probe.go": "which goroutine is calling",
    # These decide outcomes without a self-test.
    _PYTHON + "_job/_run.py": "whether a pool has caught a suspension",
    _PYTHON + "_job/_handler_watch.py": "which tasks the handler has created",
    _PYTHON + "_worker/_dropped.py": "which coroutines nobody has awaited",
    _PYTHON + "_worker/_unfinished.py": "whether a result holds unfinished work",
    _JAVA + "Invocation.java": "whether a handler has called System.exit",
    # These serve warnings, reports and the copying of values.
    _PYTHON + "_client/_atomic.py": "who enqueues in a transaction",
    _PYTHON + "_job/_failures.py": "the frames of a failure",
    _PYTHON + "_job/_outcomes.py": "an outcome that was not raised",
    _PYTHON + "_transport/_enqueue_stream.py": "whether an error is the socket's",
    _PYTHON + "django/_worker_imports.py": "who imports a module",
    _JAVA + "ErrorClasses.java": "the constructors of an error",
    _JAVA + "ReplayCheck.java": "races that a replay may decide differently",
    _JAVA + "Shape.java": "the fields that a codec drops",
    _JAVA + "StoredError.java": "the fields of an error",
    _JAVA + "WatchedFuture.java": "who combines futures",
    _SPRING + "ListenerMethod.java": "a listener that is not public",
}

_SOURCES = {_PYTHON: ".py", _NODE: ".ts", _JAVA: ".java", _SPRING: ".java", "client/go/": ".go"}
_PROBE = re.compile(
    r"\bsys\._getframe\b|\binspect\.(stack|currentframe)\b|\bgc\.get_refer|\bdis\.\w|\.co_names\b"
    r"|\.(f_back|f_lasti|cr_frame|tb_frame)\b|\b_(fut_waiter|log_traceback)\b"
    r"|\bruntime\.(Stack|Callers?)\(|\b(StackWalker|getStackTrace|getAllStackTraces)\b"
    r"|\b(setAccessible|trySetAccessible|makeAccessible)\("
    r"|\bnew Error\([^)]*\)\.stack\b|\bError\.(capture|prepare)StackTrace\b")


def check(tree: trees.Tree, allowed: dict[str, str] = _ALLOWED) -> list[str]:
    """Returns the violations, one line each."""
    found = {}
    for folder, ending in _SOURCES.items():
        for path in tree.paths(ending):
            if path.startswith(folder) and not path.endswith("_test.go"):
                found[path] = _PROBE.search(tree.text(path))
    problems = [f"{path}: {probe.group()} inspects the runtime; use a public interface, or list "
                "the file in tools/lint/probes.py"
                for path, probe in found.items() if probe and path not in allowed]
    return problems + [f"tools/lint/probes.py: {path} has no probe any more; remove its entry"
                       for path in allowed if not found.get(path)]
