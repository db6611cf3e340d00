load("//tools/build:package.bzl", "holdfast_package")

package(
    default_testonly = True,
    default_visibility = ["//visibility:public"],
)

holdfast_package(
    deps = [
        "//base:monotonic_time",
        "//base:pure",
        "//replication/node",
        "//server/cluster",
        "//server/engine",
        "//server/frontend/grpc",
        "//server/node",
        "//server/routing",
        "//storage",
        "//storage/log",
        "//storage/rocksdb",
        "@absl",
        "@grpc//:grpc++",
        "@xxhash",
    ],
)
