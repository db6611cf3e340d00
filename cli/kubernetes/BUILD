load("//tools/build:package.bzl", "holdfast_package")

package(default_visibility = ["//visibility:public"])

holdfast_package(
    test_deps = [
        "//proto/holdfast/v1",
        "@absl",
        "@nlohmann_json//:json",
    ],
    unit = "cold",
    deps = [
        "//base",
        "//base:monotonic_time",
        "//cli",
        "//cli/placement",
        "//client",
        "//proto/holdfast/v1",
        "//server/auth",
        "//server/config",
        "//server/net/http_client",
        "@absl",
        "@nlohmann_json//:json",
    ],
)
