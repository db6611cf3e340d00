load("//tools/build:package.bzl", "holdfast_library", "holdfast_package")

package(default_visibility = ["//visibility:public"])

holdfast_package(
    end_to_end = ["//tests/api/contract:one_node_test"],
    exclude = [
        "hand_out.cc",
        "hand_out.h",
        "queries/*_query.cc",
    ],
    folders = ["queries"],
    test_deps = [":hand_out"],
    unit = "machine",
    deps = [
        "//base",
        "//base:logging",
        "//base:pure",
        "//base/warnings",
        "//queue",
        "//server/engine/codec",
        "@absl",
    ],
)

# A query's read uses the shard, which calls it. So these sources are part of the shard's library.
filegroup(
    name = "query_sources",
    srcs = glob(["queries/*_query.cc"]),
)

# Separate, so that only the packages that hand out jobs depend on it.
holdfast_library(
    name = "hand_out",
    srcs = ["hand_out.cc"],
    hdrs = ["hand_out.h"],
    unit = "shard",
    deps = [
        ":engine",
        "//base:pure",
        "//queue",
        "@absl",
    ],
)
