load("//tools/build:package.bzl", "holdfast_package")

package(default_visibility = ["//visibility:public"])

holdfast_package(
    end_to_end = ["//tests/cluster:cluster_test"],
    test_deps = ["//server/net"],
    unit = "cluster",
    deps = [
        "//base",
        "//base:grpc",
        "//base:monotonic_time",
        "//base:pure",
        "//proto/holdfast/peer/v1:peer",
        "//proto/holdfast/v1",
        "//queue",
        "//replication/node",
        "//server/cluster/data_dir",
        "//server/cluster/members",
        "//server/cluster/peers",
        "//server/cluster/placement",
        "//server/engine",
        "//server/engine/routing",
        "//server/engine/shard",
        "@absl",
        "@grpc//:grpc++",
        "@protobuf",
    ],
)
