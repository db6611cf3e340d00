load("//tools/build:package.bzl", "holdfast_package")

package(default_visibility = ["//visibility:public"])

holdfast_package(
    end_to_end = [
        "//tests/api/contract:one_node_test",
        "//tests/cluster:cluster_requests_test",
    ],
    private = ["short_notes.h"],
    test_deps = [
        "//queue/testing",
        "//server/engine/routing/testing",
        "//server/engine/testing:random_values",
    ],
    unit = "shard",
    deps = [
        "//base",
        "//base:monotonic_time",
        "//base:pure",
        "//queue",
        "//server/engine",
        "//server/engine:hand_out",
        "//server/engine/codec",
        "//server/engine/routing/forward",
        "//server/engine/shard",
        "//server/engine/shard/pacing",
        "//storage",
        "@absl",
        "@xxhash",
    ],
)
