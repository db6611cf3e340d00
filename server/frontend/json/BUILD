load("//tools/build:fuzz.bzl", "holdfast_fuzz_test")
load("//tools/build:package.bzl", "holdfast_library", "holdfast_package")
load("//tools/build:python.bzl", "holdfast_python_test")

package(default_visibility = ["//visibility:public"])

holdfast_package(
    end_to_end = ["//tests/api/http:api_test"],
    exclude = [
        "json_tokens.*",
        "json_values.*",
        "openapi_file.h",
    ],
    test_deps = [
        "//base:pure",
        "//proto/holdfast/auth/v1:auth",
        "//proto/holdfast/manage/v1:manage",
        "//proto/holdfast/placement/v1:placement",
        "//proto/holdfast/push/v1:push",
        "//proto/holdfast/schedule/v1:schedule",
    ],
    unit = "daemon",
    deps = [
        ":openapi_file",
        ":tokens",
        "//base",
        "//base/warnings",
        "//proto:methods",
        "//proto/google/rpc",
        "//proto/holdfast/v1",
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

# Separate, so that other frontends can read JSON without protobuf.
holdfast_library(
    name = "tokens",
    srcs = [
        "json_tokens.cc",
        "json_values.cc",
    ],
    hdrs = [
        "json_tokens.h",
        "json_values.h",
    ],
    unit = "daemon",
    deps = [
        "//base",
        "@absl",
        "@nlohmann_json//:json",
    ],
)

genrule(
    name = "embed_openapi",
    srcs = ["//docs:openapi.json"],
    outs = ["openapi_file.cc"],
    cmd = """{
  echo '#include "server/frontend/json/openapi_file.h"'
  printf 'static constexpr char kText[] = R"openapi('
  cat $<
  echo ')openapi";'
  echo 'std::string_view holdfast::OpenApiFile() { return {kText, sizeof(kText) - 1}; }'
} >$@""",
)

cc_library(
    name = "openapi_file",
    srcs = ["openapi_file.cc"],
    hdrs = ["openapi_file.h"],
)

holdfast_fuzz_test(
    name = "request_fuzz",
    srcs = ["request_fuzz.cc"],
    corpus = "testdata/corpus",
    deps = [
        ":json",
        "//base",
        "//base:pure",
        "//proto/holdfast/v1",
        "//server/net/http",
        "@grpc//:grpc++",
        "@nlohmann_json//:json",
        "@protobuf",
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
        "//proto/holdfast/placement/v1:sources",
        "//proto/holdfast/push/v1:sources",
        "//proto/holdfast/schedule/v1:sources",
        "//proto/holdfast/v1:sources",
    ],
    main = "openapi.py",
)

holdfast_python_test(
    name = "api_reference_test",
    size = "small",
    srcs = [
        "openapi.py",
        "//proto:method_options.py",
    ],
    args = ["--check"],
    data = [
        "//docs:api",
        "//proto/google/rpc:sources",
        "//proto/holdfast/auth/v1:sources",
        "//proto/holdfast/backup/v1:sources",
        "//proto/holdfast/manage/v1:sources",
        "//proto/holdfast/placement/v1:sources",
        "//proto/holdfast/push/v1:sources",
        "//proto/holdfast/schedule/v1:sources",
        "//proto/holdfast/v1:sources",
    ],
    main = "api_reference.py",
)
