load("//tools/build:package.bzl", "holdfast_package")

package(default_visibility = ["//visibility:public"])

holdfast_package(
    end_to_end = ["//tests/backup:queues_test"],
    unit = "cold",
    deps = [
        "//base",
        "//base:grpc",
        "//base:monotonic_time",
        "//base:pure",
        "//base/warnings",
        "//cli",
        "//client",
        "//proto/google/rpc",
        "//proto/holdfast/backup/v1:backup",
        "//proto/holdfast/push/v1:push",
        "//proto/holdfast/schedule/v1:schedule",
        "//proto/holdfast/v1",
        "//queue",
        "//server/api",
        "//server/cluster/placement",
        "//server/config",
        "//server/engine/codec",
        "//server/services/backup",
        "//server/services/outbox",
        "//server/services/push/rpc",
        "@absl",
        "@cli11",
        "@nlohmann_json//:json",
    ],
)
