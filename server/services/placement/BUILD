load("//tools/build:package.bzl", "holdfast_package")

package(default_visibility = ["//visibility:public"])

holdfast_package(
    unit = "cold",
    deps = [
        "//base:pure",
        "//proto/holdfast/placement/v1:placement",
        "//rpc",
        "//server/api",
        "//server/cluster/moves",
        "//server/cluster/placement",
        "//server/net",
        "@absl",
        "@protobuf",
    ],
)
