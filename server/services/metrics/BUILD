load("//tools/build:package.bzl", "holdfast_package")

package(default_visibility = ["//visibility:public"])

holdfast_package(
    end_to_end = ["//tests/api/http:metrics_test"],
    unit = "api",
    deps = [
        "//base",
        "//base:logging",
        "//base:metrics_text",
        "//base:monotonic_time",
        "//base:pure",
        "//proto/holdfast/v1",
        "//queue",
        "//replication/node",
        "//replication/raft",
        "//server/api",
        "//server/cluster/data_dir",
        "//server/cluster/members",
        "//server/cluster/placement",
        "//server/cluster/status",
        "//server/engine",
        "//server/engine/node",
        "//server/engine/routing",
        "//server/net",
        "//server/services/push",
        "//server/services/why",
        "//storage",
        "@absl",
    ],
)
