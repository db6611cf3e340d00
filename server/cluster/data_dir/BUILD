load("//tools/build:fuzz.bzl", "holdfast_fuzz_test")
load("//tools/build:package.bzl", "holdfast_package")

package(default_visibility = ["//visibility:public"])

holdfast_package(
    end_to_end = ["//tests/data:recorded_test"],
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
        "//base",
        "//base:private_files",
        "//base:pure",
        "//proto/holdfast/v1",
        "//queue",
        "//replication/node",
        "//server/config",
        "@absl",
        "@nlohmann_json//:json",
        "@spdlog",
        "@xxhash",
    ],
)

holdfast_fuzz_test(
    name = "security_record_fuzz",
    srcs = ["security_record_fuzz.cc"],
    corpus = "testdata/security_corpus",
    deps = [
        ":data_dir",
        "//base:pure",
    ],
)
