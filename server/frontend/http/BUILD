load("//tools/build:fuzz.bzl", "holdfast_fuzz_test")
load("//tools/build:package.bzl", "holdfast_package")
load("//tools/build:python.bzl", "holdfast_python_test")

package(default_visibility = ["//visibility:public"])

holdfast_package(
    end_to_end = ["//tests/http:api_test"],
    local_defines = ["BOOST_DISABLE_ASSERTS"],
    test_deps = ["//proto/holdfast/v1"],
    unit = "daemon",
    deps = [
        "//base",
        "//base:monotonic_time",
        "//proto/google/rpc",
        "//rpc",
        "//server/answer",
        "//server/auth",
        "//server/net",
        "@absl",
        "@boost//:beast",
        "@grpc//:grpc++",
        "@nlohmann_json//:json",
        "@protobuf",
    ],
)

holdfast_fuzz_test(
    name = "request_fuzz",
    srcs = ["request_fuzz.cc"],
    corpus = "testdata/corpus",
    deps = [
        ":http",
        "//base:pure",
        "//proto/holdfast/v1",
    ],
)

holdfast_python_test(
    name = "openapi_test",
    size = "small",
    args = ["--check"],
    data = [
        "//docs:openapi.json",
        "//proto/google/rpc:sources",
        "//proto/holdfast/auth/v1:sources",
        "//proto/holdfast/manage/v1:sources",
        "//proto/holdfast/schedule/v1:sources",
        "//proto/holdfast/v1:sources",
    ],
    main = "openapi.py",
)
