load("//tools/build:package.bzl", "holdfast_package")

package(default_visibility = ["//visibility:public"])

holdfast_package(
    copts = ["-Wno-maybe-uninitialized"],
    end_to_end = ["//tests/api/basic:calls_test"],
    unit = "api",
    deps = [
        "//base",
        "//base:monotonic_time",
        "//base:pure",
        "//base/warnings",
        "//proto/holdfast/basic/v1:basic",
        "//proto/holdfast/v1",
        "//queue",
        "//rpc",
        "//server/api",
        "//server/auth",
        "//server/engine",
        "//server/engine:hand_out",
        "//server/engine/codec",
        "//server/services/calls",
        "//server/services/jobs",
        "@absl",
        "@protobuf",
    ],
)
