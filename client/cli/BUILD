load("//tools/build:joined.bzl", "release_sources")

package(default_visibility = ["//visibility:public"])

release_sources()

cc_library(
    name = "values",
    srcs = [
        "cluster_health.cc",
        "cluster_output.cc",
        "job_output.cc",
        "values.cc",
    ],
    hdrs = [
        "cluster_health.h",
        "cluster_output.h",
        "job_output.h",
        "values.h",
    ],
    deps = [
        "//base:text",
        "//client:duration",
        "//proto/holdfast/v1",
        "@absl//:status",
        "@absl//:strings",
        "@absl//:time",
        "@nlohmann_json//:json",
    ],
)

cc_library(
    name = "child_process",
    srcs = ["child_process.cc"],
    hdrs = ["child_process.h"],
    deps = [
        "//base:monotonic_time",
        "@absl//:status",
        "@absl//:strings",
        "@absl//:time",
    ],
)

cc_library(
    name = "progress",
    srcs = ["progress.cc"],
    hdrs = ["progress.h"],
    deps = [
        "//base:monotonic_time",
        "//base:pure",
        "@absl//:strings",
        "@absl//:time",
    ],
)

cc_library(
    name = "line_jobs",
    srcs = ["line_jobs.cc"],
    hdrs = ["line_jobs.h"],
    deps = [
        "//base:text",
        "//proto/holdfast/v1",
        "@absl//:status",
        "@absl//:strings",
    ],
)

cc_library(
    name = "binlog_source",
    srcs = ["binlog_source.cc"],
    hdrs = ["binlog_source.h"],
    deps = [
        "//base:status_macros",
        "//client:duration",
        "//client/binlog",
        "//proto/holdfast/v1",
        "@absl//:containers",
        "@absl//:status",
        "@absl//:strings",
        "@absl//:time",
        "@xxhash",
    ],
)

cc_library(
    name = "credential_flags",
    srcs = ["credential_flags.cc"],
    hdrs = ["credential_flags.h"],
    deps = [
        "//base:status_macros",
        "//base:text",
        "//client:credentials",
        "@absl//:status",
        "@absl//:strings",
        "@cli11",
    ],
)

cc_library(
    name = "cli",
    srcs = [
        "batch_enqueuer.cc",
        "batch_enqueuer.h",
        "cli.cc",
        "cluster_commands.cc",
        "context.cc",
        "enqueue_command.cc",
        "health_command.cc",
        "health_command.h",
        "import_command.cc",
        "inspect_commands.cc",
        "monitor_commands.cc",
        "queue_commands.cc",
        "reserve_command.cc",
        "settle_commands.cc",
        "task_commands.cc",
        "task_commands.h",
        "work_command.cc",
    ],
    hdrs = [
        "cli.h",
        "context.h",
    ],
    deps = [
        ":binlog_source",
        ":child_process",
        ":credential_flags",
        ":line_jobs",
        ":progress",
        ":values",
        "//base:monotonic_time",
        "//base:status_macros",
        "//base:text",
        "//base:version",
        "//client",
        "//client:channel",
        "//client:endpoint_list",
        "//client:status",
        "//client:worker",
        "//client/bench:bench_command",
        "//client/binlog",
        "//client/init:init_command",
        "//proto/grpc:standard",
        "//proto/holdfast/manage/v1:manage",
        "@absl//:status",
        "@absl//:strings",
        "@absl//:synchronization",
        "@absl//:time",
        "@cli11",
        "@nlohmann_json//:json",
    ],
)

cc_test(
    name = "values_test",
    size = "small",
    srcs = ["values_test.cc"],
    deps = [
        ":values",
        "@absl//:status",
        "@absl//:time",
        "@gtest//:gtest_main",
        "@nlohmann_json//:json",
    ],
)

cc_test(
    name = "progress_test",
    size = "small",
    srcs = ["progress_test.cc"],
    deps = [
        ":progress",
        "@absl//:time",
        "@gtest//:gtest_main",
    ],
)

cc_test(
    name = "line_jobs_test",
    size = "small",
    srcs = ["line_jobs_test.cc"],
    deps = [
        ":line_jobs",
        "//base:text",
        "//proto/holdfast/v1",
        "@absl//:status",
        "@gtest//:gtest_main",
    ],
)

cc_test(
    name = "cluster_health_test",
    size = "small",
    srcs = ["cluster_health_test.cc"],
    deps = [
        ":values",
        "//proto/holdfast/v1",
        "@gtest//:gtest_main",
    ],
)

cc_test(
    name = "cluster_output_test",
    size = "small",
    srcs = ["cluster_output_test.cc"],
    deps = [
        ":values",
        "//proto/holdfast/v1",
        "@gtest//:gtest_main",
        "@nlohmann_json//:json",
    ],
)

cc_test(
    name = "job_output_test",
    size = "small",
    srcs = ["job_output_test.cc"],
    deps = [
        ":values",
        "@absl//:status",
        "@absl//:time",
        "@gtest//:gtest_main",
        "@nlohmann_json//:json",
    ],
)

cc_test(
    name = "child_process_test",
    size = "small",
    srcs = ["child_process_test.cc"],
    deps = [
        ":child_process",
        "@absl//:status",
        "@absl//:time",
        "@gtest//:gtest_main",
        "@nlohmann_json//:json",
    ],
)
