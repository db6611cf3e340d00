load("//tools/build:fuzz.bzl", "holdfast_fuzz_test")
load("//tools/build:package.bzl", "holdfast_library", "holdfast_package")

package(default_visibility = ["//visibility:public"])

holdfast_package(
    end_to_end = ["//tests/backup:files_test"],
    exclude = ["sample_shard.*"],
    optimize = True,
    test_deps = [
        ":test_support",
        "//storage/faulty",
        "//storage/memory_state",
        "//storage/rocksdb",
        "//storage/rocksdb:test_support",
    ],
    test_options = {
        "chunk_codec_test": {"data": ["testdata/golden_v1.txt"]},
    },
    unit = "shard",
    deps = [
        "//base",
        "//base:pure",
        "//server/codec",
        "//server/shard/overlay",
        "//storage",
        "@absl",
        "@xxhash",
    ],
)

holdfast_library(
    name = "test_support",
    srcs = ["sample_shard.cc"],
    hdrs = ["sample_shard.h"],
    optimize = True,
    deps = [
        "//base:pure",
        "//queue",
        "//server/codec",
        "//server/shard/overlay",
        "//storage",
        "@absl",
    ],
)

holdfast_fuzz_test(
    name = "chunk_codec_fuzz",
    srcs = ["chunk_codec_fuzz.cc"],
    corpus = "testdata/corpus/chunk",
    deps = [
        ":snapshot",
        "//base",
        "//base:pure",
        "//storage/memory_state",
    ],
)

cc_binary(
    name = "snapshot_bench",
    testonly = True,
    srcs = ["snapshot_bench.cc"],
    tags = ["manual"],
    deps = [
        ":snapshot",
        ":test_support",
        "//base:pure",
        "//server/shard/overlay",
        "//storage/rocksdb",
    ],
)
