load("//tools/build:package.bzl", "holdfast_package")

package(default_visibility = ["//visibility:public"])

holdfast_package(
    unit = "log",
    deps = [
        "//base",
        "//base:pure",
        "@absl",
    ],
)
