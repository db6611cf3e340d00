load("//tools/build:package.bzl", "holdfast_package")

package(default_visibility = ["//visibility:public"])

holdfast_package(
    copts = ["-Wno-maybe-uninitialized"],
    deps = [
        "//base:pure",
        "//queue",
        "//server/codec",
        "//server/engine",
        "@absl",
    ],
)
