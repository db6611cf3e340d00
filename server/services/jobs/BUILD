load("//tools/build:package.bzl", "holdfast_package")

package(default_visibility = ["//visibility:public"])

holdfast_package(
    copts = ["-Wno-maybe-uninitialized"],
    end_to_end = ["//tests/api/contract:one_node_test"],
    unit = "api",
    deps = [
        "//base",
        "//base:monotonic_time",
        "//base:pure",
        "//base/warnings",
        "//proto:methods",
        "//proto/holdfast/v1",
        "//queue",
        "//rpc",
        "//server/api",
        "//server/auth",
        "//server/engine",
        "//server/engine:hand_out",
        "//server/engine/codec",
        "//server/services/calls",
        "@absl",
        "@protobuf",
    ],
)
