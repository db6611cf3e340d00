load("//tools/build:fuzz.bzl", "holdfast_fuzz_test")
load("//tools/build:package.bzl", "holdfast_package")

package(default_visibility = ["//visibility:public"])

holdfast_package(
    end_to_end = ["//tests/api/contract:one_node_test"],
    exclude = ["outcome_table_print.cc"],
    test_deps = ["//proto/holdfast/v1"],
    test_options = {
        "outcome_table_test": {
            "data": [
                "//docs:errors-and-limits.md",
                "//proto/holdfast/v1:error_reason.proto",
            ],
        },
    },
    unit = "api",
    deps = [
        "//base",
        "//base:pure",
        "//base/warnings",
        "//proto/google/rpc",
        "//proto/holdfast/v1",
        "//queue",
        "//rpc",
        "//server/engine",
        "//server/engine/codec",
        "@absl",
        "@grpc//:grpc++",
        "@protobuf",
        "@xxhash",
    ],
)

cc_binary(
    name = "outcome_table_print",
    srcs = ["outcome_table_print.cc"],
    deps = [":api"],
)

holdfast_fuzz_test(
    name = "message_scan_fuzz",
    srcs = ["message_scan_fuzz.cc"],
    corpus = "testdata/corpus",
    deps = [
        "//base:pure",
        "//proto/holdfast/v1",
        "//rpc",
        "@protobuf",
    ],
)
