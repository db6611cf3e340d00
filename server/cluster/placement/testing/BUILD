load("//tools/build:package.bzl", "holdfast_package")

package(default_visibility = ["//visibility:public"])

holdfast_package(
    optimize = True,
    deps = [
        "//base:pure",
        "//queue",
        "//server/cluster/members",
        "//server/cluster/placement",
        "@absl",
    ],
)
