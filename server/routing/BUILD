load("//tools/build:package.bzl", "holdfast_package")

package(default_visibility = ["//visibility:public"])

holdfast_package(
    end_to_end = [
        "//tests/contract:one_node_test",
        "//tests/integration:cluster_requests_test",
    ],
    private = ["schedule_pages.h"],
    test_deps = [
        "//queue",
        "//queue/testing",
        "//server/codec:test_support",
        "//server/routing/testing",
    ],
    unit = "shard",
    deps = [
        "//base",
        "//base:monotonic_time",
        "//base:pure",
        "//server/codec",
        "//server/engine",
        "//server/routing/forward",
        "//server/shard",
        "//server/shard/overlay",
        "//storage",
        "@absl",
        "@xxhash",
    ],
)
