load("//tools/build:package.bzl", "holdfast_library", "holdfast_package")

package(default_visibility = ["//visibility:public"])

DUTIES = [
    "cluster_assembly",
    "leader_duties",
    "leader_placement",
    "shard_mover",
]

# The simulator runs these.
holdfast_library(
    name = "leader_duties",
    srcs = [name + ".cc" for name in DUTIES],
    hdrs = [name + ".h" for name in DUTIES],
    unit = "cluster",
    deps = [
        "//base",
        "//base:pure",
        "//replication/node",
        "//replication/raft",
        "//replication/transport",
        "//server/cluster/detours",
        "//server/cluster/members",
        "//server/cluster/moves",
        "//server/cluster/peers",
        "//server/cluster/placement",
        "//server/cluster/status",
        "//server/engine/assembly",
        "//server/engine/routing",
        "//server/engine/routing/forward",
        "//server/engine/shard",
        "@absl",
    ],
)

holdfast_package(
    end_to_end = ["//tests/cluster/in_process:cluster_test"],
    exclude = [name + ending for name in DUTIES for ending in [".cc", ".h"]],
    unit = "cluster",
    deps = [
        ":leader_duties",
        "//base",
        "//base:grpc",
        "//base:logging",
        "//base:monotonic_time",
        "//base:pure",
        "//proto/holdfast/peer/v1:peer",
        "//proto/holdfast/v1",
        "//queue",
        "//replication/node",
        "//replication/raft",
        "//replication/transport",
        "//rpc",
        "//server/api",
        "//server/cluster/data_dir",
        "//server/cluster/detours",
        "//server/cluster/members",
        "//server/cluster/moves",
        "//server/cluster/peers",
        "//server/cluster/placement",
        "//server/cluster/status",
        "//server/config",
        "//server/engine",
        "//server/engine:hand_out",
        "//server/engine/assembly",
        "//server/engine/node",
        "//server/engine/routing",
        "//server/engine/routing/forward",
        "//server/engine/shard",
        "//server/net",
        "//server/net/dial",
        "@absl",
        "@grpc//:grpc++",
        "@protobuf",
    ],
)
