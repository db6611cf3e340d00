load("//tools/build:package.bzl", "holdfast_package")

package(default_visibility = ["//visibility:public"])

holdfast_package(
    end_to_end = ["//tests/contract:one_node_test"],
    test_deps = [
        "//storage/faulty",
        "//storage/memory_log",
        "//storage/memory_state",
    ],
    unit = "shard",
    deps = [
        "//base",
        "//base:monotonic_time",
        "//base:pure",
        "//queue",
        "//replication/node",
        "//server/codec",
        "//server/engine",
        "//server/net",
        "//server/routing",
        "//server/routing/forward",
        "//server/shard",
        "//server/shard/overlay",
        "//server/shard/snapshot",
        "//storage",
        "@absl",
    ],
)
