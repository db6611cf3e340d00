load("//tools/build:package.bzl", "holdfast_package")

package(default_visibility = ["//visibility:public"])

holdfast_package(
    end_to_end = ["//tests/cluster:placement_commands_test"],
    test_deps = ["//queue"],
    unit = "cold",
    deps = [
        "//base:metrics_text",
        "//base:pure",
        "//proto/holdfast/placement/v1:placement",
        "//rpc",
        "//server/api",
        "//server/cluster/members",
        "//server/cluster/moves",
        "//server/cluster/placement",
        "//server/net",
        "@absl",
        "@protobuf",
    ],
)
