load("//tools/build:fuzz.bzl", "holdfast_fuzz_test")
load("//tools/build:package.bzl", "holdfast_package")

package(default_visibility = ["//visibility:public"])

holdfast_package(
    test_deps = [
        "//base/testing",
        "//server/engine/routing/testing",
    ],
    unit = "cluster",
    deps = [
        "//base",
        "//base:pure",
        "//queue",
        "//replication/node",
        "//replication/raft",
        "//server/cluster/ailments",
        "//server/cluster/members",
        "//server/cluster/placement",
        "//server/engine",
        "//server/engine/codec",
        "//server/engine/routing",
        "//server/engine/routing/forward",
        "//server/engine/shard",
        "@absl",
    ],
)

holdfast_fuzz_test(
    name = "ping_codec_fuzz",
    srcs = ["ping_codec_fuzz.cc"],
    corpus = "testdata/ping_corpus",
    deps = [
        ":moves",
        "//base:pure",
    ],
)
