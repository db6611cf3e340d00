load("//tools/build:fuzz.bzl", "holdfast_fuzz_test")
load("//tools/build:package.bzl", "holdfast_package")

package(default_visibility = ["//visibility:public"])

holdfast_package(
    end_to_end = ["//tests/api/cli:apply_file_test"],
    unit = "cold",
    deps = [
        "//base",
        "//base:pure",
        "@absl",
        "@yaml",
    ],
)

holdfast_fuzz_test(
    name = "yaml_fuzz",
    srcs = ["yaml_fuzz.cc"],
    corpus = "testdata/corpus",
    deps = [
        ":yaml",
        "//base:pure",
    ],
)
