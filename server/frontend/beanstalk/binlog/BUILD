load("//tools/build:fuzz.bzl", "holdfast_fuzz_test")
load("//tools/build:package.bzl", "holdfast_package")

package(default_visibility = ["//visibility:public"])

holdfast_package(
    end_to_end = ["//tests/compat/conformance:import_test"],
    test_deps = ["//base:pure"],
    unit = "cold",
    deps = [
        "//base",
        "@absl",
    ],
)

holdfast_fuzz_test(
    name = "record_fuzz",
    srcs = ["record_fuzz.cc"],
    corpus = "testdata/corpus",
    deps = [
        ":binlog",
        "//base:pure",
    ],
)
