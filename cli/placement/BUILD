load("//tools/build:package.bzl", "holdfast_package")

package(default_visibility = ["//visibility:public"])

holdfast_package(
    end_to_end = [
        "//tests/cluster:placement_commands_test",
        "//tests/cluster:switchover_commands_test",
        "//tests/cluster:switchover_test",
    ],
    test_options = {"spread_names_test": {"data": ["testdata/spread_names.golden"]}},
    unit = "cold",
    deps = [
        "//base",
        "//base:monotonic_time",
        "//base:pure",
        "//base/warnings",
        "//cli",
        "//cli:terminal",
        "//client",
        "//proto/holdfast/placement/v1:placement",
        "//proto/holdfast/v1",
        "//queue",
        "//server/cluster/status",
        "@absl",
        "@nlohmann_json//:json",
    ],
)
