load("//tools/build:package.bzl", "holdfast_package")

package(default_visibility = ["//visibility:public"])

holdfast_package(
    end_to_end = ["//tests/cluster:placement_commands_test"],
    unit = "cold",
    deps = [
        "//base",
        "//base:monotonic_time",
        "//cli",
        "//client",
        "//proto/holdfast/placement/v1:placement",
        "@absl",
        "@nlohmann_json//:json",
    ],
)
