load("//tools/build:fuzz.bzl", "holdfast_fuzz_test")
load("//tools/build:package.bzl", "holdfast_package")

package(default_visibility = ["//visibility:public"])

holdfast_package(
    end_to_end = ["//tests/cluster:members_test"],
    test_deps = [
        "//storage/faulty",
        "//storage/memory_log",
    ],
    unit = "cluster",
    deps = [
        "//base",
        "//base:pure",
        "//queue",
        "//replication/node",
        "//replication/raft",
        "//replication/transport",
        "//server/cluster/data_dir",
        "//server/config",
        "//server/engine/codec",
        "//server/engine/node",
        "//server/engine/shard/overlay",
        "//storage",
        "@absl",
        "@nlohmann_json//:json",
    ],
)

holdfast_fuzz_test(
    name = "members_codec_fuzz",
    srcs = ["members_codec_fuzz.cc"],
    corpus = "testdata/members_corpus",
    deps = [
        ":members",
        "//base:pure",
    ],
)
