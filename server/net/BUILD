load("//tools/build:package.bzl", "holdfast_package")

package(default_visibility = ["//visibility:public"])

holdfast_package(
    end_to_end = ["//tests/api/http:listener_test"],
    unit = "shard",
    deps = [
        "//base",
        "//base:logging",
        "//base:private_files",
        "//base:pure",
        "@absl",
        "@spdlog",
    ],
)
