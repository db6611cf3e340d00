load("//tools/build:fuzz.bzl", "holdfast_fuzz_test")
load("//tools/build:package.bzl", "holdfast_package")

package(default_visibility = ["//visibility:public"])

holdfast_package(
    end_to_end = ["//tests/integration:cluster_test"],
    test_deps = [
        "//base/testing",
        "//server/cluster/testing",
        "//storage/faulty",
        "//storage/memory_log",
    ],
    test_options = {
        "cluster_test": {"size": "medium"},
        "routing_test": {"size": "medium"},
    },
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
        "//replication/raft",
        "//replication/transport",
        "//rpc",
        "//server/answer",
        "//server/codec",
        "//server/config",
        "//server/data_dir",
        "//server/engine",
        "//server/frontend/http2",
        "//server/net",
        "//server/node",
        "//server/routing",
        "//server/routing/forward",
        "//server/shard",
        "//server/shard/overlay",
        "//storage",
        "@absl",
        "@grpc//:grpc++",
        "@nlohmann_json//:json",
        "@protobuf",
    ],
)

holdfast_fuzz_test(
    name = "members_codec_fuzz",
    srcs = ["members_codec_fuzz.cc"],
    corpus = "testdata/members_corpus",
    deps = [
        ":cluster",
        "//base:pure",
    ],
)

holdfast_fuzz_test(
    name = "snapshot_wire_fuzz",
    srcs = ["snapshot_wire_fuzz.cc"],
    corpus = "testdata/corpus",
    deps = [
        ":cluster",
        "//base:pure",
    ],
)
