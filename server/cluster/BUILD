load("//tools/build:package.bzl", "holdfast_package")

package(default_visibility = ["//visibility:public"])

holdfast_package(
    end_to_end = ["//tests/cluster/in_process:cluster_test"],
    unit = "cluster",
    deps = [
        "//base",
        "//base:monotonic_time",
        "//base:pure",
        "//proto/holdfast/peer/v1:peer",
        "//proto/holdfast/v1",
        "//queue",
        "//replication/node",
        "//replication/raft",
        "//replication/transport",
        "//rpc",
        "//server/api",
        "//server/cluster/members",
        "//server/cluster/peers",
        "//server/cluster/status",
        "//server/config",
        "//server/engine",
        "//server/engine/node",
        "//server/engine/routing",
        "//server/engine/shard",
        "//server/net",
        "@absl",
        "@protobuf",
    ],
)
