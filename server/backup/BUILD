load("//tools/build:fuzz.bzl", "holdfast_fuzz_test")
load("//tools/build:joined.bzl", "release_sources")

package(default_visibility = ["//visibility:public"])

release_sources()

cc_library(
    name = "backup_format",
    srcs = ["backup_format.cc"],
    hdrs = ["backup_format.h"],
    deps = [
        "//base:crc32c",
        "//base:errno_status",
        "//base:pure",
        "//base:status_macros",
        "//proto/holdfast/backup/v1:backup",
        "//queue",
        "@absl//:status",
        "@absl//:strings",
    ],
)

cc_library(
    name = "shard_decoder",
    srcs = [
        "shard_audit.cc",
        "shard_decoder.cc",
    ],
    hdrs = [
        "backup_visitor.h",
        "shard_audit.h",
        "shard_decoder.h",
    ],
    deps = [
        ":backup_format",
        "//base:pure",
        "//base:status_macros",
        "//proto/holdfast/backup/v1:backup",
        "//queue",
        "//server/codec:payload_codec",
        "//server/codec:row_codec",
        "//server/shard/snapshot:chunk_codec",
        "//storage:state_store",
        "@absl//:status",
        "@absl//:strings",
    ],
)

cc_library(
    name = "backup_reader",
    srcs = ["backup_reader.cc"],
    hdrs = ["backup_reader.h"],
    deps = [
        ":backup_format",
        ":shard_decoder",
        "//base:errno_status",
        "//base:status_macros",
        "//proto/holdfast/backup/v1:backup",
        "@absl//:status",
        "@absl//:strings",
    ],
)

cc_library(
    name = "backup_writer",
    srcs = ["backup_writer.cc"],
    hdrs = ["backup_writer.h"],
    deps = [
        ":backup_format",
        "//base:errno_status",
        "//base:pure",
        "//base:status_macros",
        "//proto/holdfast/backup/v1:backup",
        "//server/data_dir:private_files",
        "//storage:posix_file_system",
        "@absl//:status",
        "@absl//:strings",
    ],
)

cc_library(
    name = "state_restorer",
    srcs = ["state_restorer.cc"],
    hdrs = ["state_restorer.h"],
    deps = [
        ":shard_decoder",
        "//base:pure",
        "//base:status_macros",
        "//queue",
        "//server/codec:row_codec",
        "//server/shard/overlay:cold_reader",
        "//storage:state_store",
        "@absl//:status",
        "@absl//:strings",
    ],
)

cc_library(
    name = "restore_node",
    srcs = ["restore_node.cc"],
    hdrs = ["restore_node.h"],
    deps = [
        ":backup_reader",
        ":state_restorer",
        "//base:errno_status",
        "//base:pure",
        "//base:status_macros",
        "//proto/holdfast/backup/v1:backup",
        "//replication/node:group",
        "//replication/raft",
        "//server/data_dir",
        "//server/data_dir:private_files",
        "//server/data_dir:restoring",
        "//server/data_dir:saved_clock",
        "//storage:posix_file_system",
        "//storage/log:segment_log_store",
        "//storage/rocksdb:rocksdb_state_store",
        "@absl//:status",
        "@absl//:strings",
    ],
)

cc_library(
    name = "backup_sessions",
    srcs = ["backup_sessions.cc"],
    hdrs = ["backup_sessions.h"],
    deps = [
        ":backup_format",
        "//base:executor",
        "//base:pure",
        "//base:status_macros",
        "//proto/holdfast/backup/v1:backup",
        "//server/codec:row_codec",
        "//server/shard/overlay:cold_reader",
        "//server/shard/snapshot:snapshot_pins",
        "//storage:state_store",
        "@absl//:base",
        "@absl//:status",
        "@absl//:strings",
        "@absl//:synchronization",
        "@spdlog",
    ],
)

cc_library(
    name = "backup_service",
    srcs = ["backup_service.cc"],
    hdrs = ["backup_service.h"],
    deps = [
        ":backup_sessions",
        "//base:disk_space",
        "//base:version",
        "//proto/holdfast/backup/v1:backup",
        "//server/answer:failure",
        "//rpc",
        "//server/cluster:disk_reserve",
        "//server/cluster:membership",
        "//server/net:event_loop",
        "//server/node:node_engine",
        "//storage:state_store",
        "@absl//:status",
    ],
)

cc_test(
    name = "backup_sessions_test",
    size = "small",
    srcs = ["backup_sessions_test.cc"],
    deps = [
        ":backup_sessions",
        "//base:status_macros",
        "//base/testing:simulated_executor",
        "//server/shard/snapshot:sample_shard",
        "//storage/memory_state:memory_state_store",
        "@gtest//:gtest_main",
    ],
)

cc_test(
    name = "state_restorer_test",
    size = "small",
    srcs = ["state_restorer_test.cc"],
    deps = [
        ":shard_decoder",
        ":state_restorer",
        "//base:status_macros",
        "//server/codec:row_codec",
        "//server/shard/snapshot:sample_shard",
        "//server/shard/snapshot:snapshot_pins",
        "//storage/memory_state:memory_state_store",
        "@gtest//:gtest_main",
    ],
)

holdfast_fuzz_test(
    name = "backup_reader_fuzz",
    srcs = ["backup_reader_fuzz.cc"],
    corpus = "testdata/corpus",
    deps = [
        ":backup_format",
        ":backup_reader",
        "//base:crc32c",
        "//base:pure",
    ],
)

exports_files(["testdata/corpus/format1.hfb"])
