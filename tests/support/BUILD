load("//tools/build:package.bzl", "holdfast_package")

package(
    default_testonly = True,
    default_visibility = ["//visibility:public"],
)

holdfast_package(
    optimize = True,
    deps = [
        "//base",
        "//base:pure",
        "@absl",
    ],
)
