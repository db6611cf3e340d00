load("//tools/build:package.bzl", "holdfast_package")

package(default_visibility = ["//client:__pkg__"])

holdfast_package(
    deps = [
        "//proto/holdfast/v1",
        "@absl",
        "@grpc//:grpc++",
    ],
)
