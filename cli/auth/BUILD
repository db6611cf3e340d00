load("//tools/build:package.bzl", "holdfast_package")

package(default_visibility = ["//visibility:public"])

holdfast_package(
    end_to_end = ["//tests/api/security:walkthrough_test"],
    unit = "cold",
    deps = [
        "//base",
        "//cli",
        "//cli:terminal",
        "//client",
        "//proto/holdfast/auth/v1:auth",
        "//proto/holdfast/manage/v1:manage",
        "//proto/holdfast/schedule/v1:schedule",
        "//server/auth",
        "@absl",
        "@cli11",
        "@nlohmann_json//:json",
    ],
)
