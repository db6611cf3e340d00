load("//tools/build:package.bzl", "holdfast_package")

package(default_visibility = ["//visibility:public"])

holdfast_package(
    end_to_end = ["//tests/http:listener_test"],
    unit = "shard",
    deps = [
        "//base",
        "//base:pure",
        "//server/data_dir:private_files",
        "@absl",
        "@spdlog",
    ],
)
