load("//tools/build:package.bzl", "holdfast_package")

package(default_visibility = ["//visibility:public"])

holdfast_package(
    end_to_end = ["//tests/contract:one_node_test"],
    unit = "api",
    deps = [
        "//base:pure",
        "//proto/google/rpc",
        "//proto/holdfast/v1",
        "//queue",
        "//server/answer",
        "//server/codec",
        "//server/engine",
        "@absl",
        "@grpc//:grpc++",
        "@xxhash",
    ],
)
