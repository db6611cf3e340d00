load("//tools/build:fuzz.bzl", "holdfast_fuzz_test")
load("//tools/build:package.bzl", "holdfast_library", "holdfast_package")

package(default_visibility = ["//visibility:public"])

_CUT_SOURCES = [
    "backup_cut.cc",
    "cut_search.cc",
    "store_pin.cc",
]

_CUT_HEADERS = [
    "backup_cut.h",
    "cut_search.h",
    "store_pin.h",
    "stored_row.h",
]

holdfast_package(
    end_to_end = [
        "//tests/backup:encrypted_checks_test",
        "//tests/backup:files_test",
    ],
    exclude = _CUT_SOURCES + _CUT_HEADERS,
    test_deps = [
        "//base/testing",
        "//server/engine/testing:sample_shard",
        "//storage/faulty",
        "//storage/memory_log",
        "//storage/memory_state",
    ],
    test_options = {"backup_seal_test": {"data": [
        "testdata/corpus/format2.hfb",
        "testdata/format2.key",
    ]}},
    unit = "cold",
    deps = [
        ":backup_cut",
        "//base",
        "//base:grpc",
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
        "//server/cluster/peers",
        "//server/cluster/placement",
        "//server/config",
        "//server/engine",
        "//server/engine/codec",
        "//server/engine/node",
        "//server/engine/routing",
        "//server/engine/shard/overlay",
        "//server/engine/shard/snapshot",
        "//server/net",
        "//storage",
        "//storage/log",
        "//storage/rocksdb",
        "@absl",
        "@grpc//:grpc++",
        "@nlohmann_json//:json",
        "@openssl",
        "@spdlog",
        "@zlib",
    ],
)

# Separate, so that the simulator can run it without gRPC.
holdfast_library(
    name = "backup_cut",
    srcs = _CUT_SOURCES,
    hdrs = _CUT_HEADERS,
    unit = "cold",
    deps = [
        "//base",
        "//base:pure",
        "//queue",
        "//server/engine",
        "//server/engine/codec",
        "//server/engine/shard/overlay",
        "//storage",
        "@absl",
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

exports_files([
    "FORMAT.md",
    "testdata/corpus/format1.hfb",
    "testdata/corpus/format2.hfb",
    "testdata/format2.key",
])
