load("//tools/build:package.bzl", "holdfast_package")

package(default_visibility = ["//visibility:public"])

holdfast_package(
    end_to_end = [
        "//tests/api/support:bundle_test",
        "//tests/api/support:settings_test",
    ],
    private = [
        "bundle_collector.h",
        "tar_writer.h",
    ],
    unit = "cold",
    deps = [
        "//base",
        "//base:grpc",
        "//base:monotonic_time",
        "//base:pure",
        "//cli",
        "//client",
        "//proto/holdfast/manage/v1:manage",
        "//proto/holdfast/placement/v1:placement",
        "//proto/holdfast/v1",
        "//server/config",
        "//server/config:settings",
        "//server/services/support",
        "@absl",
        "@archive",
        "@grpc//:grpc++",
        "@nlohmann_json//:json",
    ],
)
