load("//tools/build:joined.bzl", "release_sources")

package(default_visibility = ["//visibility:public"])

release_sources()

cc_library(
    name = "event_loop",
    srcs = ["event_loop.cc"],
    hdrs = [
        "event_loop.h",
        "wake_batching.h",
    ],
    deps = [
        "//base:executor",
        "//base:pure",
        "//base:timer_heap",
        "@absl//:base",
        "@absl//:synchronization",
    ],
)

cc_library(
    name = "net",
    srcs = [
        "connection_limit.cc",
        "descriptors.cc",
        "listener.cc",
        "stream.cc",
        "vanished_peer.cc",
    ],
    hdrs = [
        "byte_budget.h",
        "connection_limit.h",
        "descriptors.h",
        "listener.h",
        "log_limit.h",
        "stream.h",
        "sweep.h",
        "tls.h",
        "vanished_peer.h",
    ],
    deps = [
        ":event_loop",
        "//base:executor",
        "//base:pure",
        "//base:status_macros",
        "//server/data_dir:private_files",
        "@absl//:base",
        "@absl//:status",
        "@absl//:strings",
        "@absl//:synchronization",
        "@spdlog",
    ],
)

cc_test(
    name = "event_loop_test",
    size = "small",
    srcs = ["event_loop_test.cc"],
    deps = [
        ":event_loop",
        "//base:pure",
        "@absl//:synchronization",
        "@absl//:time",
        "@gtest",
        "@gtest//:gtest_main",
    ],
)

cc_test(
    name = "sweep_test",
    size = "small",
    srcs = ["sweep_test.cc"],
    deps = [
        ":event_loop",
        ":net",
        "@absl//:synchronization",
        "@gtest",
        "@gtest//:gtest_main",
    ],
)

cc_test(
    name = "stream_test",
    size = "small",
    srcs = ["stream_test.cc"],
    deps = [
        ":event_loop",
        ":net",
        "//base:pure",
        "@absl//:base",
        "@absl//:strings",
        "@absl//:synchronization",
        "@absl//:time",
        "@gtest",
        "@gtest//:gtest_main",
    ],
)

[cc_test(
    name = name,
    size = "small",
    srcs = [name + ".cc"],
    deps = [
        ":event_loop",
        ":net",
        "//base:pure",
        "@absl//:strings",
        "@absl//:synchronization",
        "@absl//:time",
        "@gtest",
        "@gtest//:gtest_main",
    ],
) for name in [
    "connection_limit_test",
    "descriptors_test",
    "listener_test",
    "log_limit_test",
    "vanished_peer_test",
]]
