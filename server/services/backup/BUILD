load("//tools/build:fuzz.bzl", "holdfast_fuzz_test")
load("//tools/build:package.bzl", "holdfast_package")

package(default_visibility = ["//visibility:public"])

holdfast_package(
    end_to_end = ["//tests/backup:files_test"],
    test_deps = [
        "//base/testing",
        "//server/engine/testing:sample_shard",
        "//storage/memory_state",
    ],
    unit = "cold",
    deps = [
        "//base",
        "//base:private_files",
        "//base:pure",
        "//proto/holdfast/backup/v1:backup",
        "//queue",
        "//replication/node",
        "//replication/raft",
        "//rpc",
        "//server/api",
        "//server/cluster/data_dir",
        "//server/cluster/members",
        "//server/engine/codec",
        "//server/engine/node",
        "//server/engine/shard/overlay",
        "//server/engine/shard/snapshot",
        "//server/net",
        "//storage",
        "//storage/log",
        "//storage/rocksdb",
        "@absl",
        "@spdlog",
    ],
)

holdfast_fuzz_test(
    name = "backup_reader_fuzz",
    srcs = ["backup_reader_fuzz.cc"],
    corpus = "testdata/corpus",
    deps = [
        ":backup",
        "//base",
        "//base:pure",
    ],
)

exports_files(["testdata/corpus/format1.hfb"])
