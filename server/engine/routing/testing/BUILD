load("//tools/build:package.bzl", "holdfast_package")

package(default_visibility = ["//visibility:public"])

holdfast_package(
    deps = [
        "//base",
        "//base:pure",
        "//base/testing",
        "//queue",
        "//replication",
        "//replication/node",
        "//replication/raft",
        "//server/engine/assembly",
        "//server/engine/routing",
        "//server/engine/routing/forward",
        "//server/engine/shard",
        "//server/engine/shard/overlay",
        "//server/engine/shard/pacing",
        "//server/engine/shard/snapshot",
        "//storage/faulty",
        "@absl",
        "@xxhash",
    ],
)
