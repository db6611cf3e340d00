load("//tools/build:package.bzl", "holdfast_package")

package(default_visibility = ["//visibility:public"])

holdfast_package(
    end_to_end = [
        "//tests/api/contract:one_node_test",
        "//tests/cluster:cluster_requests_test",
    ],
    more_srcs = ["//server/engine:query_sources"],
    test_deps = ["//server/engine/routing/testing"],
    unit = "shard",
    deps = [
        "//base",
        "//base:pure",
        "//queue",
        "//replication",
        "//replication/node",
        "//replication/raft",
        "//server/engine",
        "//server/engine:hand_out",
        "//server/engine/codec",
        "//server/engine/shard/overlay",
        "//server/engine/shard/pacing",
        "//server/engine/shard/snapshot",
        "//storage",
        "@absl",
    ],
)
