load("//tools/build:package.bzl", "holdfast_library", "holdfast_package")

package(default_visibility = ["//visibility:public"])

holdfast_package(
    end_to_end = ["//tests/data:recorded_test"],
    exclude = ["private_files.*"],
    test_options = {
        "data_dir_test": {
            "data": [
                "testdata/identity_v1.json",
                "testdata/identity_v3.json",
            ],
        },
    },
    unit = "daemon",
    deps = [
        ":private_files",
        "//base",
        "//base:pure",
        "//queue",
        "//replication/node",
        "@absl",
        "@nlohmann_json//:json",
        "@spdlog",
        "@xxhash",
    ],
)

# Separate, so that //server/net does not depend on replication.
holdfast_library(
    name = "private_files",
    srcs = ["private_files.cc"],
    hdrs = ["private_files.h"],
    unit = "daemon",
    deps = [
        "//base",
        "@absl",
    ],
)
