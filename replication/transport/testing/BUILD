load("//tools/build:package.bzl", "holdfast_package")

package(
    default_testonly = True,
    default_visibility = ["//replication:__subpackages__"],
)

holdfast_package(
    deps = [
        "//base",
        "//base:pure",
        "//base/testing",
        "//proto/holdfast/peer/v1:peer",
        "//replication/raft",
        "//replication/transport",
        "//rpc",
        "//server/net",
        "//server/net/dial",
        "//server/net/http2",
        "@absl",
        "@grpc//:grpc++",
    ],
)
