load("//tools/build:package.bzl", "holdfast_package")

package(default_visibility = ["//visibility:public"])

holdfast_package(
    end_to_end = [
        "//tests/api/contract:one_node_test",
        "//tests/api/manage:inspect_test",
    ],
    test_deps = ["//server/engine/testing:fake_engine"],
    unit = "cluster",
    deps = [
        "//base",
        "//base:monotonic_time",
        "//base:pure",
        "//proto/holdfast/v1",
        "//queue",
        "//rpc",
        "//server/api",
        "//server/auth",
        "//server/engine",
        "//server/net",
        "//server/services/why",
        "@absl",
    ],
)
