load("//tools/build:package.bzl", "holdfast_package")

package(default_visibility = ["//visibility:public"])

holdfast_package(
    optimize = True,
    unit = "cluster",
    deps = [
        "//base",
        "//base:pure",
        "//queue",
        "//replication/raft",
        "//server/cluster/members",
        "@absl",
    ],
)
