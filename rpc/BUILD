load("//tools/build:package.bzl", "holdfast_package")

package(default_visibility = ["//visibility:public"])

holdfast_package(
    end_to_end = [
        "//tests/api/contract:one_node_test",
        "//tests/api/memory:grpc_test",
    ],
    test_deps = ["//base/testing"],
    unit = "api",
    deps = [
        "//base",
        "//base:pure",
        "//proto/grpc:standard",
        "//proto/holdfast/basic/v1:text",
        "@absl",
        "@grpc//:grpc++",
        "@protobuf",
        "@zlib",
    ],
)
