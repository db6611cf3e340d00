load("//tools/build:package.bzl", "holdfast_package")

package(default_visibility = ["//visibility:public"])

holdfast_package(
    end_to_end = ["//tests/http:metrics_test"],
    unit = "api",
    deps = [
        "//base:monotonic_time",
        "//base:pure",
        "//proto/holdfast/v1",
        "//queue",
        "//server/answer",
        "//server/config",
        "//server/engine",
        "//server/net",
        "//server/node",
        "//storage",
        "@absl",
    ],
)
