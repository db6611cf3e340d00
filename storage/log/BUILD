load("//tools/build:fuzz.bzl", "holdfast_fuzz_test")
load("//tools/build:package.bzl", "holdfast_package")

package(default_visibility = ["//visibility:public"])

holdfast_package(
    end_to_end = [
        ":crash_test",
        ":log_store_contract_test",
    ],
    private = ["entry_reader.h"],
    test_deps = [
        "//storage/faulty",
        "//storage/memory_log",
    ],
    test_options = {
        "crash_test": {"size": "medium"},
        "golden_test": {"data": glob(["testdata/v1/**"])},
        "log_store_contract_test": {"size": "medium"},
    },
    unit = "log",
    deps = [
        "//base",
        "//base:pure",
        "//storage",
        "@absl",
    ],
)

cc_binary(
    name = "log_store_bench",
    testonly = True,
    srcs = ["log_store_bench.cc"],
    tags = ["manual"],
    deps = [
        ":log",
        "//base:pure",
        "//storage",
        "@benchmark",
        "@benchmark//:benchmark_main",
    ],
)

holdfast_fuzz_test(
    name = "recovery_fuzz",
    srcs = ["recovery_fuzz.cc"],
    corpus = "recovery_corpus",
    deps = [
        ":log",
        "//base",
        "//base:pure",
        "//storage/faulty",
    ],
)
