load("//tools/build:package.bzl", "holdfast_package")

package(default_visibility = ["//visibility:public"])

holdfast_package(
    optimize = True,
    deps = [
        "//base",
        "//base:pure",
        "//base/testing",
        "//replication/node",
        "//replication/raft",
        "//storage/memory_log",
        "@absl",
    ],
)
