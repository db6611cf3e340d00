load("//tools/build:package.bzl", "holdfast_package")

package(
    default_testonly = True,
    default_visibility = ["//visibility:public"],
)

holdfast_package(
    test_deps = ["//server/engine/codec"],
    test_options = {"*": {"size": "medium"}},
    deps = [
        "//base:monotonic_time",
        "//base:pure",
        "//replication/node",
        "//server/cluster",
        "//server/cluster/members",
        "//server/engine",
        "//server/engine/node",
        "//server/engine/routing",
        "//server/frontend/grpc",
        "//storage",
        "//storage/log",
        "//storage/rocksdb",
        "@absl",
        "@grpc//:grpc++",
        "@xxhash",
    ],
)
