load("//tools/build:fuzz.bzl", "holdfast_fuzz_test")
load("//tools/build:package.bzl", "holdfast_package")

package(default_visibility = ["//visibility:public"])

holdfast_package(
    end_to_end = ["//tests/cluster:cluster_test"],
    test_deps = ["//base/testing"],
    unit = "cluster",
    deps = [
        "//base",
        "//base:grpc",
        "//base:monotonic_time",
        "//base:pure",
        "//proto/holdfast/peer/v1:peer",
        "//replication/node",
        "//replication/raft",
        "//replication/transport",
        "//rpc",
        "//server/api",
        "//server/cluster/data_dir",
        "//server/cluster/members",
        "//server/config",
        "//server/engine/routing/forward",
        "//server/engine/shard",
        "//server/net/http2",
        "@absl",
        "@grpc//:grpc++",
    ],
)

holdfast_fuzz_test(
    name = "snapshot_wire_fuzz",
    srcs = ["snapshot_wire_fuzz.cc"],
    corpus = "testdata/corpus",
    deps = [
        ":peers",
        "//base:pure",
    ],
)
