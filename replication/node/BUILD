load("//tools/build:package.bzl", "holdfast_package")

package(default_visibility = ["//visibility:public"])

holdfast_package(
    end_to_end = ["//tests/cluster:cluster_test"],
    test_deps = [
        "//base/testing:wall_clock",
        "//replication/node/testing",
        "//storage/memory_log",
    ],
    unit = "log",
    deps = [
        "//base",
        "//base:monotonic_time",
        "//base:pure",
        "//replication",
        "//replication/raft",
        "//storage",
        "@absl",
    ],
)
