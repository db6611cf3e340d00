load("//tools/build:package.bzl", "holdfast_package")

package(default_visibility = ["//visibility:public"])

holdfast_package(
    end_to_end = ["//tests/api/contract:one_node_test"],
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
        "//server/engine",
        "//server/engine/assembly",
        "//server/engine/codec",
        "//server/engine/routing",
        "//server/engine/routing/forward",
        "//server/engine/shard",
        "//server/engine/shard/overlay",
        "//server/engine/shard/pacing",
        "//server/engine/shard/snapshot",
        "//server/net",
        "//storage",
        "@absl",
    ],
)
