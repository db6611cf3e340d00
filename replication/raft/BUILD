load("//tools/build:package.bzl", "holdfast_package")

package(default_visibility = ["//visibility:public"])

holdfast_package(
    end_to_end = [
        "//replication/raft/testing:script_test",
        "//tests/sim/search:search_test",
    ],
    private = [
        "consensus.h",
        "core_impl.h",
        "election.h",
        "election_timer.h",
        "follower.h",
        "inflights.h",
        "leadership.h",
        "membership.h",
        "peer.h",
        "pending_messages.h",
        "quorum.h",
        "raft_log.h",
        "read_queue.h",
        "read_requests.h",
        "ready_maker.h",
        "replica_state.h",
        "replication.h",
        "ring.h",
        "snapshot.h",
        "tracker.h",
        "unstable_log.h",
    ],
    test_deps = ["//replication/raft/testing"],
    unit = "machine",
    deps = ["//base:pure"],
)

# The scripts of the runner.
filegroup(
    name = "testdata",
    srcs = glob(["testdata/*.txt"]),
    visibility = [
        "//replication/raft/testing:__pkg__",
        "//tests/sim:__pkg__",
    ],
)

alias(
    name = "script_runner",
    testonly = True,
    actual = "//replication/raft/testing:script_runner",
)

cc_binary(
    name = "core_bench",
    testonly = True,
    srcs = ["core_bench.cc"],
    tags = ["manual"],
    deps = [
        ":raft",
        "//base:pure",
        "@benchmark",
        "@benchmark//:benchmark_main",
    ],
)
