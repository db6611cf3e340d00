load("//tools/build:package.bzl", "holdfast_library", "holdfast_package")

package(default_visibility = ["//visibility:public"])

holdfast_package(
    copts = ["-Wno-maybe-uninitialized"],
    end_to_end = ["//tests/contract:one_node_test"],
    exclude = ["grpc_server_fixture.h"],
    test_deps = [
        ":test_support",
        "//proto/google/rpc",
        "//server/frontend",
        "@spdlog",
    ],
    unit = "api",
    deps = [
        "//base",
        "//base:grpc",
        "//base:monotonic_time",
        "//base:pure",
        "//proto/holdfast/v1",
        "//queue",
        "//rpc",
        "//server/answer",
        "//server/auth",
        "//server/codec",
        "//server/engine",
        "//server/frontend/http2",
        "//server/manage",
        "//server/messages",
        "//server/net",
        "@absl",
        "@grpc//:grpc++",
        "@protobuf",
    ],
)

holdfast_library(
    name = "test_support",
    hdrs = ["grpc_server_fixture.h"],
    deps = [
        ":grpc",
        "//proto/google/rpc",
        "//proto/holdfast/v1",
        "//server/frontend",
        "@grpc//:grpc++",
        "@gtest",
    ],
)
