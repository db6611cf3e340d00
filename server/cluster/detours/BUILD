load("//tools/build:fuzz.bzl", "holdfast_fuzz_test")
load("//tools/build:package.bzl", "holdfast_package")

package(default_visibility = ["//visibility:public"])

holdfast_package(
    end_to_end = ["//tests/cluster:lasting_faults_test"],
    unit = "cluster",
    deps = [
        "//base",
        "//base:pure",
        "//replication/raft",
        "//replication/transport",
        "//server/cluster/members",
        "//server/engine/routing/forward",
        "@absl",
    ],
)

holdfast_fuzz_test(
    name = "detour_codec_fuzz",
    srcs = ["detour_codec_fuzz.cc"],
    corpus = "testdata/corpus",
    deps = [
        ":detours",
        "//base:pure",
    ],
)
