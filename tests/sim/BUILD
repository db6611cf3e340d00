load("//tools/build:python.bzl", "holdfast_python_test")

package(
    default_testonly = True,
    default_visibility = ["//visibility:public"],
)

cc_library(
    name = "schedule",
    srcs = [
        "profile.cc",
        "run_result.cc",
        "schedule.cc",
        "shrink.cc",
    ],
    hdrs = [
        "timeline.h",
        "profile.h",
        "run_result.h",
        "schedule.h",
        "shrink.h",
        "trace.h",
    ],
    deps = [
        "//base:pure",
        "@absl//:strings",
    ],
)

cc_library(
    name = "cluster",
    srcs = [
        "core_cluster.cc",
        "core_node.cc",
        "core_run.cc",
        "flow_bounds.cc",
        "members.cc",
        "network.cc",
        "raft_checker.cc",
        "replica_disk.cc",
        "write_clients.cc",
    ],
    hdrs = [
        "core_cluster.h",
        "core_node.h",
        "core_run.h",
        "flow_bounds.h",
        "ledger.h",
        "log_image.h",
        "members.h",
        "network.h",
        "raft_checker.h",
        "replica_disk.h",
        "write_clients.h",
    ],
    deps = [
        ":schedule",
        "//base:pure",
        "//replication/raft",
        "//replication/raft/testing:describe",
        "@absl//:strings",
    ],
)

cc_library(
    name = "engine_cluster",
    srcs = [
        "engine_cluster.cc",
        "engine_node.cc",
        "engine_run.cc",
        "failing_jobs.cc",
        "job_clients.cc",
        "log_time_judge.cc",
        "lost_workers.cc",
        "patient_client.cc",
        "rate_workload.cc",
        "tick_workload.cc",
        "unique_workload.cc",
    ],
    hdrs = [
        "engine_cluster.h",
        "engine_node.h",
        "engine_run.h",
        "failing_jobs.h",
        "feature_workloads.h",
        "job_clients.h",
        "log_time_judge.h",
        "lost_workers.h",
        "machine_time.h",
        "patient_client.h",
        "rate_workload.h",
        "tick_workload.h",
        "unique_workload.h",
    ],
    deps = [
        ":cluster",
        ":schedule",
        "//base:executor",
        "//base:pure",
        "//base/testing:simulated_executor",
        "//queue",
        "//replication/node:group",
        "//replication/node:state_machine",
        "//replication/node/testing:simulated_clocks",
        "//replication/raft:types",
        "//replication/raft/testing:describe",
        "//server/codec:entry_time",
        "//server/codec:payload_codec",
        "//server/engine:engine_interface",
        "//server/routing:router",
        "//server/routing/forward:forward_server",
        "//server/schedule:schedule_spec",
        "//server/schedule:ticker",
        "//server/schedule:timetable",
        "//server/shard",
        "//server/shard:waiting",
        "//server/shard/overlay:flush_batch",
        "//server/shard/snapshot:snapshot_pins",
        "//storage/faulty:faulty_state_store",
        "//storage/memory_log:memory_log_store",
        "//tests/support:checkers",
        "//tests/support:history",
        "@absl//:status",
        "@absl//:strings",
        "@absl//:time",
    ],
)

cc_library(
    name = "runner",
    srcs = [
        "child_process.cc",
        "run.cc",
        "seed_pool.cc",
    ],
    hdrs = [
        "child_process.h",
        "run.h",
        "seed_pool.h",
    ],
    deps = [
        ":cluster",
        ":engine_cluster",
        ":schedule",
        "//base:pure",
        "@absl//:strings",
    ],
)

cc_binary(
    name = "sim",
    srcs = ["sim_main.cc"],
    deps = [
        ":runner",
        ":schedule",
        "//base/testing:choose_mutant",
        "@cli11",
    ],
)

# HOLDFAST_SEEDS=A..B chooses the seeds of each profile.
cc_test(
    name = "sim_test",
    size = "large",
    srcs = ["sim_test.cc"],
    shard_count = 14,
    deps = [
        ":runner",
        ":schedule",
        "@gtest//:gtest_main",
    ],
)

cc_test(
    name = "shrink_test",
    size = "small",
    srcs = ["shrink_test.cc"],
    deps = [
        ":schedule",
        "@gtest//:gtest_main",
    ],
)

cc_test(
    name = "raft_checker_test",
    size = "small",
    srcs = ["raft_checker_test.cc"],
    deps = [
        ":cluster",
        ":schedule",
        "@gtest//:gtest_main",
    ],
)

holdfast_python_test(
    name = "same_run_test",
    size = "medium",
    data = [":sim"],
    main = "same_run_test.py",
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
    target_compatible_with = select({
        "//base:mutants": [],
        "//conditions:default": ["//base:only_with_mutants"],
    }),
)
