load("//tools/build:package.bzl", "holdfast_package")

package(
    default_testonly = True,
    default_visibility = ["//visibility:private"],
)

holdfast_package(
    name = "library",
    optimize = True,
    optimize_tests = True,
    test_options = {
        "search_test": {"size": "medium"},
    },
    deps = [
        "//base:pure",
        "//replication/raft",
        "@absl",
    ],
)

cc_binary(
    name = "search",
    srcs = ["search_main.cc"],
    deps = [
        ":library",
        "//base/testing:choose_mutant",
        "@cli11",
    ],
)
