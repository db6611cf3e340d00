"""Which folder may include which: the arrows of the architecture, and the purity of the core.

Bazel's visibility and clang's layering_check keep the same arrows between our own targets; only
this rule also sees headers of the system.
"""

import re

from tools.lint import tree as trees

# The folders of server/, from the top down. Each may include only those after it, so they cannot
# form a loop. A new folder must take a place here.
SERVER_LAYERS = ("daemon", "frontend", "services", "auth", "cluster", "api", "engine", "net",
                 "config")

# Each folder whose subfolders have such an order.
LAYERS = {
    "cli": ("apply", "auth", "backup", "help", "bench", "init", "kubernetes", "placement",
            "schedule", "security", "support", "cluster", "queues", "work", "jobs", "push",
            "output", "flags"),
    "server": SERVER_LAYERS,
    "server/services": ("manage", "support", "placement", "backup", "basic", "jobs", "metrics",
                        "push", "schedule", "outbox", "calls", "why"),
    "server/services/manage": ("tasks", "workers", "problems", "inspection"),
}
# These may also have C++ files outside of their subfolders.
_WITH_ENTRY_POINTS = ("cli", "server/services/manage")

_CALLS = ["base/", "proto/", "rpc/", "server/"]
_REPLICAS = ["base/", "queue/", "replication/", "server/", "storage/"]
# Code that turns bytes into calls, or calls into commands, sees the engine only by its interface.
_ABOVE_ENGINE = ["base/", "proto/", "rpc/", "server/api/", "server/auth/", "server/engine/engine.h",
                 "server/engine/client_totals.h", "server/engine/hand_out.h",
                 "server/engine/warning_log.h",
                 "server/engine/testing/", "server/net/", "server/services/basic/",
                 "server/services/jobs/",
                 "server/services/calls/inspector.h", "server/services/calls/unary.h",
                 "server/services/calls/worker_registry.h"]
_FRONTENDS = ("server/frontend", "server/frontend/iron", "server/frontend/sqs",
              "server/services/basic", "server/services/jobs")

# Folder -> the prefixes of our own headers that its files may include besides its own. The
# longest matching folder counts. "base/pure" stands for the headers of //base:pure.
_ARROWS = {
    "base": [],
    "cli": ["base/", "client/", "proto/", "queue/", "server/"],
    "client": ["base/", "proto/"],
    "proto": [],
    "queue": ["base/pure"],
    "replication": ["base/", "storage/"],
    "replication/raft": ["base/pure"],
    "replication/transport": ["base/", "proto/", "replication/", "rpc/", "storage/"],
    # The test node dials as a real one does.
    "replication/transport/testing": ["base/", "proto/", "replication/", "rpc/", "server/net/"],
    "rpc": ["base/", "proto/grpc/", "proto/holdfast/basic/v1/basic_text.h"],
    "server/api": [*_CALLS, "queue/"],
    "server/auth": [*_CALLS, "queue/"],
    "server/cluster": [*_CALLS, "queue/tables/catalog.h", "queue/model/feature_level.h",
                       "replication/", "storage/"],
    "server/config": ["base/"],
    "server/daemon": [*_REPLICAS, "rpc/"],
    "server/engine": _REPLICAS,
    "server/engine/codec": ["base/", "queue/", "server/engine/testing/"],
    "server/frontend": _ABOVE_ENGINE,
    # The one JSON reader, and what push offers to every protocol.
    "server/frontend/iron": [*_ABOVE_ENGINE, "server/frontend/json/json_tokens.h",
                             "server/frontend/json/json_values.h",
                             "server/engine/codec/push_codec.h", "server/services/push/http/",
                             "server/services/push/iron_words.h",
                             "server/services/push/push_calls.h", "server/services/push/settings/",
                             "server/services/push/subscriber_label.h"],
    "server/frontend/sqs": [*_ABOVE_ENGINE, "server/frontend/json/json_tokens.h",
                            "server/frontend/json/json_values.h",
                            "server/services/calls/move_tasks.h"],
    "server/net": ["base/", "replication/transport/secure_dialer.h", "server/"],
    "server/net/dial": ["base/", "replication/transport/client_stream.h",
                        "replication/transport/record.h", "server/"],
    "server/net/http": ["base/", "rpc/", "server/"],
    "server/net/http2": _CALLS,
    "server/net/http_client": ["base/", "replication/transport/name_resolver.h", "server/"],
    "server/services": [*_CALLS, *_REPLICAS],
    "server/services/basic": _ABOVE_ENGINE,
    # A queue's deletion names its subscribers.
    "server/services/jobs": [*_ABOVE_ENGINE, "server/engine/codec/push_codec.h",
                             "server/services/push/subscriber_label.h"],
    "storage": ["base/"],
    "tests": ["base/", "cli/", "client/", "proto/", "queue/", "replication/", "server/",
              "storage/"],
    "tools": [],
}

# What a frontend may know of the queue and the codec: the words that the engine's interface is
# made of, never the machine.
_VOCABULARY = ("queue/model/command.h", "queue/model/failure_record.h", "queue/model/job.h",
               "queue/model/outcome.h", "queue/model/queue_options.h", "queue/model/records.h",
               "server/engine/codec/command_codec.h", "server/engine/codec/payload_codec.h",
               "server/engine/codec/payload_ref.h", "queue/model/pending.h",
               "queue/model/command_warning.h", "queue/model/workflow.h",
               "server/engine/codec/addressed_job_codec.h", "server/engine/codec/sqs_delay.h")

_OURS = re.compile(r"^(base|cli|client|proto|queue|replication|rpc|server|storage|tests|tools)/")
_INCLUDE = re.compile(r'^\s*#\s*include\s+[<"]([^>"]+)[>"]')

_PURE_FOLDERS = ("queue", "replication/raft")

# What the pure folders may use: values, containers, algorithms and a fixed hash. No clock,
# thread, lock, file, stream, locale or randomness.
_PURE_SYSTEM = frozenset("""
    algorithm array bit bitset cctype charconv climits compare concepts cstddef cstdint cstring
    deque exception forward_list functional initializer_list iterator limits list map memory new
    numeric optional queue ranges set span stdexcept string string_view tuple type_traits
    unordered_map unordered_set utility variant vector version xxhash.h
""".split())
_PURE_ABSL = ("absl/base/attributes.h", "absl/container/", "absl/hash/", "absl/numeric/",
              "absl/types/")


def pure_headers(tree):
    """The headers of //base:pure, by its BUILD file."""
    if not tree.has("base/BUILD"):
        return frozenset()
    target = re.search(r'_library\(\s*name = "pure".*?\n\)', tree.text("base/BUILD"), re.DOTALL)
    names = re.search(r"hdrs = \[(.*?)\]", target.group(), re.DOTALL) if target else None
    return frozenset("base/" + name for name in re.findall(r'"([^"]+)"', names.group(1))) \
        if names else frozenset()


def _zone(path):
    """The longest folder of _ARROWS that the file is in."""
    fitting = [zone for zone in _ARROWS if path == zone or path.startswith(zone + "/")]
    return max(fitting, key=len, default=None)


def _is_pure(path):
    return path.startswith(tuple(folder + "/" for folder in _PURE_FOLDERS))


def _own(path, zone):
    """The prefix of headers that are the file's own: its zone, or its frontend."""
    parts = path.split("/")
    if zone == "server/frontend" and len(parts) > 3:
        return "/".join(parts[:3]) + "/"
    return zone + "/"


def _child(path: str, parent: str) -> str | None:
    """The name of the file or folder directly in `parent` that a path leads through, or None."""
    return path[len(parent) + 1:].partition("/")[0] if path.startswith(parent + "/") else None


def _order_problem(path: str, included: str) -> str | None:
    """Why an include breaks an order of LAYERS, or None."""
    for parent, layers in LAYERS.items():
        own = _child(path, parent)
        if own in layers and _child(included, parent) in layers[:layers.index(own)]:
            return f"it is above {parent}/{own}/, which may not include it"
    return None


def _place_problems(path: str) -> list[str]:
    """A violation for each order of LAYERS in which the file lacks a place."""
    if path.rpartition("/")[0] in _WITH_ENTRY_POINTS:
        return []
    return [f"{path}: not in a folder that LAYERS lists for {parent}/"
            for parent, layers in LAYERS.items() if _child(path, parent) not in (None, *layers)]


def _ours_problem(path, included, zone, pure):
    """Why a file may not include one of our headers, or None."""
    if included.startswith("storage/faulty/") and not (
            trees.is_test_code(path) or path.startswith("storage/faulty/")):
        return "storage/faulty is for tests"
    if "/testing/" in included and not trees.is_test_code(path):
        return "only tests include test code"
    if included.startswith("tests/") and not path.startswith("tests/"):
        return "nothing includes tests/"
    if included.startswith("base/testing/"):
        return None
    if problem := _order_problem(path, included):
        return problem
    if included.startswith(_own(path, zone)):
        return None
    if zone in _FRONTENDS:
        if included in _VOCABULARY:
            return None
        if included.startswith("queue/"):
            return "a frontend includes only the queue's vocabulary"
    for allowed in _ARROWS[zone]:
        if allowed == "base/pure":
            if included in pure:
                return None
        elif included.startswith(allowed):
            return None
    return f"{zone}/ may not include it"


def _system_problem(path, included):
    """Why a file may not include a header that is not ours, or None."""
    if not _is_pure(path):
        return None
    if trees.is_test_code(path):
        return None
    if included in _PURE_SYSTEM or included.startswith(_PURE_ABSL):
        return None
    return "the pure core uses values and containers only"


def check(tree):
    """Returns the violations, one line each."""
    pure = pure_headers(tree)
    problems = []
    for path in tree.cpp():
        zone = _zone(path)
        problems += _place_problems(path)
        # People copy the basic example's folder, so it cannot include from our root.
        if zone is None or path.startswith("client/examples/basic/"):
            continue
        for number, line in enumerate(tree.lines(path), 1):
            match = _INCLUDE.match(line)
            if not match:
                continue
            included = match.group(1)
            if _OURS.match(included):
                problem = _ours_problem(path, included, zone, pure)
            elif tree.has(path.rpartition("/")[0] + "/" + included):
                problem = "include from the repository's root"
            else:
                problem = _system_problem(path, included)
            if problem:
                problems.append(f"{path}:{number}: {included}: {problem}")
    return problems
