load("//tools/build:package.bzl", "holdfast_package")

package(default_visibility = ["//cli:__pkg__"])

holdfast_package(
    private = ["starters.h"],
    unit = "cold",
    deps = [
        "//base",
        "@absl",
        "@cli11",
    ],
)
