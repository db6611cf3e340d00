load("//tools/build:package.bzl", "holdfast_package")

package(default_visibility = ["//visibility:public"])

holdfast_package(
    end_to_end = ["//tests/api/features:schedules_test"],
    unit = "cold",
    deps = [
        "//base",
        "//cli",
        "//client",
        "//proto/holdfast/schedule/v1:schedule",
        "@absl",
        "@nlohmann_json//:json",
    ],
)
