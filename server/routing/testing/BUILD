load("//tools/build:package.bzl", "holdfast_package")

package(default_visibility = ["//visibility:public"])

holdfast_package(
    deps = [
        "//base",
        "//base:pure",
        "//base/testing",
        "//replication",
        "//replication/node",
        "//replication/raft",
        "//server/routing",
        "//server/shard",
        "//server/shard/overlay",
        "//server/shard/snapshot",
        "//storage/faulty",
        "@absl",
        "@xxhash",
    ],
)
