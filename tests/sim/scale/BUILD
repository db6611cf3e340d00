load("//tools/build:package.bzl", "holdfast_package")

package(
    default_testonly = True,
    default_visibility = ["//tests/sim:__subpackages__"],
)

holdfast_package(
    optimize = True,
    test_options = {"*": {"size": "medium"}},
    deps = [
        "//base",
        "//base:pure",
        "//proto/holdfast/v1",
        "//queue",
        "//replication/node",
        "//replication/node/testing",
        "//replication/raft",
        "//replication/raft/testing",
        "//replication/transport",
        "//server/cluster:leader_duties",
        "//server/cluster/members",
        "//server/cluster/moves",
        "//server/cluster/peers",
        "//server/cluster/placement",
        "//server/cluster/status",
        "//server/engine",
        "//server/engine/codec",
        "//server/engine/routing",
        "//server/engine/routing/forward",
        "//server/engine/shard",
        "//server/engine/shard/overlay",
        "//server/engine/shard/pacing",
        "//server/engine/shard/snapshot",
        "//server/services/outbox",
        "//storage",
        "//storage/memory_log",
        "//storage/memory_state",
        "//tests/sim:runs",
        "@absl",
    ],
)
