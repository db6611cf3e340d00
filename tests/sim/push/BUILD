load("//tools/build:package.bzl", "holdfast_package")

package(
    default_testonly = True,
    default_visibility = ["//tests/sim:__subpackages__"],
)

holdfast_package(
    optimize = True,
    deps = [
        "//base",
        "//base:pure",
        "//base/testing",
        "//queue",
        "//replication/raft",
        "//server/engine",
        "//server/engine/codec",
        "//server/engine/shard",
        "//server/services/push",
        "//tests/sim:library",
        "//tests/sim:runs",
        "@absl",
    ],
)
