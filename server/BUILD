load("//tools/build:joined.bzl", "joined_sources")

package(default_visibility = ["//visibility:public"])

joined_sources(
    name = "joined",
    deps = [
        "//proto/google/rpc",
        "//proto/holdfast/backup/v1:backup",
        "//proto/holdfast/peer/v1:peer",
        "//proto/holdfast/v1",
        "@absl//:base",
        "@absl//:containers",
        "@absl//:functional",
        "@absl//:hash",
        "@absl//:status",
        "@absl//:strings",
        "@absl//:synchronization",
        "@absl//:time",
        "@absl//:types",
        "@boost//:beast",
        "@cli11",
        "@grpc//:grpc++",
        "@grpc//:reflection",
        "@nlohmann_json//:json",
        "@protobuf",
        "@rocksdb",
        "@spdlog",
        "@xxhash",
    ],
    # The linker keeps the first copy of a template, so the "startup" groups, which .bazelrc
    # optimizes less, come last.
    groups = {
        "engine": [
            "queue",
            "server/codec",
            "server/engine",
            "server/shard",
            "server/shard/overlay",
            "server/shard/snapshot",
            "server/routing",
            "server/routing/forward",
            "server/node",
            "server/net",
            "server/frontend/beanstalk",
            "replication",
            "replication/raft",
            "replication/node",
            "base",
            "storage",
            "storage/log",
            "storage/memory_log",
            "storage/memory_state",
            "storage/rocksdb",
        ],
        "rpc": [
            "server/answer",
            "server/frontend/grpc",
            "server/frontend/http",
            "server/metrics",
            "replication/transport",
            "server/cluster",
            "server/backup",
            "client",
            "client/bench",
            "client/binlog",
        ],
        "startup_cli": [
            "client/cli",
            "server/backup/cli",
            "server/config",
        ],
        "startup_daemon": [
            "server/daemon",
            "server/data_dir",
        ],
    },
)

cc_binary(
    name = "holdfast",
    srcs = ["main.cc"] + select({
        "//tools/build:joined": [":joined"],
        "//conditions:default": [],
    }),
    # Joined sources are included, so gcc takes them for headers.
    copts = [
        "-Wno-maybe-uninitialized",
        "-Wno-subobject-linkage",
    ],
    deps = select({
        "//tools/build:joined": [":joined_headers"],
        "//conditions:default": [
            "//client/cli",
            "//server/backup/cli:backup_commands",
            "//server/config:dropin_config",
            "//server/config:recover_config",
            "//server/config:serve_config",
            "//server/daemon:dropin",
            "//server/daemon:recover",
            "//server/daemon:serve",
            "@absl//:synchronization",
        ],
    }),
)
