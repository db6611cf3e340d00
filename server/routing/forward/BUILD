load("//tools/build:fuzz.bzl", "holdfast_fuzz_test")
load("//tools/build:package.bzl", "holdfast_package")

# Commands on their way between nodes (README.md).
package(default_visibility = ["//visibility:public"])

holdfast_package(
    end_to_end = ["//tests/integration:cluster_requests_test"],
    test_deps = ["//server/codec:test_support"],
    unit = "shard",
    deps = [
        "//base",
        "//base:pure",
        "//queue",
        "//server/codec",
        "//server/engine",
        "//server/shard",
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
        "//server/codec",
    ],
)
