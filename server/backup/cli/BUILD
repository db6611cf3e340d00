load("//tools/build:joined.bzl", "release_sources")

package(default_visibility = ["//visibility:public"])

release_sources()

cc_library(
    name = "backup_download",
    srcs = ["backup_download.cc"],
    hdrs = ["backup_download.h"],
    deps = [
        "//base:grpc_deadline",
        "//base:monotonic_time",
        "//base:pure",
        "//base:status_macros",
        "//client:channel",
        "//client:credentials",
        "//client:endpoint_list",
        "//client:status",
        "//proto/holdfast/backup/v1:backup",
        "//server/backup:backup_format",
        "//server/backup:backup_reader",
        "//server/backup:backup_writer",
        "//server/backup:shard_decoder",
        "@absl//:status",
        "@absl//:strings",
        "@absl//:synchronization",
        "@absl//:time",
    ],
)

cc_library(
    name = "backup_output",
    srcs = ["backup_output.cc"],
    hdrs = ["backup_output.h"],
    deps = [
        "//base:text",
        "//proto/holdfast/backup/v1:backup",
        "//queue",
        "//server/backup:shard_decoder",
        "@absl//:status",
        "@absl//:strings",
        "@absl//:time",
        "@nlohmann_json//:json",
    ],
)

cc_library(
    name = "queue_restorer",
    srcs = ["queue_restorer.cc"],
    hdrs = ["queue_restorer.h"],
    deps = [
        "//base:pure",
        "//base:status_macros",
        "//client",
        "//client:duration",
        "//client:status",
        "//queue",
        "//server/backup:shard_decoder",
        "//server/codec:payload_codec",
        "@absl//:status",
        "@absl//:strings",
        "@absl//:time",
    ],
)

cc_library(
    name = "backup_commands",
    srcs = ["backup_commands.cc"],
    hdrs = ["backup_commands.h"],
    deps = [
        ":backup_download",
        ":backup_output",
        ":queue_restorer",
        "//base:status_macros",
        "//base:text",
        "//client:endpoint_list",
        "//client/cli",
        "//client/cli:progress",
        "//server/backup:backup_reader",
        "//server/backup:backup_writer",
        "//server/backup:restore_node",
        "@absl//:status",
        "@absl//:strings",
        "@cli11",
        "@nlohmann_json//:json",
    ],
)
