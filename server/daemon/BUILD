load("//tools/build:joined.bzl", "release_sources")

package(default_visibility = ["//visibility:public"])

release_sources()

cc_library(
    name = "serve_signals",
    srcs = ["serve_signals.cc"],
    hdrs = ["serve_signals.h"],
    deps = [
        "//base:pure",
        "@absl//:base",
        "@absl//:status",
        "@absl//:synchronization",
        "@absl//:time",
        "@spdlog",
    ],
)

cc_test(
    name = "serve_signals_test",
    size = "small",
    srcs = ["serve_signals_test.cc"],
    deps = [
        ":serve_signals",
        "@absl//:status",
        "@absl//:synchronization",
        "@absl//:time",
        "@gtest//:gtest_main",
    ],
)

cc_library(
    name = "clock_keeper",
    srcs = [
        "clock_keeper.cc",
    ],
    hdrs = [
        "clock_keeper.h",
    ],
    deps = [
        "//base:crc32c",
        "//base:pure",
        "//replication/node:group",
        "//server/cluster:clock_offset",
        "//server/data_dir",
        "//server/data_dir:saved_clock",
        "//server/node:system_clocks",
        "@absl//:status",
        "@absl//:strings",
        "@nlohmann_json//:json",
        "@spdlog",
    ],
)

cc_test(
    name = "clock_keeper_test",
    size = "small",
    srcs = ["clock_keeper_test.cc"],
    deps = [
        ":clock_keeper",
        "//base:pure",
        "//replication/node:group",
        "//server/data_dir",
        "//server/data_dir:saved_clock",
        "@gtest//:gtest_main",
    ],
)

cc_library(
    name = "serve",
    srcs = [
        "serve.cc",
        "serve_data.cc",
        "serve_http.cc",
        "serve_notify.cc",
        "serve_ports.cc",
        "serve_security.cc",
        "serve_stop.cc",
    ],
    hdrs = [
        "serve.h",
        "serve_data.h",
        "serve_http.h",
        "serve_node.h",
        "serve_notify.h",
        "serve_ports.h",
        "serve_security.h",
        "serve_stop.h",
    ],
    deps = [
        ":clock_keeper",
        ":memory_trimmer",
        ":serve_signals",
        ":stop_limit",
        "//base:disk_full",
        "//base:disk_space",
        "//base:executor",
        "//base:monotonic_time",
        "//base:pure",
        "//base:spare_poller",
        "//base:status_macros",
        "//base:text",
        "//base:version",
        "//console",
        "//proto/holdfast/peer/v1:peer",
        "//replication/node:group",
        "//server/auth",
        "//server/backup:backup_service",
        "//server/cluster:admin",
        "//server/cluster:bootstrap",
        "//server/cluster:cluster_node",
        "//server/cluster:disk_copy",
        "//server/cluster:disk_reserve",
        "//server/cluster:dns_resolver",
        "//server/cluster:join",
        "//server/cluster:known_members",
        "//server/cluster:member_change",
        "//server/cluster:members_codec",
        "//server/cluster:membership",
        "//server/cluster:missing_disk",
        "//server/cluster:status",
        "//server/codec:payload_codec",
        "//server/config:address",
        "//server/config:logging",
        "//server/config:serve_config",
        "//server/data_dir",
        "//server/frontend/beanstalk:beanstalk_server",
        "//server/frontend/grpc:grpc_server",
        "//server/frontend/http:http_auth",
        "//server/frontend/http:http_server",
        "//server/frontend/http:json_api",
        "//server/frontend/http:json_mapping",
        "//server/manage:manager",
        "//server/manage:worker_registry",
        "//server/metrics:collector",
        "//server/metrics:meters",
        "//server/net",
        "//server/node:node_engine",
        "//server/schedule:recurring_jobs",
        "//server/shard",
        "//server/tls:node_tls",
        "//storage:posix_file_system",
        "//storage/log:segment_log_store",
        "//storage/rocksdb:rocksdb_state_store",
        "@absl//:status",
        "@absl//:strings",
        "@absl//:time",
        "@nlohmann_json//:json",
        "@spdlog",
    ],
)

cc_library(
    name = "stop_limit",
    srcs = ["stop_limit.cc"],
    hdrs = ["stop_limit.h"],
    deps = [
        "@absl//:synchronization",
        "@absl//:time",
        "@spdlog",
    ],
)

cc_test(
    name = "stop_limit_test",
    size = "small",
    srcs = ["stop_limit_test.cc"],
    deps = [
        ":stop_limit",
        "@absl//:synchronization",
        "@absl//:time",
        "@gtest//:gtest_main",
    ],
)

cc_library(
    name = "binlog_takeover",
    srcs = ["binlog_takeover.cc"],
    hdrs = ["binlog_takeover.h"],
    deps = [
        "//base:errno_status",
        "//base:status_macros",
        "//client/binlog",
        "//queue",
        "//server/codec:command_codec",
        "//server/codec:payload_codec",
        "//server/engine:engine_interface",
        "//storage:posix_file_system",
        "@absl//:base",
        "@absl//:status",
        "@absl//:strings",
        "@absl//:synchronization",
        "@absl//:time",
        "@spdlog",
    ],
)

cc_test(
    name = "binlog_takeover_test",
    size = "small",
    srcs = ["binlog_takeover_test.cc"],
    deps = [
        ":binlog_takeover",
        "//client/binlog",
        "@absl//:status",
        "@gtest//:gtest_main",
    ],
)

cc_library(
    name = "memory_trimmer",
    srcs = ["memory_trimmer.cc"],
    hdrs = ["memory_trimmer.h"],
    deps = [
        "@absl//:synchronization",
        "@absl//:time",
    ],
)

cc_library(
    name = "dropin",
    srcs = ["dropin.cc"],
    hdrs = ["dropin.h"],
    deps = [
        ":binlog_takeover",
        ":clock_keeper",
        ":memory_trimmer",
        ":stop_limit",
        "//base:errno_status",
        "//base:pure",
        "//base:status_macros",
        "//base:version",
        "//replication/node:group",
        "//replication/node:log_writer",
        "//server/codec:entry_codec",
        "//server/codec:payload_codec",
        "//server/config:dropin_config",
        "//server/config:log_format",
        "//server/data_dir",
        "//server/frontend/beanstalk:beanstalk_server",
        "//server/net",
        "//server/node:node_engine",
        "//storage:posix_file_system",
        "//storage/log:segment_log_store",
        "//storage/memory_log:memory_log_store",
        "//storage/memory_state:memory_state_store",
        "//storage/rocksdb:rocksdb_state_store",
        "@absl//:status",
        "@absl//:strings",
        "@absl//:time",
        "@spdlog",
    ],
)

cc_library(
    name = "recover",
    srcs = ["recover.cc"],
    hdrs = ["recover.h"],
    deps = [
        ":clock_keeper",
        "//base:pure",
        "//base:status_macros",
        "//base:text",
        "//replication/node:group",
        "//replication/raft:types",
        "//server/cluster:known_members",
        "//server/cluster:members_codec",
        "//server/cluster:membership",
        "//server/cluster:recovery",
        "//server/config:recover_config",
        "//server/data_dir",
        "//server/node:node_engine",
        "//storage:posix_file_system",
        "//storage/log:segment_log_store",
        "//storage/rocksdb:rocksdb_state_store",
        "@absl//:status",
        "@absl//:strings",
        "@absl//:time",
        "@nlohmann_json//:json",
    ],
)
