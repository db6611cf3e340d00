load("//tools/build:fuzz.bzl", "holdfast_fuzz_test")
load("//tools/build:package.bzl", "holdfast_package")
load("//tools/build:python.bzl", "holdfast_python_test")

package(default_visibility = ["//visibility:public"])

holdfast_package(
    end_to_end = ["//tests/api/http:api_test"],
    test_deps = ["//proto/holdfast/v1"],
    unit = "daemon",
    deps = [
        "//base",
        "//proto:methods",
        "//proto/google/rpc",
        "//rpc",
        "//server/api",
        "//server/auth",
        "//server/net",
        "//server/net/http",
        "@absl",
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
        ":json",
        "//base:pure",
        "//proto/holdfast/v1",
        "//server/net/http",
    ],
)

holdfast_python_test(
    name = "openapi_test",
    size = "small",
    srcs = ["//proto:method_options.py"],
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
