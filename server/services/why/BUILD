load("//tools/build:package.bzl", "holdfast_package")

package(default_visibility = ["//visibility:public"])

# The simulator runs this package, so it must not depend on gRPC.
holdfast_package(
    private = [
        "child_causes.h",
        "repeat_causes.h",
        "wait_remedies.h",
    ],
    test_deps = ["//server/engine/testing:fake_engine"],
    unit = "cluster",
    deps = [
        "//base",
        "//base:pure",
        "//queue",
        "//server/engine",
        "//server/engine/codec",
        "@absl",
    ],
)
