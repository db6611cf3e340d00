load("//tools/build:fuzz.bzl", "holdfast_fuzz_test")
load("//tools/build:package.bzl", "holdfast_package")

package(default_visibility = ["//visibility:public"])

holdfast_package(
    end_to_end = ["//tests/cluster:lasting_faults_test"],
    test_deps = ["//base/testing"],
    unit = "cluster",
    deps = [
        "//base",
        "//base:pure",
        "//server/cluster/placement",
        "//server/engine/routing/forward",
        "@absl",
    ],
)

holdfast_fuzz_test(
    name = "ailment_notices_fuzz",
    srcs = ["ailment_notices_fuzz.cc"],
    corpus = "testdata/corpus",
    deps = [
        ":ailments",
        "//base:pure",
    ],
)
