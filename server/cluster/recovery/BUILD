load("//tools/build:package.bzl", "holdfast_package")

package(default_visibility = ["//visibility:public"])

holdfast_package(
    end_to_end = ["//tests/backup:recovery_guard_test"],
    unit = "cold",
    deps = [
        "//base",
        "//base:grpc",
        "//base:monotonic_time",
        "//base:pure",
        "//proto/holdfast/peer/v1:peer",
        "//replication/raft",
        "//rpc",
        "//server/cluster/data_dir",
        "//server/cluster/members",
        "//server/cluster/peers",
        "//server/cluster/placement",
        "@absl",
        "@grpc//:grpc++",
        "@nlohmann_json//:json",
    ],
)
