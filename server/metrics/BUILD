load("//tools/build:joined.bzl", "release_sources")

package(default_visibility = ["//visibility:public"])

release_sources()

cc_library(
    name = "meters",
    srcs = [
        "member_metrics.cc",
        "metered_engine.cc",
        "metrics_text.cc",
        "process_metrics.cc",
        "queue_history.cc",
        "queue_metrics.cc",
        "queue_trends.cc",
        "queue_warnings.cc",
        "timed_log_store.cc",
    ],
    hdrs = [
        "hand_outs.h",
        "member_metrics.h",
        "metered_engine.h",
        "metrics_text.h",
        "monitor_snapshot.h",
        "problem.h",
        "process_metrics.h",
        "queue_history.h",
        "queue_metrics.h",
        "queue_sample.h",
        "queue_trends.h",
        "queue_warnings.h",
        "timed_log_store.h",
    ],
    deps = [
        "//base:monotonic_time",
        "//base:pure",
        "//proto/holdfast/v1",
        "//queue",
        "//server/answer:outcome_table",
        "//server/config:logging",
        "//server/engine:engine_interface",
        "//storage:log_store",
        "@absl//:base",
        "@absl//:containers",
        "@absl//:functional",
        "@absl//:status",
        "@absl//:strings",
        "@absl//:synchronization",
        "@absl//:time",
    ],
)

cc_library(
    name = "collector",
    srcs = [
        "metrics_collector.cc",
        "queue_survey.cc",
    ],
    hdrs = [
        "metrics_collector.h",
        "queue_survey.h",
    ],
    deps = [
        ":meters",
        "//base:monotonic_time",
        "//server/config:logging",
        "//server/net:event_loop",
        "//server/node:node_engine",
        "@absl//:base",
        "@absl//:containers",
        "@absl//:strings",
        "@absl//:synchronization",
        "@absl//:time",
    ],
)

cc_test(
    name = "meters_test",
    size = "small",
    srcs = ["meters_test.cc"],
    deps = [
        ":meters",
        "//base:monotonic_time",
        "@absl//:time",
        "@gtest",
        "@gtest//:gtest_main",
    ],
)
