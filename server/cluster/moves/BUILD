load("//tools/build:package.bzl", "holdfast_package")

package(default_visibility = ["//visibility:public"])

holdfast_package(
    optimize = True,
    unit = "cluster",
    deps = [
        "//base",
        "//base:pure",
        "//queue",
        "//replication/node",
        "//replication/raft",
        "//server/cluster/members",
        "//server/cluster/placement",
        "//server/engine",
        "//server/engine/codec",
        "//server/engine/routing",
        "//server/engine/routing/forward",
        "//server/engine/shard",
        "@absl",
    ],
)
