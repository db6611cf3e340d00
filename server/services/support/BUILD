load("//tools/build:package.bzl", "holdfast_package")

package(default_visibility = ["//visibility:public"])

holdfast_package(
    end_to_end = [
        "//tests/api/support:bundle_test",
        "//tests/api/support:settings_test",
    ],
    private = [
        "member_calls.h",
        "own_diagnostics.h",
    ],
    unit = "cold",
    deps = [
        "//base",
        "//base:grpc",
        "//base:logging",
        "//base:monotonic_time",
        "//base:pure",
        "//proto/holdfast/manage/v1:manage",
        "//proto/holdfast/placement/v1:placement",
        "//proto/holdfast/v1",
        "//rpc",
        "//server/api",
        "//server/auth",
        "//server/cluster/members",
        "//server/cluster/peers",
        "//server/config",
        "//server/config:settings",
        "//server/services/calls",
        "@absl",
        "@grpc//:grpc++",
        "@nlohmann_json//:json",
        "@protobuf",
    ],
)
