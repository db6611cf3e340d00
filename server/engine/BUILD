load("//tools/build:package.bzl", "holdfast_package")

package(default_visibility = ["//visibility:public"])

holdfast_package(
    end_to_end = ["//tests/api/contract:one_node_test"],
    unit = "machine",
    deps = [
        "//base:pure",
        "//queue",
        "//server/engine/codec",
        "@absl",
    ],
)
