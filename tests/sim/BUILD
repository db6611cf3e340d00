load("//tools/build:joined.bzl", "joined_sources")
load("//tools/build:package.bzl", "holdfast_library", "holdfast_package")
load("//tools/build:python.bzl", "holdfast_python_test")

package(
    default_testonly = True,
    default_visibility = ["//visibility:public"],
)

RUNS_HDRS = [
    "child_process.h",
    "ledger.h",
    "log_image.h",
    "raft_checker.h",
    "run_result.h",
    "seed_pool.h",
]

RUNS_SRCS = [
    "child_process.cc",
    "raft_checker.cc",
    "run_result.cc",
    "seed_pool.cc",
]

# What the profiles here share with those of scale/.
holdfast_library(
    name = "runs",
    srcs = RUNS_SRCS,
    hdrs = RUNS_HDRS,
    optimize = True,
    deps = [
        "//base",
        "//base:pure",
        "//replication/raft",
        "@absl",
    ],
)

PROFILES = [
    "engine/engine_run",
    "pending/*",
    "pipelines/*",
    "run",
    "takeovers/*",
    "why/*",
]

PROFILES_HDRS = glob([name + ".h" for name in PROFILES])

PROFILES_SRCS = glob([name + ".cc" for name in PROFILES])

# Runs any profile. Only these files need the quotas and `why`.
holdfast_library(
    name = "profiles",
    srcs = PROFILES_SRCS,
    hdrs = PROFILES_HDRS,
    optimize = True,
    deps = [
        ":library",
        ":runs",
        "//base",
        "//base:pure",
        "//base/testing",
        "//queue",
        "//replication/raft",
        "//server/api",
        "//server/auth",
        "//server/engine",
        "//server/engine/codec",
        "//server/engine/shard",
        "//server/services/why",
        "//tests/sim/messages",
        "//tests/sim/push",
        "//tests/sim/workflows",
        "//tests/support",
        "@absl",
    ],
)

holdfast_package(
    name = "library",
    exclude = RUNS_SRCS + RUNS_HDRS + PROFILES_SRCS + PROFILES_HDRS,
    folders = [
        "core",
        "engine",
        "history",
        "stories",
        "travel",
    ],
    optimize = True,
    optimize_tests = True,
    spare_units = 1,
    test_deps = [":profiles"],
    test_options = {
        "sim_test": {
            "size": "large",
            "shard_count": 16,
        },
    },
    deps = [
        ":runs",
        "//base",
        "//base:pure",
        "//base/testing",
        "//queue",
        "//queue/testing",
        "//replication/node",
        "//replication/node/testing",
        "//replication/raft",
        "//replication/raft/testing",
        "//server/engine",
        "//server/engine/assembly",
        "//server/engine/codec",
        "//server/engine/routing",
        "//server/engine/routing/forward",
        "//server/engine/shard",
        "//server/engine/shard/overlay",
        "//server/engine/shard/pacing",
        "//server/engine/shard/snapshot",
        "//server/services/backup:backup_cut",
        "//server/services/outbox",
        "//server/services/schedule:ticking",
        "//storage",
        "//storage/faulty",
        "//storage/memory_log",
        "//tests/support",
        "@absl",
    ],
)

# The linker keeps the first copy of each template, so the main file must be optimized too.
cc_binary(
    name = "sim",
    srcs = joined_sources(
        "sim",
        ["sim_main.cc"],
        optimize = True,
    ),
    deps = [
        ":library",
        ":profiles",
        ":runs",
        "//base:logging",
        "//base/testing:choose_mutant",
        "//tests/sim/scale",
        "//tests/sim/scale/standby",
        "@cli11",
    ],
)

# A few seeds of every profile. sim_test runs enough of them to meet the rare cases too.
sh_test(
    name = "short_test",
    size = "medium",
    srcs = ["//tools/build:run_program.sh"],
    args = [
        "$(rootpath :sim)",
        "--profile=all",
        "--seeds=1..5",
    ],
    data = [":sim"],
)

holdfast_python_test(
    name = "same_run_test",
    size = "medium",
    data = [":sim"],
    main = "same_run_test.py",
    tags = ["slow"],
)

holdfast_python_test(
    name = "mutants_table_test",
    size = "small",
    srcs = ["mutants.py"],
    data = [
        "mutants.txt",
        "//base:mutant.h",
    ],
    main = "mutants_table_test.py",
)

# The quick subset of tools/mutants; built and run with --define=mutants=on only.
holdfast_python_test(
    name = "mutants_ci_test",
    size = "large",
    args = [
        "--bin=.",
        "--subset=ci",
        "--jobs=2",
    ],
    data = [
        "mutants.txt",
        ":sim",
        "//replication/raft:testdata",
        "//replication/raft/testing:script_runner",
    ],
    main = "mutants.py",
    tags = ["slow"],
    target_compatible_with = select({
        "//base:mutants": [],
        "//conditions:default": ["//base:only_with_mutants"],
    }),
)
