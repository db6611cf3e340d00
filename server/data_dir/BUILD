load("//tools/build:joined.bzl", "release_sources")

package(default_visibility = ["//visibility:public"])

release_sources()

cc_library(
    name = "private_files",
    srcs = ["private_files.cc"],
    hdrs = ["private_files.h"],
    deps = [
        "//base:errno_status",
        "@absl//:status",
        "@absl//:strings",
    ],
)

cc_test(
    name = "private_files_test",
    size = "small",
    srcs = ["private_files_test.cc"],
    deps = [
        ":data_dir",
        ":private_files",
        "@gtest//:gtest_main",
    ],
)

cc_library(
    name = "restoring",
    hdrs = ["restoring.h"],
)

cc_library(
    name = "data_dir",
    srcs = ["data_dir.cc"],
    hdrs = ["data_dir.h"],
    deps = [
        ":private_files",
        ":restoring",
        "//base:errno_status",
        "//base:pure",
        "//base:status_macros",
        "//queue",
        "@absl//:base",
        "@absl//:status",
        "@absl//:strings",
        "@absl//:synchronization",
        "@absl//:time",
        "@nlohmann_json//:json",
        "@spdlog",
        "@xxhash",
    ],
)

cc_test(
    name = "data_dir_test",
    size = "small",
    srcs = ["data_dir_test.cc"],
    data = [
        "testdata/identity_v1.json",
        "testdata/identity_v3.json",
    ],
    deps = [
        ":data_dir",
        "//base:pure",
        "@gtest//:gtest_main",
    ],
)

cc_library(
    name = "saved_clock",
    srcs = ["saved_clock.cc"],
    hdrs = ["saved_clock.h"],
    deps = [
        "//base:crc32c",
        "//base:pure",
        "//replication/node:group",
        "@absl//:status",
        "@absl//:strings",
        "@nlohmann_json//:json",
    ],
)
