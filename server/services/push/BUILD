load("//tools/build:package.bzl", "holdfast_package")

package(default_visibility = ["//visibility:public"])

# The simulator runs this package, so it must not depend on gRPC.
holdfast_package(
    test_deps = ["//server/engine/routing/testing"],
    unit = "services",
    deps = [
        "//base",
        "//base:pure",
        "//queue",
        "//server/engine",
        "//server/engine:hand_out",
        "//server/engine/codec",
        "//server/engine/shard",
        "//server/net/http_client:values",
        "@absl",
    ],
)
