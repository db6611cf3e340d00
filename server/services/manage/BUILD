load("//tools/build:fuzz.bzl", "holdfast_fuzz_test")
load("//tools/build:package.bzl", "holdfast_package")

package(default_visibility = ["//visibility:public"])

holdfast_package(
    end_to_end = [
        "//tests/api/manage:demand_test",
        "//tests/api/manage:inspect_test",
        "//tests/api/manage:moves_test",
        "//tests/api/manage:strict_moves_test",
        "//tests/api/manage:tasks_test",
        "//tests/api/manage:workflow_waits_test",
    ],
    private = [
        "cluster_workers.h",
        "copying_move.h",
        "move_calls.h",
        "node_queues.h",
        "outbox_move.h",
        "suspended_groups.h",
        "task_calls.h",
        "transit_calls.h",
        "why_call.h",
    ],
    test_deps = ["//server/engine/testing:fake_engine"],
    unit = "cluster",
    deps = [
        "//base",
        "//base:grpc",
        "//base:logging",
        "//base:monotonic_time",
        "//base:pure",
        "//proto/holdfast/manage/v1:manage",
        "//proto/holdfast/v1",
        "//queue",
        "//rpc",
        "//server/api",
        "//server/auth",
        "//server/cluster/members",
        "//server/cluster/peers",
        "//server/engine",
        "//server/engine/codec",
        "//server/engine/node",
        "//server/engine/routing",
        "//server/engine/shard",
        "//server/net",
        "//server/services/metrics",
        "//server/services/push",
        "//server/services/schedule:ticking",
        "//server/services/why",
        "@absl",
        "@grpc//:grpc++",
        "@protobuf",
        "@xxhash",
    ],
)

holdfast_fuzz_test(
    name = "filter_fuzz",
    srcs = ["filter_fuzz.cc"],
    corpus = "testdata/corpus",
    deps = [
        ":manage",
        "//base",
        "//base:monotonic_time",
        "//base:pure",
        "//proto/holdfast/manage/v1:manage",
        "//server/api",
        "@absl",
    ],
)
