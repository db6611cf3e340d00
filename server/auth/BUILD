load("//tools/build:fuzz.bzl", "holdfast_fuzz_test")
load("//tools/build:package.bzl", "holdfast_package")

package(default_visibility = ["//visibility:public"])

holdfast_package(
    end_to_end = ["//tests/api/security:matrix_test"],
    test_deps = ["//server/engine/testing:fake_engine"],
    unit = "api",
    deps = [
        "//base",
        "//base:logging",
        "//base:metrics_text",
        "//base:monotonic_time",
        "//base:pure",
        "//base/warnings",
        "//proto:methods",
        "//proto/holdfast/auth/v1:auth",
        "//proto/holdfast/push/v1:push",
        "//proto/holdfast/v1",
        "//queue",
        "//rpc",
        "//server/api",
        "//server/engine",
        "//server/engine/codec",
        "//server/net",
        "@absl",
        "@cjose",
        "@nlohmann_json//:json",
        "@openssl",
        "@protobuf",
    ],
)

holdfast_fuzz_test(
    name = "credentials_fuzz",
    srcs = ["credentials_fuzz.cc"],
    corpus = "testdata/corpus",
    deps = [
        ":auth",
        "//base",
        "//base:pure",
        "//queue",
        "@absl",
    ],
)
