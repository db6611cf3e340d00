load("//tools/build:fuzz.bzl", "holdfast_fuzz_test")
load("//tools/build:package.bzl", "holdfast_package")

package(default_visibility = ["//visibility:public"])

holdfast_package(
    end_to_end = [
        ":peer_transport_test",
        "//tests/cluster:cluster_test",
    ],
    test_deps = ["//replication/transport/testing"],
    test_options = {
        "greeting_test": {"size": "medium"},
        "message_codec_test": {"data": ["testdata/golden_v1.txt"]},
        "names_test": {"size": "medium"},
        "overload_test": {"size": "medium"},
        "peer_transport_test": {"size": "medium"},
    },
    unit = "cluster",
    deps = [
        "//base",
        "//base:grpc",
        "//base:monotonic_time",
        "//base:pure",
        "//proto/google/rpc",
        "//proto/holdfast/peer/v1:peer",
        "//replication/raft",
        "//rpc",
        "@absl",
        "@grpc//:grpc++",
    ],
)

holdfast_fuzz_test(
    name = "frame_fuzz",
    srcs = ["frame_fuzz.cc"],
    corpus = "testdata/corpus",
    deps = [
        ":transport",
        "//base:pure",
    ],
)

cc_binary(
    name = "transport_bench",
    testonly = True,
    srcs = ["transport_bench.cc"],
    tags = ["manual"],
    deps = [
        ":transport",
        "//base:pure",
        "//proto/holdfast/peer/v1:peer",
        "//replication/raft",
        "//replication/transport/testing",
        "@absl",
        "@benchmark",
        "@grpc//:grpc++",
    ],
)
