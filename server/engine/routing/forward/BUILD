load("//tools/build:fuzz.bzl", "holdfast_fuzz_test")
load("//tools/build:package.bzl", "holdfast_package")

# Commands on their way between nodes (FORMAT.md).
package(default_visibility = ["//visibility:public"])

holdfast_package(
    end_to_end = ["//tests/cluster:cluster_requests_test"],
    private = ["read_fields.h"],
    test_deps = ["//server/engine/testing:random_values"],
    unit = "shard",
    deps = [
        "//base",
        "//base:pure",
        "//queue",
        "//server/engine",
        "//server/engine:hand_out",
        "//server/engine/codec",
        "//server/engine/shard",
        "//server/engine/shard/pacing",
        "@absl",
    ],
)

holdfast_fuzz_test(
    name = "forward_codec_fuzz",
    srcs = ["forward_codec_fuzz.cc"],
    corpus = "testdata/corpus/forward",
    deps = [
        ":forward",
        "//base:pure",
        "//server/engine/codec",
    ],
)

holdfast_fuzz_test(
    name = "read_codec_fuzz",
    srcs = ["read_codec_fuzz.cc"],
    corpus = "testdata/corpus/read",
    deps = [
        ":forward",
        "//base:pure",
        "//server/engine",
        "//server/engine/shard",
        "@absl",
    ],
)
