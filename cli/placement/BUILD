load("//tools/build:package.bzl", "holdfast_package")

package(default_visibility = ["//visibility:public"])

holdfast_package(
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
