load("//tools/build:package.bzl", "holdfast_package")

package(default_visibility = ["//visibility:public"])

holdfast_package(
    end_to_end = [
        "//tests/contract:one_node_test",
        "//tests/integration:cluster_requests_test",
    ],
    optimize = True,
    test_deps = ["//server/routing/testing"],
    unit = "shard",
    deps = [
        "//base",
        "//base:pure",
        "//queue",
        "//replication",
        "//replication/node",
        "//replication/raft",
        "//server/codec",
        "//server/engine",
        "//server/shard/overlay",
        "//server/shard/snapshot",
        "//storage",
        "@absl",
    ],
)
