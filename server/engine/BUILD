load("//tools/build:package.bzl", "holdfast_package")

package(default_visibility = ["//visibility:public"])

holdfast_package(
    end_to_end = ["//tests/contract:one_node_test"],
    unit = "machine",
    deps = [
        "//base:pure",
        "//queue",
        "//server/codec",
        "@absl",
    ],
)
