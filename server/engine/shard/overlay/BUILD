load("//tools/build:package.bzl", "holdfast_package")

package(default_visibility = ["//visibility:public"])

holdfast_package(
    end_to_end = ["//tests/data:recorded_test"],
    optimize_tests = True,
    test_deps = ["//storage/memory_state"],
    unit = "shard",
    deps = [
        "//base",
        "//base:pure",
        "//queue",
        "//server/engine/codec",
        "//storage",
        "@absl",
    ],
)

cc_binary(
    name = "overlay_bench",
    testonly = True,
    srcs = ["overlay_bench.cc"],
    tags = ["manual"],
    deps = [
        ":overlay",
        "//server/engine/codec",
        "@benchmark",
    ],
)
