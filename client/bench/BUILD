load("//tools/build:joined.bzl", "release_sources")

package(default_visibility = ["//visibility:public"])

release_sources()

cc_library(
    name = "histogram",
    hdrs = ["histogram.h"],
)

cc_test(
    name = "histogram_test",
    size = "small",
    srcs = ["histogram_test.cc"],
    deps = [
        ":histogram",
        "@gtest//:gtest_main",
    ],
)

cc_library(
    name = "bench_command",
    srcs = [
        "bench_command.cc",
        "bench_run.cc",
        "bench_run.h",
        "scenarios.h",
        "stream_scenarios.cc",
        "unary_scenarios.cc",
        "worker_scenario.cc",
    ],
    hdrs = ["bench_command.h"],
    deps = [
        ":histogram",
        "//base:grpc_deadline",
        "//base:pure",
        "//base:spare_poller",
        "//base:text",
        "//client:channel",
        "//client:credentials",
        "//client:endpoint_list",
        "//client/cli:credential_flags",
        "//proto/holdfast/v1",
        "@absl//:base",
        "@absl//:containers",
        "@absl//:synchronization",
        "@absl//:time",
        "@cli11",
        "@grpc//:grpc++",
        "@nlohmann_json//:json",
    ],
)
