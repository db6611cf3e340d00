load("//tools/build:package.bzl", "holdfast_package")

package(default_visibility = ["//visibility:public"])

holdfast_package(
    end_to_end = ["//tests/api/http2:calls_test"],
    test_options = {"*": {"tags": [
        "no-asan",
        "no-tsan",
    ]}},
    unit = "api",
    deps = [
        "//base",
        "//base:pure",
        "@absl",
    ],
)
