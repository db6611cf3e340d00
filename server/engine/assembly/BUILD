load("//tools/build:package.bzl", "holdfast_package")

package(default_visibility = ["//visibility:public"])

holdfast_package(
    end_to_end = ["//tests/cluster/in_process:cluster_test"],
    test_deps = [
        "//base/testing",
        "//replication/node/testing",
    ],
    unit = "shard",
    deps = [
        "//base",
        "//base:pure",
        "//queue",
        "//replication",
        "//replication/node",
        "//replication/raft",
        "//server/engine",
        "//server/engine/codec",
        "//server/engine/routing",
        "//server/engine/routing/forward",
        "//server/engine/shard",
        "//server/engine/shard/pacing",
        "//server/engine/shard/snapshot",
        "//storage",
        "@absl",
    ],
)
