load("//tools/build:fuzz.bzl", "holdfast_fuzz_test")
load("//tools/build:package.bzl", "holdfast_package")

package(default_visibility = ["//visibility:public"])

holdfast_package(
    test_deps = ["//server/cluster/placement/testing"],
    unit = "cluster",
    deps = [
        "//base",
        "//base:pure",
        "//queue",
        "//replication/raft",
        "//server/cluster/members",
        "@absl",
    ],
)

holdfast_fuzz_test(
    name = "placement_codec_fuzz",
    srcs = ["placement_codec_fuzz.cc"],
    corpus = "testdata/placement_corpus",
    deps = [
        ":placement",
        "//base",
        "//base:pure",
    ],
)
