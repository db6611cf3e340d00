load("//tools/build:joined.bzl", "release_sources")

package(default_visibility = ["//visibility:public"])

release_sources()

# gcc 12 takes a moved absl::InlinedVector for one that was never made.
COPTS = ["-Wno-maybe-uninitialized"]

cc_library(
    name = "queue",
    srcs = [
        "answered_requests.cc",
        "answered_requests.h",
        "catalog.cc",
        "cluster_record.h",
        "collect.cc",
        "collect.h",
        "command.cc",
        "commands.cc",
        "commands.h",
        "control.cc",
        "deadlines.cc",
        "dedup_keys.cc",
        "dedup_keys.h",
        "dedup_table.cc",
        "enqueue.cc",
        "globals.cc",
        "globals.h",
        "hand_out_limits.cc",
        "holder_table.cc",
        "invariants.cc",
        "job.cc",
        "job_changes.cc",
        "job_changes.h",
        "job_table.cc",
        "kick.cc",
        "lifecycle.cc",
        "lifecycle.h",
        "lost_jobs.cc",
        "machine.cc",
        "machine_parts.h",
        "needs.cc",
        "needs.h",
        "paged_set.cc",
        "purged_sets.cc",
        "purged_sets.h",
        "queue_table.cc",
        "queues.cc",
        "queues.h",
        "request_memory.cc",
        "request_share.cc",
        "request_share.h",
        "reserve.cc",
        "reserve.h",
        "retry_delay.cc",
        "rows.cc",
        "schedule_commands.cc",
        "schedule_table.cc",
        "session_table.cc",
        "settle.cc",
        "state_hash.cc",
        "tables.cc",
        "tables.h",
        "windows.cc",
        "windows.h",
    ],
    hdrs = [
        "catalog.h",
        "change_sink.h",
        "changed_keys.h",
        "cold_rows.h",
        "command.h",
        "deadlines.h",
        "dedup_table.h",
        "ended_lease.h",
        "failure_record.h",
        "feature_level.h",
        "hand_out_limits.h",
        "holder_table.h",
        "hot_queues.h",
        "job.h",
        "job_table.h",
        "lost_jobs.h",
        "machine.h",
        "outcome.h",
        "paged_set.h",
        "queue_options.h",
        "queue_state.h",
        "queue_table.h",
        "records.h",
        "request_memory.h",
        "retry_delay.h",
        "schedule_table.h",
        "session_table.h",
        "state_hash.h",
    ],
    copts = COPTS,
    deps = [
        "//base:pure",
        "@absl//:containers",
        "@absl//:hash",
    ],
)

cc_test(
    name = "hot_queues_test",
    size = "small",
    srcs = ["hot_queues_test.cc"],
    copts = COPTS,
    deps = [
        ":queue",
        "@gtest//:gtest_main",
    ],
)

cc_test(
    name = "holders_test",
    size = "small",
    srcs = ["holders_test.cc"],
    copts = COPTS,
    deps = [
        "//base:pure",
        "//queue/testing:machine_driver",
        "//queue/testing:oracle",
        "@gtest//:gtest_main",
    ],
)

cc_test(
    name = "script_test",
    size = "medium",
    srcs = ["script_test.cc"],
    copts = COPTS,
    data = glob(["testdata/*.txt"]),
    deps = [
        "//base:pure",
        "//queue/testing:machine_driver",
        "//queue/testing:oracle",
        "@gtest//:gtest",
    ],
)

cc_test(
    name = "oracle_test",
    size = "medium",
    srcs = ["oracle_test.cc"],
    copts = COPTS,
    deps = [
        "//base:pure",
        "//queue/testing:machine_driver",
        "//queue/testing:oracle",
        "@gtest//:gtest_main",
    ],
)

cc_test(
    name = "metamorphic_test",
    size = "medium",
    srcs = ["metamorphic_test.cc"],
    copts = COPTS,
    deps = [
        "//base:pure",
        "//queue/testing:machine_driver",
        "//queue/testing:oracle",
        "@gtest//:gtest_main",
    ],
)

cc_binary(
    name = "machine_bench",
    testonly = True,
    srcs = ["machine_bench.cc"],
    copts = COPTS,
    tags = ["manual"],
    deps = [
        ":queue",
        "@benchmark//:benchmark",
    ],
)
