load("//tools/build:package.bzl", "holdfast_library", "holdfast_package")

package(default_visibility = ["//visibility:public"])

holdfast_package(
    copts = ["-Wno-maybe-uninitialized"],
    end_to_end = ["//tests/api/contract:one_node_test"],
    exclude = ["grpc_server_fixture.h"],
    test_deps = [
        ":test_support",
        "//proto/google/rpc",
        "//proto/holdfast/v1",
        "//server/engine/testing:fake_engine",
        "@protobuf",
        "@spdlog",
    ],
    unit = "api",
    deps = [
        "//base",
        "//base:grpc",
        "//base:monotonic_time",
        "//base:pure",
        "//rpc",
        "//server/api",
        "//server/engine",
        "//server/engine/codec",
        "//server/net",
        "//server/net/http2",
        "//server/services/basic",
        "//server/services/jobs",
        "@absl",
        "@grpc//:grpc++",
    ],
)

holdfast_library(
    name = "test_support",
    hdrs = ["grpc_server_fixture.h"],
    deps = [
        ":grpc",
        "//proto/google/rpc",
        "//proto/holdfast/v1",
        "//server/engine/testing:fake_engine",
        "@grpc//:grpc++",
        "@gtest",
    ],
)
