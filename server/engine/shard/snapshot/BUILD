load("//tools/build:fuzz.bzl", "holdfast_fuzz_test")
load("//tools/build:package.bzl", "holdfast_package")

package(default_visibility = ["//visibility:public"])

holdfast_package(
    end_to_end = ["//tests/backup:files_test"],
    optimize_tests = True,
    test_deps = [
        "//server/engine/testing:sample_shard",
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
        "//server/engine/codec",
        "//server/engine/shard/overlay",
        "//storage",
        "@absl",
        "@xxhash",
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
        "//base:pure",
        "//server/engine/shard/overlay",
        "//server/engine/testing:sample_shard",
        "//storage/rocksdb",
    ],
)
