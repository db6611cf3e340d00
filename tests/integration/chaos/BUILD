package(
    default_testonly = True,
    default_visibility = ["//visibility:public"],
)

cc_library(
    name = "sandbox",
    srcs = ["sandbox.cc"],
    hdrs = ["sandbox.h"],
    deps = [
        "//base:pure",
        "@absl//:status",
    ],
)

cc_library(
    name = "timeline",
    srcs = ["timeline.cc"],
    hdrs = ["timeline.h"],
    deps = [
        "//tests/support:history",
        "@absl//:time",
    ],
)

cc_library(
    name = "cluster",
    srcs = [
        "cluster.cc",
        "cluster_asks.cc",
        "network.cc",
    ],
    hdrs = [
        "cluster.h",
        "network.h",
    ],
    deps = [
        ":timeline",
        "//base:pure",
        "//base:status_macros",
        "//base/testing:free_address",
        "//proto/holdfast/v1",
        "//tests/integration:connection",
        "//tests/integration:tracked_disk",
        "//tests/integration:workload",
        "//tests/support:checkers",
        "//tests/support:process",
        "@absl//:status",
        "@absl//:strings",
        "@absl//:synchronization",
        "@absl//:time",
    ],
)

cc_library(
    name = "chaos_run",
    srcs = [
        "chaos_run.cc",
        "clients.cc",
        "clock_steps.cc",
        "duration_probes.cc",
        "faults.cc",
        "library_workers.cc",
        "verdict.cc",
    ],
    hdrs = [
        "chaos_run.h",
        "clients.h",
        "clock_steps.h",
        "duration_errors.h",
        "duration_probes.h",
        "faults.h",
        "library_workers.h",
        "verdict.h",
    ],
    deps = [
        ":cluster",
        ":timeline",
        "//base:monotonic_time",
        "//base:pure",
        "//base:status_macros",
        "//base/testing:flip_bit",
        "//client",
        "//client:worker",
        "//proto/holdfast/v1",
        "//tests/integration:beanstalk_connection",
        "//tests/integration:connection",
        "//tests/integration:file_damage",
        "//tests/integration:workload",
        "//tests/support:checkers",
        "//tests/support:history",
        "@absl//:status",
        "@absl//:strings",
        "@absl//:time",
    ],
)

cc_binary(
    name = "chaos",
    srcs = ["chaos_main.cc"],
    deps = [
        ":chaos_run",
        ":sandbox",
        "//tests/support:process",
        "@absl//:status",
        "@absl//:time",
        "@cli11//:cli11",
    ],
)

cc_binary(
    name = "upgrade",
    srcs = [
        "upgrade_main.cc",
        "upgrade_run.cc",
        "upgrade_run.h",
    ],
    deps = [
        ":chaos_run",
        ":cluster",
        ":sandbox",
        ":timeline",
        "//base:pure",
        "//base:status_macros",
        "//tests/integration:connection",
        "//tests/integration:workload",
        "//tests/support:checkers",
        "//tests/support:process",
        "@absl//:status",
        "@absl//:strings",
        "@absl//:time",
        "@cli11//:cli11",
    ],
)

cc_test(
    name = "timeline_test",
    size = "small",
    srcs = ["timeline_test.cc"],
    deps = [
        ":timeline",
        "@gtest//:gtest_main",
    ],
)

# It makes a network of its own, which Bazel's sandbox does not let it.
cc_test(
    name = "chaos_test",
    size = "large",
    srcs = ["chaos_test.cc"],
    data = [
        "//server:holdfast",
        "//tests/support/powercut:libpowercut.so",
    ],
    tags = [
        "exclusive",
        "large",
        "local",
        "no-sandbox",
    ],
    deps = [
        ":chaos_run",
        ":sandbox",
        "//tests/support:checkers",
        "//tests/support:process",
        "@absl//:status",
        "@absl//:time",
        "@gtest//:gtest",
    ],
)
