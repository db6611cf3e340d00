load("//tools/build:package.bzl", "holdfast_package")

package(default_visibility = ["//visibility:public"])

holdfast_package(
    unit = "shard",
    deps = [
        "//base",
        "//base:pure",
        "//queue",
        "//replication",
        "//server/engine",
        "//server/engine/codec",
        "@absl",
    ],
)
