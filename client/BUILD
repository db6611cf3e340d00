load("//tools/build:package.bzl", "holdfast_package")

package(default_visibility = ["//visibility:public"])

holdfast_package(
    end_to_end = ["//tests/cluster:client_worker_test"],
    test_deps = [
        "//base/testing",
        "//base/testing:wall_clock",
        "//client/testing",
    ],
    unit = "daemon",
    deps = [
        "//base",
        "//base:grpc",
        "//base:monotonic_time",
        "//base:pure",
        "//base/warnings",
        "//proto/google/rpc",
        "//proto/holdfast/v1",
        "@absl",
        "@grpc//:grpc++",
        "@protobuf",
    ],
)

# Other projects depend on these names.
[alias(
    name = name,
    actual = ":client",
) for name in [
    "channel",
    "credentials",
    "duration",
    "endpoint_list",
    "status",
    "worker",
]]

exports_files([
    "go/go.mod",
    "java/pom.xml",
])
