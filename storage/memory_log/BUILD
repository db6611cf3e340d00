load("//tools/build:package.bzl", "holdfast_package")

package(default_visibility = ["//visibility:public"])

holdfast_package(
    optimize = True,
    unit = "log",
    deps = [
        "//base",
        "//base:pure",
        "//storage",
        "@absl",
    ],
)
