load("//tools/build:package.bzl", "holdfast_package")

package(
    default_testonly = True,
    default_visibility = ["//tests/sim:__subpackages__"],
)

holdfast_package(
    optimize = True,
    test_options = {"*": {"size": "medium"}},
    deps = [
        "//base",
        "//base:pure",
        "//queue",
        "//replication/node",
        "//replication/raft",
        "//server/cluster/members",
        "//server/engine",
        "//server/engine/codec",
        "//tests/sim:runs",
        "//tests/sim/scale",
        "@absl",
    ],
)
