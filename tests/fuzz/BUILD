load("//tools/build:fuzz.bzl", "holdfast_fuzz_test")
load("//tools/build:package.bzl", "holdfast_package")

package(
    default_testonly = True,
    default_visibility = ["//visibility:public"],
)

holdfast_package(
    name = "library",
    test_options = {
        "fuzz_run_test": {
            "size": "medium",
            "data": [
                "//proto/holdfast/basic/v1:basic_descriptor_set.pb",
                "//proto/holdfast/v1:v1_descriptor_set.pb",
                "//server:holdfast",
            ],
            "tags": ["no-tsan"],
        },
        "message_maker_test": {"data": ["//proto/holdfast/v1:v1_descriptor_set.pb"]},
    },
    deps = [
        "//base",
        "//base:pure",
        "//base/testing",
        "//tests/harness",
        "//tests/support",
        "@absl",
        "@grpc//:grpc++",
        "@protobuf",
    ],
)

cc_binary(
    name = "fuzz",
    srcs = ["fuzz_main.cc"],
    deps = [
        ":library",
        "//tests/support",
        "@absl",
        "@cli11",
    ],
)

holdfast_fuzz_test(
    name = "message_fuzz",
    srcs = ["message_fuzz.cc"],
    corpus = "testdata/corpus",
    deps = [
        "//base:pure",
        "//proto:methods",
        "//proto/holdfast/basic/v1:basic",
        "//proto/holdfast/v1",
        "//server/api",
        "//server/auth",
        "//server/engine",
        "//server/engine/codec",
        "//server/services/basic",
        "@absl",
    ],
)
